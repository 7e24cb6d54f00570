import type { Instant } from '@quorate/patterns/base';
import { EarliestTimer } from './earliest-timer.ts';
import type { TimeEnv } from './time.ts';

/** A kernel of the catalogue that must be ticked at its deadline. */
export interface TimedKernel<Input, Effect> {
  /** When the kernel next needs a tick. */
  readonly deadline: Instant | undefined;
  /** Applies one input, and appends its effects to `out`. */
  step(input: Input | { readonly kind: 'tick' }, now: Instant, out: Effect[]): void;
}

/**
 * Steps a kernel, executes its effects in order and ticks it at its deadline. An effect may feed further inputs. Those
 * are stepped immediately, and their effects wait behind the earlier ones, so the stack stays flat.
 */
export class KernelDriver<Input, Effect> {
  readonly #env: TimeEnv;
  readonly #kernel: TimedKernel<Input, Effect>;
  readonly #execute: (effect: Effect) => void;
  readonly #timer: EarliestTimer;
  #effects: Effect[] = [];
  #isExecuting = false;

  constructor(env: TimeEnv, kernel: TimedKernel<Input, Effect>, execute: (effect: Effect) => void) {
    this.#env = env;
    this.#kernel = kernel;
    this.#execute = execute;
    this.#timer = new EarliestTimer(env, () => this.feed({ kind: 'tick' }));
  }

  /** Steps the kernel with one input. */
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
    this.#timer.arm(this.#kernel.deadline);
  }

  /** Cancels the timer permanently. */
  stop(): void {
    this.#timer[Symbol.dispose]();
  }
}
