/**
 * A kernel: a deterministic state machine without I/O. `tryKernel` tests the contract that every kernel must meet,
 * including your own. It needs no test framework or clock, only a source of randomness.
 *
 *     const broken = tryKernel({ open: () => ({ kernel, answer, move, unfinished }) }, random);
 *     if (broken !== undefined) throw new Error(broken);
 *
 * In the fault phase, the process pauses for arbitrary times, messages are delayed, dropped and duplicated, and inputs
 * contain invalid numbers. In the recovery phase, every request gets its response within `answerMs`, and the kernel
 * must finish all the work that it started.
 */
import type { Instant } from './brand.ts';
import { withInvalidNumber, withInvalidTime } from './invalid-number.ts';

export interface Kernel<I, E> {
  step(input: I, now: Instant, out: E[]): void;
  /** When the next tick is due, or undefined if no timer is running. */
  readonly deadline: Instant | undefined;
}

/** A kernel under test, with a model of its environment. */
export interface KernelRun<I, E> {
  readonly kernel: Kernel<I, E>;
  /** Generates a spontaneous input, such as a client request, or undefined for none. Called only in the fault phase. */
  move?(now: number): I | undefined;
  /** Called when recovery starts. End any faults that the model injects, and return the inputs that this causes. */
  calm?(now: number): readonly I[];
  /** Models the recipient of an effect, and returns its responses. Each response is delivered independently. */
  answer?(effect: E, now: number): readonly I[];
  /** Whether an effect stays within the process. Such effects and their responses arrive exactly once, in order. */
  isLocal?(effect: E): boolean;
  /** Describes a violated safety property, if any. Called after every step. */
  broken?(now: number): string | undefined;
  /** Describes a violated liveness property, if any. Called `calmMs` after recovery starts. */
  unfinished?(now: number): string | undefined;
}

export interface KernelSubject<I, E> {
  /** `random(n)` gives an integer from 0 to n − 1. */
  open(random: (bound: number) => number): KernelRun<I, E>;
  /** The input that signals the passage of time. Default: `{ kind: 'tick' }`. */
  readonly tick?: I;
  /** The longest process pause and the longest message delay. Default: one minute. */
  readonly pauseMaxMs?: number;
  /** The length of the recovery phase, by the end of which all work must be finished. Default: ten minutes. */
  readonly calmMs?: number;
  /**
   * The longest round-trip time during recovery. Raise it to model a slow but healthy service. Default: `ANSWER_MS`.
   */
  readonly answerMs?: number;
  /** Whether the fault phase duplicates messages. Default: true. */
  readonly repeats?: boolean;
}

/** The default for the longest round-trip time during recovery, in milliseconds. */
export const ANSWER_MS = 20;
/** The most ticks that a kernel may need at one instant to process everything that is due. */
const TICKS_MAX = 1_000;
const MINUTE_MS = 60_000;

/**
 * Runs a kernel through `moves` (default 60) random steps with faults, and then through a recovery phase. Returns a
 * description of the first violation, or undefined if there is none.
 */
export function tryKernel<I extends object, E>(
  subject: KernelSubject<I, E>,
  random: (bound: number) => number,
  moves: number = 60,
): string | undefined {
  return new Trial(subject, random).run(moves);
}

/** A message in flight: an effect to the environment, or an input to the kernel. */
type Delivery<I, E> = { readonly at: number } & (
  | { readonly effect: E }
  | { readonly input: I; readonly isLocal: boolean }
);

class Trial<I extends object, E> {
  readonly #subject: KernelSubject<I, E>;
  readonly #random: (bound: number) => number;
  readonly #run: KernelRun<I, E>;
  readonly #tick: I;
  readonly #pauseMaxMs: number;
  readonly #answerMs: number;
  #now = 0;
  #inFlight: Delivery<I, E>[] = [];
  #isRecovering = false;
  #broken: string | undefined;
  /** Whether invalid numbers are also injected into the inputs' fields, and not only into `now`. */
  readonly #corruptsFields: boolean;
  /** Set once the kernel accepts an invalid number. The model's safety and liveness checks are skipped from then on. */
  #acceptedInvalid = false;

  constructor(subject: KernelSubject<I, E>, random: (bound: number) => number) {
    this.#subject = subject;
    this.#random = random;
    this.#run = subject.open(random);
    this.#corruptsFields = random(4) === 0;
    this.#tick = subject.tick ?? ({ kind: 'tick' } as unknown as I);
    this.#pauseMaxMs = subject.pauseMaxMs ?? MINUTE_MS;
    this.#answerMs = subject.answerMs ?? ANSWER_MS;
  }

  run(moves: number): string | undefined {
    for (let i = 0; i < moves && this.#broken === undefined; i++) this.#faultStep();
    this.#isRecovering = true;
    const end = this.#now + (this.#subject.calmMs ?? 10 * MINUTE_MS);
    // Deliver the delayed messages that are still in flight.
    this.#inFlight = this.#inFlight.map((delivery) => ({
      ...delivery,
      at: Math.min(delivery.at, this.#now + this.#answerMs),
    }));
    if (this.#broken === undefined) for (const input of this.#run.calm?.(this.#now) ?? []) this.#step(input);
    while (this.#broken === undefined && this.#next() <= end) {
      this.#now = Math.max(this.#now, this.#next());
      this.#deliver();
      this.#tickWhatIsDue();
    }
    this.#now = end;
    const unfinished = this.#broken === undefined && !this.#acceptedInvalid ? this.#run.unfinished?.(end) : undefined;
    return this.#broken ?? (unfinished === undefined ? undefined : `after recovery: ${unfinished}`);
  }

