/**
 * The writes of a run to its parent and its children, where a failover can lose some writes and keep later ones.
 *
 * Each write carries a proof, and is read back after a further record of the journal. If it is there, no failover can
 * keep that record without it. See docs/internals/workflows.md#parents-and-children.
 */
import type { NewQueueJob, QueueOutcome, StoredQueueJob } from '../../../ports/queue-store.ts';
import type { EngineError } from '../../../runtime/errors/engine-error.ts';
import { clampDuration } from '../../../runtime/validation/arguments.ts';
import { isCancelled, redriveChild } from '../redrive.ts';
import {
  abortError,
  cancelMessage,
  failureText,
  isFinished,
  type Message,
  type Proof,
  type RunData,
  type RunFailure,
} from '../storage/format.ts';
import { isLost, isProven, ParentChecks } from '../storage/proofs.ts';
import type { RunStore } from '../storage/run-store.ts';
import type { ClaimedRun, Journal } from './journal.ts';
import { persistOrPostpone } from './persist.ts';

/** Bounds the inputs that a check holds in memory. */
const CHECKED_AT_ONCE = 100;
/** The most posts of one message. If it is missing this often, a restart of its receiver has dropped it. */
const POSTS_MAX = 4;

type Run = ClaimedRun & { readonly journal: Journal };

/**
 * Posts a message. One with a proof is posted until it has been read back after a checkpoint. `first` is a lower bound
 * for its position in the inbox.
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

/** What has become of a child that was to be started. */
export interface Added {
  /** Set if the child's id is in use with another input. */
  readonly mismatch?: EngineError | undefined;
  /** Set if the job is known to be this run's child, and not to have ended. */
  readonly isRunning?: boolean;
}

interface Additions {
  readonly jobs: readonly NewQueueJob[];
  /** The children that a redrive of this run continues. */
  readonly retried: ReadonlySet<NewQueueJob>;
  readonly proof: Proof | undefined;
}

/**
 * Adds or continues children, until they have been read back after a checkpoint. A child is replaced if a failover has
 * lost the parent's record that started or continued it.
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
      const theirs = stored.data === job.data ? proof : (JSON.parse(stored.data) as RunData).parent?.proof;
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
 * Whether the jobs of one request are still stored. A failover keeps all of them or none, so reading the first is
 * enough. Shards fail over independently, so no read could prove anything about their jobs.
 */
async function isRequestStored({ journal }: Run, store: RunStore, [first]: readonly NewQueueJob[]): Promise<boolean> {
  const found = await journal.persist(() => store.jobs([first!.id]));
  return found.get(first!.id)?.data === first!.data;
}

/** Thrown if a failover has lost the parent's record that started or continued this run. */
export class Orphaned extends Error {}

/** An orphaned child must end before it is replaced. It may be waiting for the slot that its parent occupies. */
export class OrphanInTheWay extends Error {}

/**
 * Throws `Orphaned` if the parent's record is lost. Call it before the first write after a start or a redrive, so that
 * any failover that keeps that write also keeps the parent's record.
 */
export async function checkParent({ journal, definition, store, jobId, data }: Run): Promise<void> {
  const proof = data.parent?.proof;
  if (proof === undefined) return;
  const checks = definition.context.state(ParentChecks);
  const isOrphan = async (): Promise<boolean> => {
    const state = await checks.stateOf(proof);
    if (state !== 'gone') return state === 'lost';
    // Before a parent restarts, it cancels the children that it has started and that have not ended.
    if (await isCancelled(store, { id: jobId, data: JSON.stringify(data) })) return false;
    // A failover may just have lost both the cancellation and the restart.
    return (await checks.stateOf(proof)) !== 'stored';
  };
  if (await journal.persist(isOrphan)) throw new Orphaned();
}

/** Returns the release of a child that was reopened during its `delayMs`, and so has been claimed too early. */
export async function earlyRelease({ journal, definition, data }: Run): Promise<QueueOutcome | undefined> {
  const dueMs = data.parent?.dueMs;
  if (dueMs === undefined || data.redrive !== undefined || journal.messages.cancellation !== undefined) return;
  const delayMs = clampDuration(Math.ceil(dueMs - definition.context.serverClock.now()));
  if (delayMs <= 0) return;
  return { kind: 'release', delayMs, yieldsSlot: true, inboxSeen: journal.seen, follows: await journal.suspend() };
}

