/**
 * Performs the writes of a run to its parent and its children, so that they stay consistent when a failover loses
 * recent writes.
 *
 * Each write carries a proof, which names a record in the sender's journal. After the write, the sender adds a
 * checkpoint to its own journal, and then reads the write back. If the sender finds the write, no failover can lose the
 * write and keep the checkpoint. See docs/internals/workflows.md#parents-and-children.
 */

import type { NewQueueJob, QueueOutcome, StoredQueueJob } from '../../../../ports/queue-store.ts';
import type { EngineError } from '../../../../runtime/errors/engine-error.ts';
import { clampDuration } from '../../../../runtime/validation/arguments.ts';
import { redriveChild } from '../../control/redrive.ts';
import { failureOf, failureText, isFinished } from '../../storage/format/outcome.ts';
import { abortError, cancelMessage, type Message, type Proof, payloadOf } from '../../storage/format/run.ts';
import { lacksToken } from '../../storage/format/versions.ts';
import { isLost, isProven, ParentChecks } from '../../storage/proofs.ts';
import type { RunStore } from '../../storage/run-store.ts';
import { RunView } from '../../storage/run-view.ts';
import type { ClaimedRun, Journal } from '../journal/journal.ts';
import { persistOrPostpone } from '../journal/persist.ts';

/** The most children whose jobs are read together. It limits the memory that their inputs take. */
const CHECKED_AT_ONCE = 100;
/**
 * The most times that `post` sends one message. It sends again if it cannot find the message in the receiver's inbox.
 * After this many times, it assumes that the receiver has restarted, which drops old messages.
 */
const POSTS_MAX = 4;

type Run = ClaimedRun & { readonly journal: Journal };

/**
 * Posts a message to the inbox of the job `id`. If the message has a proof, this writes a checkpoint, reads the inbox,
 * and posts again if the message is missing.
 *
 * @param first A lower bound for the position that the message gets in the inbox.
 */
export async function post(run: Run, store: RunStore, id: string, message: Message, first: number): Promise<void> {
  const { journal } = run;
  let from = Math.max(first, store.receipts.nextPosition(id));
  for (let posts = 1; ; posts++) {
    const isStored = await persistOrPostpone(run, () => store.post(id, message));
    if (message.proof === undefined || posts === POSTS_MAX || (!isStored && posts > 1)) return;
    await journal.checkpoint();
    const receipt = { id, from, digest: message.proof.digest };
    if (isStored && (await journal.persist(() => store.receipts.has(receipt)))) return;
    from = first;
  }
}

/** The result of an attempt to start a child. */
export interface Added {
  /** Set if a run with the child's id already exists, and has a different input. */
  readonly mismatch?: EngineError | undefined;
  /** True if the job is known to be an unfinished child of this run. */
  readonly isRunning?: boolean;
}

interface Additions {
  readonly jobs: readonly NewQueueJob[];
  /** The children that a redrive of this run continues. */
  readonly retried: ReadonlySet<NewQueueJob>;
  readonly proof: Proof | undefined;
}

/**
 * Adds the jobs of children, and redrives the children in `retried`.
 *
 * If `proof` is set, this then writes a checkpoint, reads the jobs back, and repeats any write that is missing. It also
 * replaces any existing child that is an orphan. A child is an orphan if a failover has lost the parent's record that
 * started or redrove it.
 */
