/**
 * Sends signals for an operator, such as a user of the dashboard. The sending process lacks the workflow's schemas, so
 * the run's worker validates the signal and reports a rejection. The operator's view may be outdated, so a signal can
 * be addressed to the one `receive` call that was displayed.
 */

import { workflowCallKey } from '@quorate/patterns/workflow';
import { sleep } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { ADDRESS, type Addressed } from '../control/signal-sender.ts';
import { summaryOf, timelineOf, unreadOf, type WorkflowStepInfo } from '../queries/run-info.ts';
import { generationOf, isObsolete, OPERATOR_ID, wasReceived } from '../storage/format/generations.ts';
import { isFinished } from '../storage/format/outcome.ts';
import { jobIdOf, payloadOf, type Signal } from '../storage/format/run.ts';
import { rejectionsOf } from '../storage/replies.ts';
import { type RunStore, RunStores } from '../storage/run-store.ts';
import { READ_MAX_LENGTH, snapshotOf } from '../storage/snapshot.ts';
import type { WorkflowRuns } from './runs.ts';

const POLL_MIN_MS = 20;

export interface OperatorSignal {
  readonly run: string;
  readonly name: string;
  readonly value: unknown;
  /** The `receive` call that the operator was shown. If undefined, any `receive` with the name can take the signal. */
  readonly wait: Pick<WorkflowStepInfo, 'occurrence' | 'startedAt'> | undefined;
  /** How long to wait for a worker to read the signal. */
  readonly waitMaxMs: number;
}

/**
 * What has become of an operator's signal.
 *
 * - `received`: the run has taken it.
 * - `kept`: a worker has accepted it, and no `receive` has taken it yet.
 * - `pending`: it is stored, and its outcome is not known yet.
 * - `late`: the `receive` call or the run has ended without it, or another operator's signal is ahead of it.
 * - `rejected`: its schema has rejected it.
 */
export type OperatorSignalOutcome =
  { readonly kind: 'received' | 'kept' | 'pending' | 'late' } | { readonly kind: 'rejected'; readonly error: string };

async function inspect(store: RunStore, id: string) {
  const found = await store.job(jobIdOf(store.workflow, id));
  if (found === undefined) return undefined;
  const snapshot = await snapshotOf(store, found, { lengthMax: READ_MAX_LENGTH, reading: 'inspect', hasInbox: true });
  const { job } = snapshot;
  const unread = unreadOf(snapshot);
  const { steps } = timelineOf(store.workflow, summaryOf(store.context.values, store.workflow, job), snapshot);
  const rejections = await rejectionsOf(store.context, job.id, unread);
  return { ...snapshot, data: payloadOf(job), unread, steps, rejections };
}

type Inspected = NonNullable<Awaited<ReturnType<typeof inspect>>>;

const isOpen = ({ steps }: Inspected, { name, wait }: OperatorSignal): boolean =>
  steps.some(
    (step) =>
      step.type === 'receive' &&
      step.name === name &&
      step.state === 'waiting' &&
      step.occurrence === wait?.occurrence &&
      Number(step.startedAt) === Number(wait.startedAt),
  );

/** Whether another operator's signal for the same `receive` call is ahead of this one in the inbox. */
function isOvertaken({ unread, rejections }: Inspected, { id, wait }: Pick<Signal, 'id' | 'wait'>): boolean {
  const first = unread.find((other) => other.wait === wait && !rejections.has(other.id));
  return wait !== undefined && first !== undefined && first.id !== id;
}

function outcomeOf(run: Inspected, signal: OperatorSignal, sent: Signal): OperatorSignalOutcome {
  const { job, data, inbox, unread, rejections } = run;
  const error = rejections.get(sent.id);
  if (error !== undefined) return { kind: 'rejected', error };
  const isInInbox = inbox.some((message, position) => message.id === sent.id && !isObsolete(data, message, position));
  if (wasReceived(data, sent) || (isInInbox && !unread.some(({ id }) => id === sent.id))) return { kind: 'received' };
  if (run.isTruncated) return { kind: 'pending' };
  if (isFinished(job) || (signal.wait !== undefined && !isOpen(run, signal))) return { kind: 'late' };
  // Sending the signal made the run's job ready. If the job has run and is `delayed` again, a worker has therefore read
  // the signal, and kept it for a later `receive`.
  return { kind: job.state === 'delayed' && job.startedAtMs !== undefined ? 'kept' : 'pending' };
}

/**
 * Sends an operator's signal, and then polls the run for up to `waitMaxMs` to learn the outcome. If the signal is
 * addressed to a `receive` call that has already ended, nothing is sent.
 */
export async function signalAsOperator(
  context: Context<unknown>,
  runs: WorkflowRuns,
  signal: OperatorSignal,
): Promise<OperatorSignalOutcome> {
  const { env } = context;
  const { run: id, name, value, wait, waitMaxMs } = signal;
  const store = context.state(RunStores).of(runs.name);
  const before = await inspect(store, id);
  if (before === undefined) return { kind: 'late' };
  const address = {
    id: OPERATOR_ID + randomId(env),
    wait: wait && workflowCallKey({ type: 'receive', name, occurrence: wait.occurrence - 1 }),
    generation: wait && generationOf(before.data),
  };
  if (wait !== undefined && (!isOpen(before, signal) || isOvertaken(before, address))) return { kind: 'late' };
  const options: Addressed & { readonly ifRunning: true } = { ifRunning: true, [ADDRESS]: address };
  if (!(await runs.signal(id, name, value, options))) return { kind: 'late' };
  const sent: Signal = { kind: 'signal', name, atMs: 0, ...address };
  const deadline = env.clock.monotonic() + waitMaxMs;
  for (let pauseMs = POLL_MIN_MS; ; pauseMs *= 2) {
    await sleep(env, Math.max(0, Math.min(pauseMs, deadline - env.clock.monotonic())));
    // The signal is stored, so a failure to read its outcome must not look like a failure to send it.
    const run = await inspect(store, id).catch(() => undefined);
    const outcome = run === undefined ? ({ kind: 'pending' } as const) : outcomeOf(run, signal, sent);
    if (outcome.kind !== 'pending') return outcome;
    if (env.clock.monotonic() >= deadline) return run && isOvertaken(run, sent) ? { kind: 'late' } : outcome;
  }
}
