import { Instant } from '@quorate/patterns/base';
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
import { successful } from '../platform/answers.ts';
import { abortSignal, checkFunction, checkOptions, count, type Rules, surroundings } from '../platform/options.ts';
import { randomName } from '../platform/random-name.ts';
import { type InSurroundings, type Surroundings, surroundingsOf } from '../platform/surroundings.ts';

/**
 * What to do, and what undoes it, if there is something to undo. Both get the input, and `key`, to be passed on as the idempotency key of the request; `undo` also gets the
 * `result` of the first, which is missing when that failed.
 */
export type SagaStep<I, R> = readonly [
  run: (input: I, call: SagaCall) => PromiseLike<R> | R,
  undo?: (input: I, call: SagaUndo & { readonly result: Awaited<R> | undefined }) => unknown,
];

export interface SagaOptions extends InSurroundings {
  /** How often a step is tried before the saga turns back; more than once is for steps that heed their key. Default 1. */
  readonly attemptsMax?: number | undefined;
  /** How often an undo is tried, waiting longer each time: there is no other way back. Default 10. */
  readonly undoAttemptsMax?: number | undefined;
  /** Aborted: turns back after the step that is under way. */
  readonly signal?: AbortSignal | undefined;
}

/** The saga did not come to its end. `cause` is what the step threw. */
export class SagaError extends Error {
  override readonly name = 'SagaError';
  /** `undone`: nothing of it is left. `stuck`: an undo failed to the last, and somebody has to look at it. */
  readonly code: 'undone' | 'stuck';
  readonly outcome: 'not-applied' | 'unknown';
  /** The step that failed, from 0. */
  readonly step: number;

  constructor(code: SagaError['code'], step: number, message: string, cause: unknown) {
    super(message, { cause });
    this.code = code;
    this.outcome = code === 'undone' ? 'not-applied' : 'unknown';
    this.step = step;
  }
}

const RULES: Rules<SagaOptions> = {
  env: surroundings,
  attemptsMax: count,
  undoAttemptsMax: count,
  signal: abortSignal,
};

/**
 * Takes the steps one after the other; when one fails, undoes what was done, last first, and throws. It does so as long as this process runs: what was done when it ends stays.
 *
 * The step that failed is undone too, since its effect may be there though no answer came; not so when its error has `outcome: 'not-applied'`. The refusals of limits and breakers
 * have, so give each effect a step of its own. An answer of `fetch` without success is a failure. Gives the results of all steps.
 */
export async function saga<I, R extends readonly unknown[] | []>(
  steps: { readonly [K in keyof R]: SagaStep<I, R[K]> },
  input: I,
  options: SagaOptions = {},
): Promise<{ -readonly [K in keyof R]: Awaited<R[K]> }> {
  checkOptions('saga', options, RULES);
  const { attemptsMax = 1, undoAttemptsMax: insistMax = 10, signal } = options;
  const env = surroundingsOf(options);
  const pairs = steps as unknown as readonly SagaStep<I, unknown>[];
  const run = new Run(pairs);
  const plan = new SagaPlan(run.steps, { attemptsMax, insistMax });
  const world = { log: new MemoryLog<I>(), pause: pauses(env) };
  const id = randomName(env.random.stream('saga'));
  const end = await runSaga(plan, world, { id, input, isCancelled: () => signal?.aborted === true });
  if (end.kind === 'completed') return pairs.map((_, at) => end.results.get(nameOf(at))) as never;
  throw run.error(end.kind === 'stuck' ? 'stuck' : 'undone', signal);
}

/** Steps have the names of their places. */
const nameOf = (at: number): string => `${at}`;

interface Failure {
  readonly at: number;
  readonly what: string;
  readonly cause: unknown;
}

class Run<I> {
  /** As the kernel wants them. */
  readonly steps: readonly Step<I, unknown>[];
  /** The kernel keeps the texts of errors alone, since its log may be on a disk. */
  #failure: Failure | undefined;
  #undoFailure: Failure | undefined;

  constructor(pairs: readonly SagaStep<I, unknown>[]) {
    if (!Array.isArray(pairs)) throw new TypeError('saga: the steps must be a list of pairs, [[run, undo], …]');
    this.steps = pairs.map((pair, at) => {
      const [run, undo] = Array.isArray(pair) ? pair : [];
      checkFunction('saga', `what step ${at} runs`, run);
      if (undo !== undefined) checkFunction('saga', `what undoes step ${at}`, undo);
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
      return successful(await run(input, call));
    } catch (cause) {
      this.#failure = { at, what: run.name || `step ${at}`, cause };
      throw cause;
    }
  }

  async #undo(at: number, [, undo]: SagaStep<I, unknown>, scope: SagaScope<I, unknown>, call: SagaUndo): Promise<void> {
    try {
      successful(await undo?.(scope.input, { ...call, result: scope.results.get(nameOf(at)) }));
    } catch (cause) {
      // Should it succeed in the end, what counts is why it was needed.
      this.#undoFailure = { at, what: undo!.name || `the undo of step ${at}`, cause };
      throw cause;
    }
  }

  error(code: SagaError['code'], signal: AbortSignal | undefined): SagaError {
    const failure = (code === 'stuck' ? this.#undoFailure : undefined) ?? this.#failure;
    if (failure === undefined)
      return new SagaError(code, -1, 'the saga was aborted, and what was done is undone', signal?.reason);
    const { at, what, cause } = failure;
    const why = cause instanceof Error ? cause.message : String(cause);
    const state = code === 'undone' ? 'what was done is undone' : 'what was done before is still there';
    return new SagaError(code, at, `${what} failed (${why}); ${state}`, cause);
  }
}

/** A saga of one process needs no more: when the process ends, nobody goes on with it. */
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

function pauses({ clock, timers, random }: Surroundings): (starts: number) => Promise<void> {
  const backoff = new Backoff({ capMs: 5_000, jitter: { kind: 'equal' } });
  const stream = random.stream('saga');
  return (starts) =>
    new Promise((resolve) => {
      const delayMs = backoff.delayMs(starts, 0, () => stream.float());
      timers.at(Instant.add(clock.monotonic(), delayMs), resolve);
    });
}
