/**
 * Runs sagas: long-lived transactions made of short steps, which are compensated in reverse order if the whole cannot
 * complete. `saga-plan.ts` defines the kinds of steps, and `saga-state.ts` the states.
 *
 * The start and the outcome of each step are logged before the saga continues. An interrupted saga therefore resumes
 * when it is run again, on any node. A step with no logged outcome is retried with the same idempotency key, so it
 * takes effect once if the receiver honours the key (`IdempotencyKeys`, `IdempotentReceiver`).
 *
 * Sagas have no isolation: the effects of steps are visible before the saga ends. Concurrent runs of one saga are safe,
 * because the log accepts only one of them.
 */
import { assert, fieldOf, reasonOf } from '../base/index.ts';
import type { SagaPlan, SagaScope } from './saga-plan.ts';
import {
  advanceSaga,
  begunSaga,
  nextSagaAction,
  type SagaAction,
  type SagaDirection,
  type SagaRecord,
  type SagaState,
} from './saga-state.ts';

export interface SagaLog<I, R> {
  /** All records of this saga, in order. */
  read(saga: string): Promise<readonly SagaRecord<I, R>[]>;
  /**
   * Appends a record at `position` (from 0), and resolves once it is durable. Resolves with false if the position is
   * taken, which means that another runner has the saga. If it rejects, the record may or may not have been written.
   */
  append(saga: string, position: number, record: SagaRecord<I, R>): Promise<boolean>;
}

export interface SagaContext<I, R> {
  readonly log: SagaLog<I, R>;
  /**
   * Waits before retrying a step that has been tried `starts` times (at least 1). Use a `Backoff` from `resilience`.
   */
  readonly pause: (starts: number) => Promise<void>;
  /**
   * Whether this runner is shutting down and has cancelled its steps. A failure then does not count as a try, and the
   * log must refuse the runner's next `started` record.
   */
  readonly isStopping?: () => boolean;
}

export interface SagaRequest<I> {
  /** The saga's unique id. It must never be reused for another saga. */
  readonly id: string;
  /** Ignored if the saga has already started, in favour of the input in its log. */
  readonly input: I;
  /** Polled between steps. Return true to start compensating, unless the saga is past its point of no return. */
  readonly isCancelled?: () => boolean;
}

export type SagaEnd<R> =
  | { readonly kind: 'completed'; readonly results: ReadonlyMap<string, R> }
  /** All completed steps have been compensated. */
  | { readonly kind: 'compensated'; readonly why: string }
  /** The saga needs manual intervention. Call `resumeSaga` or `settleSaga`, then run it again. */
  | { readonly kind: 'stuck'; readonly step: string; readonly direction: SagaDirection; readonly why: string }
  /** Another runner has taken over the saga. */
  | { readonly kind: 'superseded' };

/**
 * Starts or resumes a saga, and runs it until it ends or is stuck. Rejects only if the log or `pause` rejects; run it
 * again in that case. A step that hangs blocks the saga, so give each step a timeout.
 */
export async function runSaga<I, R>(
  plan: SagaPlan<I, R>,
  context: SagaContext<I, R>,
  request: SagaRequest<I>,
): Promise<SagaEnd<R>> {
  const run = await SagaRun.open(context, request.id);
  if (run.position === 0) await run.record({ kind: 'begun', input: request.input });
  for (;;) {
    if (run.isSuperseded) return { kind: 'superseded' };
    const action = nextSagaAction(plan, run.state, request.isCancelled?.() ?? false);
    if (action.kind === 'rest') return endOf(run.state);
    if (action.kind === 'record') await run.record(action.record);
    else await run.start(action);
  }
}

/** Resets the attempts of a stuck saga, so that it can be run again. Resolves with false if it is not stuck. */
export async function resumeSaga<I, R>(context: SagaContext<I, R>, id: string): Promise<boolean> {
  const run = await SagaRun.open(context, id);
  if (run.state.stuck === undefined) return false;
  await run.record({ kind: 'resumed' });
  return !run.isSuperseded;
}

/**
 * Records the outcome of the step at which a saga is stuck, after an operator has determined it or performed the step
 * manually. With `not-applied`, a pivot makes the saga compensate, and any other step is tried again. Resolves with
 * false if the saga is not stuck.
 */