export async function add(run: Run, store: RunStore, { jobs, retried, proof }: Additions): Promise<Added[]> {
  const { journal } = run;
  if (proof === undefined) {
    for (const job of retried) await journal.persist(async () => retry(run, store, await store.job(job.id), job));
    return persistOrPostpone(run, () => store.starts.add(jobs));
  }
  const { seen } = journal;
  const added = new Map<NewQueueJob, Added>();
  for (let left = jobs; left.length > 0; left = left.filter((job) => !added.has(job))) {
    const starts = await persistOrPostpone(run, () => store.starts.add(left));
    await journal.checkpoint();
    if (starts.every(({ isAdded }) => isAdded) && (await isRequestStored(run, store, left))) {
      for (const job of left) added.set(job, { isRunning: true });
      break;
    }
    let deleted: Promise<Set<string>> | undefined;
    const checks = new Map<string, Promise<boolean>>([[proof.digest, Promise.resolve(true)]]);
    const confirm = async (job: NewQueueJob, stored: StoredQueueJob | undefined): Promise<boolean> => {
      if (stored === undefined) {
        deleted ??= deletedChildren(run, seen);
        return (await deleted).has(job.id);
      }
      const theirs = stored.data === job.data ? proof : payloadOf(stored).parent?.proof;
      if (theirs !== undefined && isOwn(run, stored, job)) {
        if (!checks.has(theirs.digest)) checks.set(theirs.digest, verify(run, theirs));
        if (!(await checks.get(theirs.digest))) {
          if (!(await journal.persist(() => replace(store, stored, job, theirs)))) throw new OrphanInTheWay();
          return false;
        }
      }
      return !(retried.has(job) && (await journal.persist(() => retry(run, store, stored, job))));
    };
    for (let first = 0; first < left.length; first += CHECKED_AT_ONCE) {
      const some = left.slice(first, first + CHECKED_AT_ONCE);
      const found = await journal.persist(() => store.jobs(some.map(({ id }) => id)));
      const checkOne = async (job: NewQueueJob, index: number): Promise<void> => {
        const stored = found.get(job.id);
        if (!(await confirm(job, stored))) return;
        const isRunning = stored !== undefined && isOwn(run, stored, job) && !isFinished(stored);
        added.set(job, { mismatch: starts[first + index]!.mismatch, isRunning });
      };
      await Promise.all(some.map(checkOne));
    }
  }
  return jobs.map((job) => added.get(job)!);
}

/**
 * Whether the jobs that one request has added are still stored. It reads only the first job, because a failover keeps
 * all jobs of a request or none.
 *
 * A queue with shards is an exception: a failover can keep only some of the jobs. Reading every job would not help
 * there, because a shard can fail over at any later time, independently of the parent's journal.
 */
async function isRequestStored({ journal }: Run, store: RunStore, [first]: readonly NewQueueJob[]): Promise<boolean> {
  const found = await journal.persist(() => store.jobs([first!.id]));
  return found.get(first!.id)?.data === first!.data;
}

/** Thrown if a failover has lost the parent's record that started or continued this run. */
export class Orphaned extends Error {}

/**
 * Thrown if an orphaned child cannot be replaced yet, because it has not ended. The worker then releases the parent's
 * job, because the child may be waiting for the worker slot that the parent occupies.
 */
export class OrphanInTheWay extends Error {}

/**
 * Throws `Orphaned` if a failover has lost the parent's record that started or redrove this run. Call it before the
 * run's first write after a start or a redrive. Any failover that keeps that write then also keeps the parent's record.
 */
export async function checkParent({ journal, definition, store, jobId, data }: Run): Promise<void> {
  const proof = data.parent?.proof;
  if (proof === undefined) return;
  const checks = definition.context.state(ParentChecks);
  const isOrphan = async (): Promise<boolean> => {
    const state = await checks.stateOf(proof);
    if (state !== 'gone') return state === 'lost';
    // `gone` means that a restart of the parent has dropped the record that `proof` names. A parent cancels its
    // unfinished children before it restarts, so a child that has a cancellation is no orphan.
    if (await new RunView(store, jobId, data).isCancelled()) return false;
    // The child has no cancellation, but a failover since the first `stateOf` may have undone both the cancellation and
    // the parent's restart. The parent's record would then be stored again, so check once more.
    return (await checks.stateOf(proof)) !== 'stored';
  };
  if (await journal.persist(isOrphan)) throw new Orphaned();
}

/**
 * Returns an outcome that releases a child's job until its `delayMs` has passed, or undefined if the child may run now.
 * Reopening a job removes its delay, so a reopened child can be claimed too early.
 */
export async function earlyRelease({ journal, definition, data }: Run): Promise<QueueOutcome | undefined> {
  const dueMs = data.parent?.dueMs;
  if (dueMs === undefined || data.redrive !== undefined || journal.messages.cancellation !== undefined) return;
  const delayMs = clampDuration(Math.ceil(dueMs - definition.context.serverClock.now()));
  if (delayMs <= 0) return;
  return { kind: 'release', delayMs, yieldsSlot: true, inboxSeen: journal.seen, follows: await journal.suspend() };
}

/**
 * Returns the outcome that ends an orphaned run as cancelled. If the parent starts this child again, it reopens the
 * run's job.
 */
