import type { Env } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';

interface TimedKernel<Input, Effect> {
  readonly deadline: Instant | undefined;
  step(input: Input | { readonly kind: 'tick' }, now: Instant, out: Effect[]): void;
}

/**
 * Steps a kernel, executes its effects in order and ticks it at its deadline. An effect may feed further inputs. Those
 * are stepped immediately, and their effects wait behind the earlier ones, so the stack stays flat.
 */
export class KernelDriver<Input, Effect> {
  readonly #env: Env;
  readonly #kernel: TimedKernel<Input, Effect>;
  readonly #execute: (effect: Effect) => void;
  #effects: Effect[] = [];
  #isExecuting = false;
  #isStopped = false;
  #timer: { readonly at: Instant; readonly handle: Disposable } | undefined;

  constructor(env: Env, kernel: TimedKernel<Input, Effect>, execute: (effect: Effect) => void) {
    this.#env = env;
    this.#kernel = kernel;
    this.#execute = execute;
  }

  feed(input: Input | { readonly kind: 'tick' }): void {
    this.#kernel.step(input, this.#env.clock.monotonic(), this.#effects);
    if (this.#isExecuting) return;
    this.#isExecuting = true;
    try {
      while (this.#effects.length > 0) {
        const effects = this.#effects;
        this.#effects = [];
        for (const effect of effects) this.#execute(effect);
      }
    } finally {
      this.#isExecuting = false;
    }
    this.#arm();
  }

  /** Cancels the timer permanently. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.handle[Symbol.dispose]();
  }

  /** A timer that is too early is kept, because a spurious tick costs less than a new timer for each input. */
  #arm(): void {
    const at = this.#kernel.deadline;
    if (at === undefined || this.#isStopped || (this.#timer !== undefined && this.#timer.at <= at)) return;
    this.#timer?.handle[Symbol.dispose]();
    const handle = this.#env.timers.at(at, () => {
      this.#timer = undefined;
      this.feed({ kind: 'tick' });
    });
    this.#timer = { at, handle };
  }
}
