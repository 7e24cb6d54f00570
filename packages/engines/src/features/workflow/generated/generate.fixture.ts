/** Generates the program of a seed. */
import { parseSeed, SeededStream } from '@quorate/sim/random';
import { REQUEST } from './observation.fixture.ts';
import type {
  AsyncFunction,
  Block,
  Call,
  Child,
  Combinator,
  Expression,
  Input,
  Program,
  Receive,
  Sleep,
  Statement,
  Step,
} from './program.fixture.ts';

const LIMITS: readonly Step['limits'][] = [['permit'], ['quota'], ['permit', 'quota'], ['permit', 'quota'], undefined];
const SIGNALS = ['a', 'a', 'b'];
const INPUTS_WITHIN_MS = 4000;

/** Where in the program a statement is. */
interface Place {
  /** How many more levels can be nested. */
  readonly depth: number;
  readonly isInChild: boolean;
  readonly isInLoop: boolean;
  /** In a child that no cancellation reaches. */
  readonly isExempt: boolean;
  /** In a `catch` or `finally` block, where most calls have `cleanup`. */
  readonly isCleaning: boolean;
}

const inside = (place: Place): Place => ({ ...place, depth: place.depth - 1 });

class Generator {
  readonly #dice: SeededStream;
  /** Decides which races are built by hand, without changing the rest of a seed's program. */
  readonly #raceDice: SeededStream;
  /** Once the program has about this many calls, nothing more is nested. */
  #callsMax: number;
  #calls = 0;
  /** A caller stops waiting when the run fails, so a program that is redriven gets no requests. */
  readonly #theme: 'plain' | 'requests' | 'redrive';
  readonly #hasLimits: boolean;

  constructor(seed: number) {
    this.#hasLimits = seed % 7 === 3;
    this.#dice = new SeededStream(parseSeed(BigInt(seed)), 'program');
    this.#raceDice = new SeededStream(parseSeed(BigInt(seed)), 'races');
    this.#callsMax = this.#dice.between(3, 10);
    this.#theme = this.#dice.pick(['plain', 'plain', 'requests', 'redrive'] as const);
  }