export function orphanOutcome({ definition: { context, name }, id }: Run): QueueOutcome {
  const failure = { state: 'cancelled', error: abortError('cancelled', name, id) } as const;
  return { kind: 'complete', result: failureText(context.values, failure), isAbandoned: true };
}

/**
 * Undoes the cancellation of a child that had not begun, if a failover has lost the parent's journal record that led to
 * the cancellation. Returns whether it has reopened the child's job.
 */
export async function revive({ journal }: Run, store: RunStore, job: StoredQueueJob | undefined): Promise<boolean> {
  if (job?.state !== 'cancelled') return false;
  const { proof } = failureOf(job);
  if (proof === undefined || !(await journal.persist(() => isLost(store.context, proof)))) return false;
  await journal.persist(() => reopen(store, job, job.data));
  return true;
}

function isOwn(run: Run, stored: StoredQueueJob, job: NewQueueJob): boolean {
  if (stored.data === job.data) return true;
  const { token, parent } = payloadOf(stored);
  // A child's token normally derives from its parent's, so equal tokens identify this run's child. A parent without a
  // token gives its children random ones, so any run that has a parent counts as its child.
  return lacksToken(run.data) ? parent !== undefined : token === payloadOf(job).token;
}

/**
 * Redrives a child that has failed or was cancelled, at most once for each redrive of the parent. Returns whether the
 * child's state has changed.
 */
async function retry(
  run: Run,
  store: RunStore,
  stored: StoredQueueJob | undefined,
  job: NewQueueJob,
): Promise<boolean> {
  if (stored === undefined || !isOwn(run, stored, job)) return false;
  if ((payloadOf(stored).parent?.redrive ?? 0) >= run.data.redrive!.epoch) return false;
  if (stored.state === 'cancelled') return redriveChild(store, stored, job.data, run.data.redrive!).then(() => true);
  if (stored.state !== 'running') return false;
  // A child sends its result before its job finishes, so a running job may be about to fail. Wait for its end.
  await store.jobQueue.result(job.id, { waitMaxMs: store.timeoutMs }).catch(() => {});
  const ended = await store.job(job.id);
  if (ended === undefined || !isFinished(ended)) return false;
  await retry(run, store, ended, job);
  return true;
}

const verify = ({ journal, definition }: Run, proof: Proof): Promise<boolean> =>
  journal.persist(() => isProven(definition.context, proof));

const reopen = (store: RunStore, { id, data: before }: StoredQueueJob, data: string): Promise<boolean> =>
  store.request(() => store.port.reopen(store.queue, { id, before, data, version: payloadOf({ data }).version }));

/**
 * Cancels an orphaned child, and reopens its job with the payload of `job`. An orphan that has never been claimed ends
 * immediately. Any other orphan ends only when a worker executes it. Returns false if the orphan has not ended yet.
 */
async function replace(store: RunStore, stored: StoredQueueJob, job: NewQueueJob, lost: Proof): Promise<boolean> {
  const { id, redrive } = payloadOf(stored);
  if (!isFinished(stored)) {
    // Another worker may have replaced the orphan already. The cancellation carries the orphan's proof, `lost`, so that
    // it cannot cancel the replacement.
    await store.cancel(job.id, { ...cancelMessage(store.workflow, id, stored.addedAtMs), proof: lost });
    await store.jobQueue.result(job.id, { waitMaxMs: store.timeoutMs }).catch(() => {});
    const now = await store.job(job.id);
    if (now?.data === stored.data && !isFinished(now)) return false;
  }
  // If `redrive` is set, the child is an orphan because a failover has lost the parent's record of that redrive. Such a
  // child must keep its journal, so it is redriven again instead of reopened. The new redrive reuses the lost one's
  // epoch, so that steps that may already have run keep their step keys.
  if (redrive === undefined) await reopen(store, stored, job.data);
  else await redriveChild(store, stored, job.data, redrive, redrive.epoch);
  return true;
}

/**
 * Returns the job ids of finished children that retention may have deleted already, according to the `keptUntilMs` in
 * their results. It reads the results in the run's inbox from position `from` on.
 */
function deletedChildren({ journal, store, jobId, definition }: Run, from: number): Promise<Set<string>> {
  return journal.persist(async () => {
    const ids = new Set<string>();
    for await (const { proof } of store.items(jobId, 'inbox', from))
      if (proof?.keptUntilMs !== undefined && proof.keptUntilMs <= definition.context.serverClock.now())
        ids.add(proof.jobId);
    return ids;
  });
}