export async function settleSaga<I, R>(
  plan: SagaPlan<I, R>,
  context: SagaContext<I, R>,
  id: string,
  verdict: { readonly kind: 'applied'; readonly result: R } | { readonly kind: 'not-applied'; readonly why: string },
): Promise<boolean> {
  const run = await SagaRun.open(context, id);
  const { stuck } = run.state;
  if (stuck === undefined) return false;
  const { step, direction } = stuck;
  const isPivot = direction === 'forward' && plan.step(step).kind === 'pivot';
  let settlement: SagaRecord<I, R>;
  if (verdict.kind === 'not-applied')
    settlement = { kind: 'failed', step, direction, isFinal: isPivot, why: verdict.why };
  else if (direction === 'back') settlement = { kind: 'done', step, direction };
  else settlement = { kind: 'done', step, direction, result: verdict.result };
  await run.record({ kind: 'resumed', verdict: settlement });
  await run.record(settlement);
  return !run.isSuperseded;
}

class SagaRun<I, R> {
  readonly #context: SagaContext<I, R>;
  readonly #id: string;
  state: SagaState<I, R>;
  position: number;
  isSuperseded = false;

  static async open<I, R>(context: SagaContext<I, R>, id: string): Promise<SagaRun<I, R>> {
    return new SagaRun(context, id, await context.log.read(id));
  }

  constructor(context: SagaContext<I, R>, id: string, records: readonly SagaRecord<I, R>[]) {
    this.#context = context;
    this.#id = id;
    this.position = records.length;
    const [first] = records;
    assert(first === undefined || first.kind === 'begun', `the log of saga ${id} does not start with a "begun" record`);
    // The placeholder input is never read: the first record, `begun`, replaces it.
    this.state = records.reduce<SagaState<I, R>>(advanceSaga, begunSaga(undefined as I));
  }

  async record(record: SagaRecord<I, R>): Promise<void> {
    if (this.isSuperseded) return;
    if (!(await this.#context.log.append(this.#id, this.position, record))) {
      this.isSuperseded = true;
      return;
    }
    this.position += 1;
    this.state = advanceSaga(this.state, record);
  }

  async start(action: SagaAction<I, R> & { readonly kind: 'start' }): Promise<void> {
    const { step, direction, attempt, startsBefore } = action;
    if (startsBefore > 0) await this.#context.pause(startsBefore);
    await this.record({ kind: 'started', step: step.name, direction, attempt });
    if (!this.isSuperseded) await this.record(await this.#outcome(action));
  }

  async #outcome(action: SagaAction<I, R> & { readonly kind: 'start' }): Promise<SagaRecord<I, R>> {
    const { step, direction, attempt } = action;
    const scope: SagaScope<I, R> = { input: this.state.input, results: this.state.results };
    const call = { attempt, key: this.#key(step.name, direction, attempt) };
    const undoes = this.#key(step.name, 'forward', this.state.attempts.get(step.name) ?? 0);
    assert(direction === 'forward' || step.kind === 'compensatable', `step ${step.name} cannot be undone`);
    try {
      if (direction === 'forward')
        return { kind: 'done', step: step.name, direction, result: await step.run(scope, call) };
      if (step.kind === 'compensatable') await step.compensate(scope, { ...call, undoes });
      return { kind: 'done', step: step.name, direction };
    } catch (error) {
      const why = reasonOf(error);
      if (this.#context.isStopping?.() === true)
        return { kind: 'unknown', step: step.name, direction, isFinal: false, why, isInterrupted: true };
      const isFinal = fieldOf(error, 'retryable') === false;
      // A transient refusal of a retry does not prove that the earlier try had no effect.
      const isCertain = fieldOf(error, 'outcome') === 'not-applied' && (isFinal || !action.isRepeat);
      return { kind: isCertain ? 'failed' : 'unknown', step: step.name, direction, isFinal, why };
    }
  }

  #key(step: string, direction: SagaDirection, attempt: number): string {
    return `${this.#id}/${step}/${direction}/${attempt}`;
  }
}

function endOf<I, R>(state: SagaState<I, R>): SagaEnd<R> {
  if (state.stuck !== undefined) return { kind: 'stuck', ...state.stuck };
  if (state.phase === 'completed') return { kind: 'completed', results: state.results };
  return { kind: 'compensated', why: state.reason };
}