  program(): Program {
    const dice = this.#dice;
    const place = { depth: 3, isInChild: false, isInLoop: false, isExempt: false, isCleaning: false };
    const isRedriven = this.#theme === 'redrive';
    const restartCount = !isRedriven && dice.chance(0.3) ? dice.between(1, 2) : 0;
    const first = restartCount > 0 ? [] : [this.#statement(place)];
    if (this.#theme === 'requests' && dice.chance(0.6)) first.unshift(this.#answer(inside(place)));
    const body = [...first, ...this.#block(place)];
    if (isRedriven) body.push({ ...this.#step(place), ending: dice.pick(['fails', 'refuses'] as const) });
    const restarts = Array.from({ length: restartCount }, () => this.#block(place));
    const names = this.#theme === 'requests' ? [...SIGNALS, REQUEST, REQUEST, REQUEST] : SIGNALS;
    const inputs = Array.from(
      { length: dice.below(6) },
      (_, index): Input => ({
        kind: 'signal',
        atMs: dice.between(1, INPUTS_WITHIN_MS),
        name: dice.pick(names),
        value: `signal ${index + 1}`,
      }),
    );
    if (dice.chance(isRedriven ? 0.1 : 0.4)) inputs.push({ kind: 'cancel', atMs: this.#ms(INPUTS_WITHIN_MS) });
    inputs.sort((a, b) => a.atMs - b.atMs);
    if (!isRedriven) return { body, restarts, isRedriven, inputs };
    if (dice.chance(0.5)) body.push(this.#guarded(body.splice(dice.below(body.length)), place));
    return { body, restarts, isRedriven, afterUndone: dice.pick(['keep', 'repeat'] as const), inputs };
  }

  /** Surrounds the statements that fail. A step with one name reports both their success and their failure. */
  #guarded(body: Block, place: Place): Statement {
    const dice = this.#dice;
    const cleaning = { ...inside(place), isCleaning: dice.chance(0.3) };
    const status = { ...this.#step(cleaning), compensates: false };
    const handler = dice.chance(0.7) ? [status, ...(dice.chance(0.3) ? this.#block(cleaning) : [])] : undefined;
    const finalizer = handler === undefined || dice.chance(0.3) ? this.#block(cleaning) : undefined;
    return { kind: 'try', body: [...body, status], handler, rethrows: true, finalizer };
  }

  /** A block begins with a call, so no member of a combinator settles by the mere order of microtasks. */
  #block(place: Place): Block {
    const block = [this.#statement(place)];
    while (block.length < 3 && this.#calls < this.#callsMax && this.#dice.chance(0.5))
      block.push(this.#statement(place));
    if (this.#dice.chance(0.07)) block.push({ kind: 'throw', message: `error ${this.#calls}` });
    return block;
  }

  #statement(place: Place): Statement {
    if (this.#theme === 'requests' && !place.isInChild && this.#dice.chance(0.3)) return this.#answer(inside(place));
    if (this.#isLeaf(place)) return this.#call(place);
    const inner = inside(place);
    return this.#weighted<Statement>([
      [6, () => this.#call(place)],
      [6, () => this.#combinator(place)],
      [4, () => this.#try(inner)],
      [place.isInLoop ? 0 : 2, () => this.#loop(inner)],
      [
        1,
        () => ({
          kind: 'if',
          condition: this.#expression(inner),
          body: this.#block(inner),
          otherwise: [this.#call(inner)],
        }),
      ],
      [
        1,
        () => ({
          kind: 'remind',
          receive: this.#receive(inner),
          sleep: this.#sleep(inner),
          times: this.#dice.between(1, 3),
          body: [this.#call(inner)],
        }),
      ],
    ]);
  }

  #answer(place: Place): Statement {
    const request = { ...this.#receive(place), name: REQUEST };
    return { kind: 'answer', request, body: [this.#call(place)] };
  }

  #loop(place: Place): Statement {
    const times = this.#dice.between(2, 3);
    const before = this.#calls;
    const body = this.#block({ ...place, isInLoop: true });
    this.#callsMax -= (this.#calls - before) * (times - 1);
    return { kind: 'loop', times, body };
  }

  #try(place: Place): Statement {
    const body = this.#block(place);
    const cleaning = { ...inside(place), isCleaning: true };
    const handler = this.#weighted<Block | undefined>([
      [1, () => undefined],
      [1, () => []],
      [1, () => this.#block(cleaning)],
    ]);
    const finalizer = handler === undefined || this.#dice.chance(0.3) ? this.#block(cleaning) : undefined;
    return { kind: 'try', body, handler, finalizer };
  }

  #expression(place: Place): Expression {
    return this.#isLeaf(place) || this.#dice.chance(0.75) ? this.#call(place) : this.#combinator(place);
  }

  #combinator(place: Place): Combinator {
    const kind = this.#weighted<Combinator['kind']>([
      [3, () => 'Promise.all'],
      [3, () => this.#raceDice.pick(['Promise.race', 'Promise.race', 'firstOf', 'firstOfWrapped'] as const)],
      [1, () => 'Promise.any'],
      [4, () => 'wf.race'],
    ]);
    const inner = inside(place);
    const member = (): Expression | AsyncFunction => {
      if (this.#dice.chance(0.35)) return { kind: 'function', body: this.#block(inner) };
      return kind === 'wf.race' ? this.#call(inner) : this.#expression(inner);
    };
    return { kind, members: Array.from({ length: this.#dice.chance(0.75) ? 2 : 3 }, member) };
  }

  #call(place: Place): Call {
    return this.#weighted<Call>([
      [7, () => this.#step(place)],
      [4, () => this.#sleep(place)],
      [place.isInChild ? 1 : 6, () => this.#receive(place)],
      [place.depth < 0 || this.#calls >= this.#callsMax ? 0 : 2, () => this.#child(place)],
    ]);
  }

  #child(place: Place): Child {
    const base = this.#base('child', place);
    const own = { ...inside(place), isInChild: true, isCleaning: false, isExempt: place.isExempt || base.cleanup };
    return { kind: 'child', ...base, compensates: this.#dice.chance(0.5), body: this.#block(own) };
  }

  #step(place: Place): Step {
    const dice = this.#dice;
    const step: Step = {
      kind: 'step',
      ...this.#base('step', place),
      durationMs: this.#ms(dice.chance(0.1) ? 2500 : 700),
      failures: dice.chance(0.25) ? dice.between(1, 2) : 0,
      ending: dice.chance(0.88) ? 'succeeds' : dice.pick(['fails', 'refuses'] as const),
      attemptsMax: dice.between(2, 3),
      retryDelayMs: this.#ms(1000),
      ignoresAbort: dice.chance(0.4),
      compensates: dice.chance(0.6),
    };
    return this.#hasLimits ? { ...step, limits: LIMITS[(step.durationMs + this.#calls) % LIMITS.length] } : step;
  }

  #sleep(place: Place): Sleep {
    return { kind: 'sleep', ...this.#base('sleep', place), ms: this.#ms(2000) };
  }

  #receive(place: Place): Receive {
    const { cleanup } = this.#base('receive', place);
    // Nothing else would end a receive that is exempt from cancellation.
    const hasTimeout = cleanup || place.isExempt || this.#dice.chance(place.isInChild ? 0.8 : 0.55);
    const timeoutMs = hasTimeout ? this.#ms(3000) : undefined;
    return { kind: 'receive', name: this.#dice.pick(SIGNALS), cleanup, timeoutMs };
  }

  #base(kind: Call['kind'], { isCleaning }: Place): Pick<Call, 'name' | 'cleanup'> {
    return { name: `${kind}${++this.#calls}`, cleanup: this.#dice.chance(isCleaning ? 0.75 : 0.02) };
  }

  /** Some durations are round, so that events also coincide. */
  #ms(maxMs: number): number {
    return this.#dice.chance(0.15) ? this.#dice.pick([100, 200, 500]) : this.#dice.between(1, maxMs);
  }

  #isLeaf({ depth }: Place): boolean {
    return depth <= 0 || this.#calls >= this.#callsMax;
  }

  #weighted<T>(options: readonly (readonly [weight: number, make: () => T])[]): T {
    let rest = this.#dice.below(options.reduce((sum, [weight]) => sum + weight, 0));
    for (const [weight, make] of options) {
      if (rest < weight) return make();
      rest -= weight;
    }
    throw new RangeError('no option has a weight');
  }
}

/** The model has one rule for signals and events, so a program can use either without changing its outcomes. */
export const generate = (seed: number): Program => ({
  ...new Generator(seed).program(),
  eventName: seed % 9 === 4 ? SIGNALS[0] : undefined,
});
