/** Chooses the settlements of a worker's next request, and interprets the store's response to them. */
import type { QueueOutcome, QueueSettlement } from '../../../ports/queue-store.ts';
import { refusedResult } from '../../../runtime/values/values.ts';
import type { Status } from '../results.ts';
import type { Attempt, WorkerConfig } from './attempt.ts';

/**
 * The maximum number of settlements in one request. A request is also full once the total length of its results exceeds
 * `RESULTS_MAX_LENGTH`.
 */
const SETTLEMENTS_MAX = 1000;
const RESULTS_MAX_LENGTH = 4 * 2 ** 20;

/** Returns the first attempts whose outcomes fit into one request, with at most one for each job. */
export function nextSettlements<Tx>(ended: readonly Attempt<Tx>[]): Attempt<Tx>[] {
  const ids = new Set<string>();
  for (let length = 0; ids.size < Math.min(ended.length, SETTLEMENTS_MAX) && length <= RESULTS_MAX_LENGTH;) {
    const { job, outcome } = ended[ids.size]!;
    if (ids.has(job.id)) break;
    ids.add(job.id);
    if (outcome!.kind === 'complete') length += outcome!.result?.length ?? 0;
  }
  return ended.slice(0, ids.size);
}

/**
 * Replaces the largest result with a "too large" error, after the server has refused a request for its size. Without
 * this change, the worker would retry the same request forever. The job still completes, because its work is done.
 */
export function dropLargestResult(settlements: QueueSettlement[]): void {
  const refused = refusedResult('the server refuses requests of that size', 'too-large');
  const lengths = settlements.map((each) => (each.kind === 'complete' ? (each.result?.length ?? 0) : 0));
  const index = lengths.indexOf(Math.max(refused.length + 1, ...lengths));
  if (index >= 0) settlements[index] = { ...settlements[index]!, kind: 'complete', result: refused };
}

/**
 * Returns the final status that `outcome` gives a job, or undefined if the outcome does not determine one. The worker
 * passes the status directly to the callers of `result()` in this process, because with `keepMs: 0` the job is deleted
 * before they could read it.
 */
export function statusAfter<Tx>(attempt: Attempt<Tx>, outcome: QueueOutcome): Status | undefined {
  if (outcome.kind === 'complete')
    return outcome.isAbandoned ? undefined : { state: 'completed', result: outcome.result };
  return outcome.kind === 'fail'
    ? { state: 'dead', error: outcome.error, options: attempt.history.unsaved }
    : undefined;
}

export function warnOfRejected<Tx>(
  { context, name }: WorkerConfig<Tx>,
  ended: readonly Attempt<Tx>[],
  rejected: readonly string[],
): void {
  if (rejected.length === 0) return;
  const ids = new Set(rejected);
  const late = ended.find(
    ({ job, outcome, mayBeCompleted }) =>
      ids.has(job.id) && outcome!.kind !== 'release' && !outcome!.follows && !mayBeCompleted,
  );
  if (late === undefined) return;
  const message = `job ${late.id} of queue ${name} ended after its claim had expired, so it may run twice: raise ttlMs if handlers block the event loop`;
  context.warnings.emit('QUORATE_QUEUE', message, undefined, context.hooks.fieldsOf(late.describe()));
}
