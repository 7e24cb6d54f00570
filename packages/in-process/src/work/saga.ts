import { BrandedError, Instant } from '@quorate/patterns/base';
import { Backoff } from '@quorate/patterns/resilience';
import {
  runSaga,
  type SagaCall,
  type SagaLog,
  SagaPlan,
  type SagaRecord,
  type SagaScope,
  type SagaUndo,
  type SagaStep as Step,
} from '@quorate/patterns/transactions';
import { abortSignal, checkFunction, checkOptions, count, type Rules, runtime } from '../platform/options.ts';
import { randomName } from '../platform/random-name.ts';
import { throwIfNotOk } from '../platform/response-error.ts';
import { type Runtime, type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';

/**
 * A step of a saga: an action and an optional compensation. Both receive the saga's input and a `key` to use as the
 * idempotency key of their request. `undo` also receives the action's `result`, which is undefined if the action
 * failed.
 */
export type SagaStep<I, R> = readonly [
  run: (input: I, call: SagaCall) => PromiseLike<R> | R,
  undo?: (input: I, call: SagaUndo & { readonly result: Awaited<R> | undefined }) => unknown,
];

/** Options of {@link saga}. */
export interface SagaOptions extends RuntimeOptions {
  /** Number of attempts per step before the saga compensates. Raise it only if the steps are idempotent. Default 1. */
  readonly attemptsMax?: number | undefined;
  /** Number of attempts per compensation, with exponential backoff. Default 10. */
  readonly undoAttemptsMax?: number | undefined;
  /** When it aborts, the saga finishes the current step and then compensates. */
  readonly signal?: AbortSignal | undefined;
}

/** Thrown when a saga does not complete. `cause` is the error of the step or compensation that failed. */
export class SagaError extends BrandedError {
  /** @internal */
  static override readonly brand: string = 'quorate.SagaError';
  override readonly name = 'SagaError';
  /** `undone`: every step was compensated. `stuck`: a compensation failed on every attempt and needs manual repair. */
  readonly code: 'undone' | 'stuck';
  /** `not-applied` if the saga was fully compensated, otherwise `unknown`. */
  readonly outcome: 'not-applied' | 'unknown';
  /** Zero-based index of the step that failed, or -1 if the saga was aborted. */
  readonly step: number;

  constructor(code: SagaError['code'], step: number, message: string, cause: unknown) {
    super(message, { cause });
    this.code = code;
    this.outcome = code === 'undone' ? 'not-applied' : 'unknown';
    this.step = step;
  }
}

const RULES: Rules<SagaOptions> = {
  env: runtime,
  attemptsMax: count,
  undoAttemptsMax: count,
  signal: abortSignal,
};

/**
 * Runs the steps in order and returns their results. If one fails, compensates in reverse order and throws a {@link
 * SagaError}. A `Response` that is not `ok` counts as a failure. Progress is kept only in memory, so nothing is
 * compensated if the process exits.
 *
 * The failed step is compensated too, because it may have taken effect, unless its error has `outcome: 'not-applied'`.
 * Rejections by limiters and circuit breakers have that outcome, so give each side effect its own step.
 *
 * @example
 * const [flight, hotel] = await saga([[bookFlight, cancelFlight], [bookHotel, cancelHotel]], trip);
 */
export async function saga<I, R extends readonly unknown[] | []>(
  steps: { readonly [K in keyof R]: SagaStep<I, R[K]> },
  input: I,
  options: SagaOptions = {},
): Promise<{ -readonly [K in keyof R]: Awaited<R[K]> }> {
  checkOptions('saga', options, RULES);
  const { attemptsMax = 1, undoAttemptsMax: insistMax = 10, signal } = options;
  const env = runtimeOf(options);
  const pairs = steps as unknown as readonly SagaStep<I, unknown>[];
  const run = new Run(pairs);
  const plan = new SagaPlan(run.steps, { attemptsMax, insistMax });
  const world = { log: new MemoryLog<I>(), pause: pauses(env) };
  const id = randomName(env.random.stream('saga'));
  const end = await runSaga(plan, world, { id, input, isCancelled: () => signal?.aborted === true });
  if (end.kind === 'completed') return pairs.map((_, at) => end.results.get(nameOf(at))) as never;
  throw run.error(end.kind === 'stuck' ? 'stuck' : 'undone', signal);
}

/** A step's name is its index. */
const nameOf = (at: number): string => `${at}`;

interface Failure {
  readonly at: number;
  readonly what: string;
  readonly cause: unknown;
}

class Run<I> {
  /** The steps in the form that `SagaPlan` expects. */
  readonly steps: readonly Step<I, unknown>[];
  /** The original errors. The saga's log records only their messages, because it is designed to be persisted. */
  #failure: Failure | undefined;
  #undoFailure: Failure | undefined;

  constructor(pairs: readonly SagaStep<I, unknown>[]) {
    if (!Array.isArray(pairs)) throw new TypeError('saga: steps must be an array of pairs, [[run, undo], …]');
    this.steps = pairs.map((pair, at) => {
      const [run, undo] = Array.isArray(pair) ? pair : [];
      checkFunction('saga', `the action of step ${at}`, run);
      if (undo !== undefined) checkFunction('saga', `the compensation of step ${at}`, undo);
      return {
        kind: 'compensatable',
        name: nameOf(at),
        run: (scope, call) => this.#run(at, pair, scope, call),
        compensate: (scope, call) => this.#undo(at, pair, scope, call),
      };
    });
  }

  async #run(
    at: number,
    [run]: SagaStep<I, unknown>,
    { input }: SagaScope<I, unknown>,
    call: SagaCall,
  ): Promise<unknown> {
    try {
      return throwIfNotOk(await run(input, call));
    } catch (cause) {
      this.#failure = { at, what: run.name || `step ${at}`, cause };
      throw cause;
    }
  }

  async #undo(at: number, [, undo]: SagaStep<I, unknown>, scope: SagaScope<I, unknown>, call: SagaUndo): Promise<void> {
    try {
      throwIfNotOk(await undo?.(scope.input, { ...call, result: scope.results.get(nameOf(at)) }));
    } catch (cause) {
      // Kept apart from `#failure`, which is the error to report if a later attempt at this compensation succeeds.
      this.#undoFailure = { at, what: undo!.name || `the compensation of step ${at}`, cause };
      throw cause;
    }
  }

  error(code: SagaError['code'], signal: AbortSignal | undefined): SagaError {
    const failure = (code === 'stuck' ? this.#undoFailure : undefined) ?? this.#failure;
    if (failure === undefined)
      return new SagaError(code, -1, 'the saga was aborted; its steps were compensated', signal?.reason);
    const { at, what, cause } = failure;
    const why = cause instanceof Error ? cause.message : String(cause);
    const state = code === 'undone' ? 'the saga was compensated' : 'earlier steps were not compensated';
    return new SagaError(code, at, `${what} failed (${why}); ${state}`, cause);
  }
}

/** An in-memory saga log. That suffices here, because no other process resumes the saga. */
class MemoryLog<I> implements SagaLog<I, unknown> {
  readonly #records: SagaRecord<I, unknown>[] = [];

  read(): Promise<readonly SagaRecord<I, unknown>[]> {
    return Promise.resolve(this.#records.slice());
  }

  append(_saga: string, _position: number, record: SagaRecord<I, unknown>): Promise<boolean> {
    this.#records.push(record);
    return Promise.resolve(true);
  }
}

function pauses({ clock, timers, random }: Runtime): (starts: number) => Promise<void> {
  const backoff = new Backoff({ capMs: 5_000, jitter: { kind: 'equal' } });
  const stream = random.stream('saga');
  return (starts) =>
    new Promise((resolve) => {
      const delayMs = backoff.delayMs(starts, 0, () => stream.float());
      timers.at(Instant.add(clock.monotonic(), delayMs), resolve);
    });
}
