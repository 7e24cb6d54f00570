/** Generates a small application, and the steps that drive it, from a seed. Tiny domains make IDs and keys collide. */
import { parseSeed, SeededStream } from '@quorate/sim/random';

export const STREAMS = ['sales', 'billing'] as const;
export type StreamName = (typeof STREAMS)[number];

/** What receives inputs. `orders` and `digests` are workflows, `jobs` is a queue, and `audit` a consumer group. */
export type Target = 'jobs' | 'orders' | 'digests' | 'audit' | 'outbox';
export type Dependency = Target | 'shipping' | 'triggers';

export type Call =
  | { kind: 'job'; id?: string; key?: string; debounce?: string; ignoresUsed?: boolean }
  | { kind: 'start'; id: string; ignoresUsed?: boolean; deadlineMs?: number }
  | { kind: 'signal'; id: string; ifRunning?: boolean }
  | { kind: 'cancel'; id: string }
  /** An event for `wf.waitFor()`. */
  | { kind: 'payment'; id: string }
  /** A signal with `startWith`. */
  | { kind: 'item'; id: string }
  /** A signal without `startWith`, which a digest never receives. */
  | { kind: 'note'; id: string }
  | { kind: 'event'; key: string }
  | { kind: 'message'; key: string };

export type Input = Call & {
  /** Unique in its plan. It is the payload. */
  readonly token: string;
  /** How the call is made. With a stream, an event makes a trigger return it as an action. */
  readonly via: 'call' | 'transaction' | 'sql' | { readonly stream: StreamName; readonly key: string };
  /** What the handler of this input sends. */
  readonly forwards?: Input;
};

export interface Shape {
  readonly targets: readonly Target[];
  readonly hasTriggers: boolean;
  /** Whether the triggers come only with the first deployment. */
  readonly addsTriggers: boolean;
  readonly triggersFrom: 'earliest' | undefined;
  readonly hasSchedule: boolean;
  readonly partitions: number;
  readonly skipsPoisoned: boolean;
  readonly orders: {
    readonly waitsFor: 'signals' | 'events';
    readonly waits: number;
    readonly timeoutMs: number | undefined;
    readonly hasChild: boolean;
    /** The function returns without awaiting its steps. */
    readonly forgetsAwait: boolean;
    readonly whenFailed: 'compensate' | 'stuck';
  };
  readonly digestSize: number;
  readonly processes: number;
  /** The share of responses that the sandbox loses. */
  readonly lossRate: number;
}

export type Operation =
  | { kind: 'redrive'; afterUndone: 'keep' | 'repeat' }
  | { kind: 'cancel run' | 'delete run'; workflow: 'orders' | 'digests'; id: string }
  | { kind: 'pause' | 'resume' | 'skip' | 'seek back' | 'seek to end'; choice: number };

export type Step =
  | { kind: 'send'; input: Input }
  | { kind: 'wait'; ms: number }
  | { kind: 'outage' | 'recovery'; dependency: Dependency }
  | { kind: 'crash'; process: number }
  /** Replaces all processes. Those inputs are sent while none runs. */
  | { kind: 'deploy'; meanwhile: readonly Input[] }
  | Operation;

export interface Plan {
  readonly seed: number;
  readonly shape: Shape;
  readonly steps: readonly Step[];
}

const TARGETS: readonly Target[] = ['jobs', 'orders', 'digests', 'audit', 'outbox'];
const WAITS_MS = [1, 3, 8, 20, 60, 400, 1500];

export function planOf(seed: number): Plan {
  const dice = new SeededStream(parseSeed(BigInt(seed)), 'plan');
  const shape = shapeOf(dice);
  const generator = new StepGenerator(dice, shape);
  const steps = Array.from({ length: dice.between(6, 18) }, () => generator.next()).flat();
  return { seed, shape, steps };
}

function shapeOf(dice: SeededStream): Shape {
  // Most faults need a workflow.
  const first = dice.pick([...TARGETS, 'orders', 'orders', 'digests'] as const);
  const targets = [...new Set([first, ...dice.shuffled(TARGETS).slice(0, dice.pick([0, 0, 1, 1, 2]))])];
  const hasTriggers = targets.some((target) => target !== 'audit' && target !== 'outbox') && dice.chance(0.6);
  return {
    targets,
    hasTriggers,
    addsTriggers: hasTriggers && dice.chance(0.15),
    triggersFrom: dice.chance(0.2) ? 'earliest' : undefined,
    hasSchedule: targets.includes('jobs') && dice.chance(0.2),
    partitions: dice.pick([1, 2, 2, 3]),
    skipsPoisoned: dice.chance(0.3),
    orders: {
      waitsFor: dice.chance(0.25) ? 'events' : 'signals',
      waits: dice.between(1, 3),
      timeoutMs: dice.chance(0.2) ? 300 : undefined,
      hasChild: dice.chance(0.25),
      forgetsAwait: dice.chance(0.03),
      whenFailed: dice.chance(0.2) ? 'stuck' : 'compensate',
    },
    digestSize: dice.between(1, 3),
    processes: dice.pick([1, 1, 2]),
    lossRate: dice.chance(0.2) ? 0.03 : 0,
  };
}

