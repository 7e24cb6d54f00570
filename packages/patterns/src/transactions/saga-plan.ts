/**
 * The steps of a saga. Garcia-Molina, Salem, "Sagas", SIGMOD 1987 (compensation); Mehrotra, Rastogi, Korth,
 * Silberschatz, "A Transaction Model for Multidatabase Systems", ICDCS 1992 (compensatable, pivot and retriable steps).
 *
 *     compensatable, compensatable, …   then at most one pivot   then retriable, retriable, …
 *
 * A compensatable step can be undone. The pivot is the point of no return: once it succeeds, nothing is compensated.
 * The steps after it must eventually succeed if retried. Without a pivot, the first retriable step is the point of no
 * return.
 */
import { BrandedError } from '../base/errors/branded-error.ts';
import { assert } from '../base/index.ts';

/** The data available to a step. */
export interface SagaScope<I, R> {
  readonly input: I;
  /** The results of earlier steps, by step name. */
  readonly results: ReadonlyMap<string, R>;
}

export interface SagaCall {
  /**
   * The idempotency key to pass to the service that executes the step. It stays the same when an attempt with an
   * unknown outcome is retried, even after a crash. It changes when the previous attempt definitely had no effect.
   */
  readonly key: string;
  /** The attempt number in the key, from 1. Retries with the same key have the same number. */
  readonly attempt: number;
}

/**
 * A call of a compensation. `undoes` is the key of the attempt to cancel, which may not have reached the service yet.
 */
export type SagaUndo = SagaCall & { readonly undoes: string };

type Work<I, R, Call, T> = (scope: SagaScope<I, R>, call: Call) => Promise<T>;

/**
 * A step of a saga. Its functions report failure by throwing:
 *
 * - An error whose `outcome` is `not-applied` means that this request had no effect. Any other leaves the outcome
 *   unknown.
 * - An error whose `retryable` is false is not retried.
 * - An error with both, such as `SagaRefusal`, asserts that nothing was or will be done under the idempotency key. It
 *   must come from a service that honours the key.
 */
export type SagaStep<I, R> =
  | {
      readonly kind: 'compensatable';
      readonly name: string;
      readonly run: Work<I, R, SagaCall, R>;
      /**
       * Undoes `run`. It may be called when `run` never reached the service or is still in flight, and must then
       * prevent `run` from taking effect.
       */
      readonly compensate: Work<I, R, SagaUndo, void>;
      readonly attemptsMax?: number;
    }
  | {
      readonly kind: 'pivot' | 'retriable';
      readonly name: string;
      readonly run: Work<I, R, SagaCall, R>;
      readonly attemptsMax?: number;
    };

/** Throw this from a step that was rejected: it had no effect, and a retry would not help. */
export class SagaRefusal extends BrandedError {
  /** @internal */
  static override readonly brand: string = 'quorate.SagaRefusal';
  override readonly name = 'SagaRefusal';
  readonly outcome = 'not-applied';
  readonly retryable = false;
}

export interface SagaPlanOptions {
  /** Maximum number of tries for a compensatable step or the pivot, before the saga compensates. Default 3. */
  readonly attemptsMax?: number;
  /**
   * Maximum number of tries for a retriable step, a compensation, or a pivot whose outcome is unknown, before the saga
   * is stuck. Default 10.
   */
  readonly insistMax?: number;
}

/** The validated, ordered steps of a saga. `I` is the saga's input, and `R` is a step's result. */
export class SagaPlan<I, R> {
  readonly steps: readonly SagaStep<I, R>[];
  readonly #attemptsMax: number;
  readonly #insistMax: number;

  constructor(steps: readonly SagaStep<I, R>[], options: SagaPlanOptions = {}) {
    this.steps = steps;
    this.#attemptsMax = options.attemptsMax ?? 3;
    this.#insistMax = options.insistMax ?? 10;
    assert(this.#attemptsMax >= 1, `attemptsMax must be >= 1, not ${this.#attemptsMax}`);
    assert(this.#insistMax >= 1, `insistMax must be >= 1, not ${this.#insistMax}`);
    const order = steps.map(({ kind }) => kind[0]).join('');
    assert(
      /^c*p?r*$/.test(order),
      'steps must be in this order: compensatable steps, at most one pivot, then retriable steps',
    );
    const names = new Set<string>();
    for (const { name, attemptsMax = 1 } of steps) {
      assert(!names.has(name), `step names must be unique, but "${name}" is used twice`);
      names.add(name);
      // "/" separates the parts of an idempotency key, so the keys of different sagas could otherwise collide.
      assert(!name.includes('/'), `the name of a step must not contain "/", as "${name}" does`);
      assert(attemptsMax >= 1, `attemptsMax of step "${name}" must be >= 1, not ${attemptsMax}`);
    }
  }

  /** Returns the step with this name. Throws if the plan no longer has a step that a saga's log refers to. */
  step(name: string): SagaStep<I, R> {
    const step = this.steps.find((each) => each.name === name);
    assert(
      step !== undefined,
      `the plan has no step "${name}", which the saga's log refers to; keep steps until their sagas have ended`,
    );
    return step;
  }

  /**
   * Returns the maximum number of tries for a step. `isOpen` means that its outcome is unknown. A pivot in that state
   * cannot be compensated, so it gets more tries before it needs manual intervention.
   */
  attemptsMax(step: SagaStep<I, R>, direction: 'forward' | 'back', isOpen = false): number {
    if (direction === 'back') return this.#insistMax;
    const insists = step.kind === 'retriable' || (step.kind === 'pivot' && isOpen);
    return step.attemptsMax ?? (insists ? this.#insistMax : this.#attemptsMax);
  }
}