  /** The time of the next delivery or kernel deadline. */
  #next(): number {
    return this.#inFlight.reduce(
      (least, { at }) => Math.min(least, at),
      this.#run.kernel.deadline ?? Number.POSITIVE_INFINITY,
    );
  }

  #faultStep(): void {
    switch (this.#random(8)) {
      case 0:
        // Pause the process. Afterwards, messages and timers are due together and are handled in either order.
        this.#now += this.#random(this.#pauseMaxMs);
        break;
      case 1:
        this.#injectInvalid(this.#run.move?.(this.#now) ?? this.#tick);
        return;
      case 2:
      case 3:
      case 4: {
        const input = this.#run.move?.(this.#now);
        if (input !== undefined) this.#step(input);
        return;
      }
      default: {
        const next = this.#next();
        this.#now = next === Number.POSITIVE_INFINITY ? this.#now + this.#random(100) : Math.max(this.#now, next);
      }
    }
    if (this.#random(2) === 0) this.#tickWhatIsDue();
    this.#deliver();
    this.#tickWhatIsDue();
  }

  /** Delivers the messages that are due. Their random delays reorder them. */
  #deliver(): void {
    const due = this.#inFlight.filter(({ at }) => at <= this.#now);
    this.#inFlight = this.#inFlight.filter(({ at }) => at > this.#now);
    for (const delivery of due) {
      if (this.#broken !== undefined) return;
      if ('input' in delivery) this.#step(delivery.input);
      else
        for (const input of this.#run.answer?.(delivery.effect, this.#now) ?? []) this.#send({ input, isLocal: false });
    }
  }

  #tickWhatIsDue(): void {
    for (let ticks = 0; this.#broken === undefined; ticks++) {
      const { deadline } = this.#run.kernel;
      if (deadline === undefined || deadline > this.#now) return;
      if (ticks === TICKS_MAX) {
        this.#broken = `at ${this.#now} the deadline is still ${deadline}, however many ticks the kernel receives`;
        return;
      }
      this.#step(this.#tick);
    }
  }

  #step(input: I): void {
    const out: E[] = [];
    try {
      this.#run.kernel.step(input, this.#now as Instant, out);
    } catch (error) {
      this.#broken = `at ${this.#now} the kernel throws on ${JSON.stringify(input)}: ${error}`;
      return;
    }
    this.#stepped(out, () => JSON.stringify(input));
  }

  /**
   * Injects an invalid number. The kernel must either carry on, or throw an error that names the argument and leave its
   * state unchanged. In that case the valid input is delivered next.
   */
  #injectInvalid(valid: I): void {
    const { kernel } = this.#run;
    const { input, now, name, value } = this.#corruptsFields
      ? withInvalidNumber(valid, this.#now, this.#random)
      : withInvalidTime(valid);
    const before = kernel.deadline;
    const out: E[] = [];
    try {
      kernel.step(input, now as Instant, out);
    } catch (error) {
      const text = error instanceof Error ? error.message : String(error);
      if (!text.includes(name)) this.#broken = `the error for ${value} as ${name} does not name the argument: ${text}`;
      else if (kernel.deadline !== before)
        this.#broken = `the kernel rejected ${value} as ${name}, but its deadline changed from ${before} to ${kernel.deadline}`;
      else this.#step(valid);
      return;
    }
    this.#acceptedInvalid ||= name !== 'now';
    this.#stepped(out, () => `${value} as ${name}`);
  }

  #stepped(out: readonly E[], cause: () => string): void {
    for (const effect of out) this.#execute(effect);
    if (Number.isNaN(this.#run.kernel.deadline)) this.#broken ??= `the deadline is NaN after ${cause()}`;
    else if (!this.#acceptedInvalid) this.#broken ??= this.#run.broken?.(this.#now);
  }

  #execute(effect: E): void {
    if (this.#run.isLocal?.(effect) !== true) this.#send({ effect });
    // Queue local responses in order, rather than re-entering the kernel during a step.
    else
      for (const input of this.#run.answer?.(effect, this.#now) ?? [])
        this.#inFlight.push({ input, isLocal: true, at: this.#now });
  }

  #send(what: { readonly effect: E } | { readonly input: I; readonly isLocal: boolean }): void {
    if (this.#isRecovering) {
      this.#inFlight.push({ ...what, at: this.#now + 1 + this.#random(this.#answerMs / 2) });
      return;
    }
    const fate = this.#random(8);
    if (fate === 0) return;
    const copies = fate === 1 && this.#subject.repeats !== false ? 2 : 1;
    for (let i = 0; i < copies; i++) this.#inFlight.push({ ...what, at: this.#now + this.#delayMs() });
  }

  /** Usually short, but sometimes as long as a pause, so that a response arrives after its request has timed out. */
  #delayMs(): number {
    return 1 + (this.#random(4) === 0 ? this.#random(this.#pauseMaxMs) : this.#random(100));
  }
}