class StepGenerator {
  readonly #dice: SeededStream;
  readonly #shape: Shape;
  readonly #sent: Input[] = [];
  readonly #dependencies: readonly Dependency[];
  #tokens = 0;

  constructor(dice: SeededStream, shape: Shape) {
    this.#dice = dice;
    this.#shape = shape;
    this.#dependencies = [
      ...shape.targets,
      ...(shape.targets.includes('orders') ? (['shipping'] as const) : []),
      ...(shape.hasTriggers ? (['triggers'] as const) : []),
    ];
  }

  next(): Step[] {
    const dice = this.#dice;
    const step = this.#step();
    return dice.chance(0.6) ? [step, { kind: 'wait', ms: dice.pick(WAITS_MS) }] : [step];
  }

  #step(): Step {
    const dice = this.#dice;
    const roll = dice.below(100);
    if (roll < 6 && this.#sent.length > 0) return { kind: 'send', input: dice.pick(this.#sent) };
    if (roll < 60) return { kind: 'send', input: this.#newInput() };
    if (roll < 70) return { kind: 'outage', dependency: dice.pick(this.#dependencies) };
    if (roll < 75) return { kind: 'recovery', dependency: dice.pick(this.#dependencies) };
    if (roll < 82) return { kind: 'crash', process: dice.below(this.#shape.processes) };
    if (roll < 87) return { kind: 'deploy', meanwhile: Array.from({ length: dice.below(5) }, () => this.#newInput()) };
    return this.#operation();
  }

  #operation(): Operation {
    const dice = this.#dice;
    const workflows = this.#shape.targets.filter((target) => target === 'orders' || target === 'digests');
    const hasGroups = this.#shape.hasTriggers || this.#shape.targets.includes('audit');
    if (workflows.length > 0 && dice.chance(0.3))
      return { kind: dice.pick(['cancel run', 'delete run']), workflow: dice.pick(workflows), id: this.#name() };
    if (!hasGroups || dice.chance(0.3)) return { kind: 'redrive', afterUndone: dice.pick(['keep', 'repeat']) };
    const kind = dice.pick(['pause', 'resume', 'skip', 'seek back', 'seek back', 'seek to end'] as const);
    return { kind, choice: dice.below(1000) };
  }

  #newInput(): Input {
    const input = this.#input();
    this.#sent.push(input);
    return input;
  }

  #input(): Input {
    const dice = this.#dice;
    const token = `t${++this.#tokens}`;
    const call = this.#call(dice.pick(this.#shape.targets));
    const forwards = dice.chance(0.12) ? this.#input() : undefined;
    return { ...call, token, via: this.#via(call), ...(forwards && { forwards }) };
  }

  #name(): string {
    return this.#dice.pick(['a', 'a', 'b']);
  }

  #call(target: Target): Call {
    const dice = this.#dice;
    const id = this.#name();
    switch (target) {
      case 'audit':
        return { kind: 'event', key: dice.pick(['a', 'b', 'c', 'd']) };
      case 'outbox':
        return { kind: 'message', key: id };
      case 'digests':
        return { kind: dice.chance(0.88) ? 'item' : 'note', id };
      case 'jobs':
        return dice.pick<Call>([
          { kind: 'job' },
          { kind: 'job', key: id },
          { kind: 'job', id, ignoresUsed: dice.chance(0.3) },
          { kind: 'job', debounce: id },
        ]);
      case 'orders':
        return this.#order(id);
    }
  }

  #order(id: string): Call {
    const dice = this.#dice;
    const isStarted = this.#sent.some((input) => input.kind === 'start' && input.id === id);
    if (dice.chance(isStarted ? 0.2 : 0.75))
      return { kind: 'start', id, ignoresUsed: dice.chance(0.2), ...(dice.chance(0.1) && { deadlineMs: 200 }) };
    if (dice.chance(0.12)) return { kind: 'cancel', id };
    if (this.#shape.orders.waitsFor === 'events') return { kind: 'payment', id };
    return { kind: 'signal', id, ifRunning: dice.chance(0.3) };
  }

  #via({ kind }: Call): Input['via'] {
    const dice = this.#dice;
    const isAction = kind !== 'event' && kind !== 'payment' && kind !== 'message';
    if (isAction && this.#shape.hasTriggers && dice.chance(0.75))
      return { stream: dice.pick(STREAMS), key: dice.pick(['a', 'b', 'c', 'd']) };
    return kind === 'cancel' ? 'call' : dice.pick(['call', 'call', 'transaction', 'sql']);
  }
}