/** Ends an orphaned run as cancelled. The parent reopens it if it makes the call again. */
export function orphanOutcome({ definition: { context, name }, id }: Run): QueueOutcome {
  const failure = { state: 'cancelled', error: abortError('cancelled', name, id) } as const;
  return { kind: 'complete', result: failureText(context.values, failure), isAbandoned: true };
}

/**
 * Reopens a child that was cancelled before it began, if a failover has lost the parent's record behind that
 * cancellation. Returns whether it is such a child.
 */
export async function revive({ journal }: Run, store: RunStore, job: StoredQueueJob | undefined): Promise<boolean> {
  if (job?.state !== 'cancelled') return false;
  const { proof } = JSON.parse(job.result ?? '{}') as Partial<RunFailure>;
  if (proof === undefined || !(await journal.persist(() => isLost(store.context, proof)))) return false;
  await journal.persist(() => reopen(store, job, job.data));
  return true;
}

function isOwn(run: Run, stored: StoredQueueJob, job: NewQueueJob): boolean {
  if (stored.data === job.data) return true;
  const { token, parent } = JSON.parse(stored.data) as RunData;
  // A run without a token gives its children random ones.
  return run.data.token === undefined ? parent !== undefined : token === (JSON.parse(job.data) as RunData).token;
}

/** Continues a child that has failed or was cancelled, once for each redrive. Returns whether its state has changed. */
async function retry(
  run: Run,
  store: RunStore,
  stored: StoredQueueJob | undefined,
  job: NewQueueJob,
): Promise<boolean> {
  if (stored === undefined || !isOwn(run, stored, job)) return false;
  if (((JSON.parse(stored.data) as RunData).parent?.redrive ?? 0) >= run.data.redrive!.epoch) return false;
  if (stored.state === 'cancelled') return redriveChild(store, stored, job.data, run.data.redrive!).then(() => true);
  if (stored.state !== 'running') return false;
  // A child reports its end before its job finishes.
  await store.jobQueue.result(job.id, { waitMaxMs: store.timeoutMs }).catch(() => {});
  const ended = await store.job(job.id);
  if (ended === undefined || !isFinished(ended)) return false;
  await retry(run, store, ended, job);
  return true;
}

const verify = ({ journal, definition }: Run, proof: Proof): Promise<boolean> =>
  journal.persist(() => isProven(definition.context, proof));

const reopen = (store: RunStore, { id, data: before }: StoredQueueJob, data: string): Promise<boolean> =>
  store.request(() => store.port.reopen(store.queue, { id, before, data, version: JSON.parse(data).version }));

/**
 * Replaces an orphaned child, which records nothing. It ends here, or else when a worker claims it. Returns false until
 * it has ended.
 */
async function replace(store: RunStore, stored: StoredQueueJob, job: NewQueueJob, lost: Proof): Promise<boolean> {
  const { id, redrive } = JSON.parse(stored.data) as RunData;
  if (!isFinished(stored)) {
    // The cancellation carries the lost proof, so it cannot cancel a replacement that another worker has made.
    await store.cancel(job.id, { ...cancelMessage(store.workflow, id, stored.addedAtMs), proof: lost });
    await store.jobQueue.result(job.id, { waitMaxMs: store.timeoutMs }).catch(() => {});
    const now = await store.job(job.id);
    if (now?.data === stored.data && !isFinished(now)) return false;
  }
  // A child that was orphaned in a redrive keeps its earlier journal. Its epoch stays, because its steps may have run
  // under those keys before another failover.
  if (redrive === undefined) await reopen(store, stored, job.data);
  else await redriveChild(store, stored, job.data, redrive, redrive.epoch);
  return true;
}

/** Returns the ids of the children that have sent a result since `from`, and may have been deleted for their age. */
function deletedChildren({ journal, store, jobId, definition }: Run, from: number): Promise<Set<string>> {
  return journal.persist(async () => {
    const ids = new Set<string>();
    for await (const { proof } of store.items(jobId, 'inbox', from))
      if (proof?.keptUntilMs !== undefined && proof.keptUntilMs <= definition.context.serverClock.now())
        ids.add(proof.jobId);
    return ids;
  });
}
