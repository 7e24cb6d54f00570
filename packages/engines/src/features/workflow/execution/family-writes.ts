/**
 * The writes of a run to its parent and its children, where a failover can lose some writes and keep later ones.
 *
 * Each write carries a proof, and is read back after a further record of the journal. If it is there, no failover can
 * keep that record without it. See docs/decisions/0050-workflow-storage.md.
 */
import type { NewQueueJob, QueueOutcome, StoredQueueJob } from '../../../ports/queue-store.ts';
import type { EngineError } from '../../../runtime/errors/engine-error.ts';
import {
  abortError,
  cancelMessage,
  failureText,
  type Message,
  type Proof,
  type RunData,
  type RunFailure,
} from '../storage/format.ts';
import { isLost, isProven } from '../storage/proofs.ts';
import type { RunStore } from '../storage/run-store.ts';
import type { ClaimedRun, Journal } from './journal.ts';

/** Bounds the inputs that a check holds in memory. */
const CHECKED_AT_ONCE = 100;
/** A message that is missing this often has been dropped by a restart. */
const POSTS_MAX = 4;

type Run = ClaimedRun & { readonly journal: Journal };

/** Sends a message that has a proof until it is safe. It will not be at a position before `first`. */
export async function post(run: Run, store: RunStore, id: string, message: Message, first: number): Promise<void> {
  const { journal } = run;
  let from = Math.max(first, store.receipts.nextPosition(id));
  for (let posts = 1; ; posts++) {
    const isStored = await journal.persist(() => store.post(id, message));
    if (message.proof === undefined || posts === POSTS_MAX || (!isStored && posts > 1)) return;
    await journal.checkpoint();
    const receipt = { id, from, text: message.proof.digest };
    if (isStored && (await journal.persist(() => store.receipts.has(receipt)))) return;
    from = first;
  }
}

/** What has become of a child that was to be started. */
export interface Added {
  /** Set if its id is in use with another input. */
  readonly mismatch?: EngineError | undefined;
  /** Set if it is known to be this run's child, and not to have ended. */
  readonly isRunning?: boolean;
}

/** Adds children until they are safe. One that a lost history has started is replaced. */
export async function add(run: Run, store: RunStore, jobs: readonly NewQueueJob[], proof?: Proof): Promise<Added[]> {
  const { journal } = run;
  if (proof === undefined) return journal.persist(() => store.start(jobs));
  const { seen } = journal;
  const added = new Map<NewQueueJob, Added>();
  for (let left = jobs; left.length > 0; left = left.filter((job) => !added.has(job))) {
    const starts = await journal.persist(() => store.start(left));
    await journal.checkpoint();
    let deleted: Promise<Set<string>> | undefined;
    const checks = new Map<string, Promise<boolean>>([[proof.digest, Promise.resolve(true)]]);
    const confirm = async (job: NewQueueJob, stored: StoredQueueJob | undefined): Promise<boolean> => {
      if (stored === undefined) {
        deleted ??= deletedChildren(run, seen);
        return (await deleted).has(job.id);
      }
      const theirs = (JSON.parse(stored.data) as RunData).parent?.proof;
      if (theirs === undefined || !isOwn(stored, job)) return true;
      if (!checks.has(theirs.digest)) checks.set(theirs.digest, verify(run, theirs));
      if (await checks.get(theirs.digest)) return true;
      await journal.persist(() => replace(store, stored, job, theirs));
      return false;
    };
    for (let first = 0; first < left.length; first += CHECKED_AT_ONCE) {
      const some = left.slice(first, first + CHECKED_AT_ONCE);
      const found = await journal.persist(() => store.jobs(some.map(({ id }) => id)));
      const checkOne = async (job: NewQueueJob, index: number): Promise<void> => {
        const stored = found.get(job.id);
        if (!(await confirm(job, stored))) return;
        const isRunning = stored !== undefined && isOwn(stored, job) && !hasEnded(stored);
        added.set(job, { mismatch: starts[first + index]!.mismatch, isRunning });
      };
      await Promise.all(some.map(checkOne));
    }
  }
  return jobs.map((job) => added.get(job)!);
}

/** Whether a lost history of its parent has started this run. It must not begin then. */
export async function isOrphan(run: Run): Promise<boolean> {
  const { journal, definition, data } = run;
  const proof = data.parent?.proof;
  if (proof === undefined || journal.follows.journal > 0) return false;
  // The failover may have lost the parent itself.
  return journal.persist(() => isLost(definition.context, { ...proof, keptUntilMs: Number.POSITIVE_INFINITY }));
}

/** The parent reopens the run if it makes the call again. */
export function orphanOutcome({ definition: { context, name }, id }: Run): QueueOutcome {
  const failure = { state: 'cancelled', error: abortError('cancelled', name, id) } as const;
  return { kind: 'complete', result: failureText(context.values, failure), isAbandoned: true };
}

/** Reopens a child that had not begun when a lost history cancelled it. Returns whether it is such a child. */
export async function revive({ journal }: Run, store: RunStore, job: StoredQueueJob | undefined): Promise<boolean> {
  if (job?.state !== 'cancelled') return false;
  const { proof } = JSON.parse(job.result ?? '{}') as Partial<RunFailure>;
  if (proof === undefined || !(await journal.persist(() => isLost(store.context, proof)))) return false;
  await journal.persist(() => reopen(store, job, job.data));
  return true;
}

const hasEnded = ({ state }: StoredQueueJob): boolean => state === 'completed' || state === 'cancelled';

const isOwn = (stored: StoredQueueJob, job: NewQueueJob): boolean =>
  stored.data === job.data || (JSON.parse(stored.data) as RunData).token === (JSON.parse(job.data) as RunData).token;

const verify = ({ journal, definition }: Run, proof: Proof): Promise<boolean> =>
  journal.persist(() => isProven(definition.context, proof));

const reopen = (store: RunStore, { id, data: before }: StoredQueueJob, data: string): Promise<boolean> =>
  store.request(() => store.port.reopen(store.queue, { id, before, data, version: JSON.parse(data).version }));

/** Such a child never begins. It ends here, or else as soon as a worker has claimed it. */
async function replace(store: RunStore, stored: StoredQueueJob, job: NewQueueJob, lost: Proof): Promise<void> {
  if (!hasEnded(stored)) {
    // With the lost proof, this cannot cancel a replacement that another worker has made meanwhile.
    const { id } = JSON.parse(stored.data) as RunData;
    await store.cancel(job.id, { ...cancelMessage(store.workflow, id, stored.addedAtMs), proof: lost });
    await store.jobQueue.result(job.id, { waitMaxMs: store.timeoutMs }).catch(() => {});
  }
  await reopen(store, stored, job.data);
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
