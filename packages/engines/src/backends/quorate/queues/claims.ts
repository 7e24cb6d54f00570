/** Makes and ends claims. */
import type { ClaimedLists } from '../../../ports/journal-store.ts';
import type { ClaimedQueueJob, QueueClaimRequest, QueueSettlement } from '../../../ports/queue-store.ts';
import { type Job, versionSpans } from '../../queue-model/job.ts';
import { fitting } from '../../queue-model/reading.ts';
import { claimed, recordOf, renewed, restartOf, settled, withDedupeKey } from '../../queue-model/transitions.ts';
import { CLAIMED_LISTS, lastPositionOf, listsOf } from '../../support/queues/claimed-lists.ts';
import { resultLineOf } from '../../support/queues/ending-lines.ts';
import { CLAIM_MAX } from '../../support/queues/queue-limits.ts';
import type { Operation } from '../client.ts';
import { type CopiedJob, copiedIn } from './copies.ts';
import { CONFLICTS_MAX, contended, type JobTable, type UpdateOptions } from './job-table.ts';
import { recordKey, restarting } from './journals.ts';
import { dedupeKey, idIn, stagePrefix } from './layout.ts';
import { type Choice, chooseReady, scanClaimable } from './reservations.ts';
import type { StoredJob } from './stored-job.ts';

/** The page size with which `reclaim` scans the running jobs. */
const RUNNING_PAGE = 5000;

/** A job that has been claimed, with its payload if its index entry had a copy. */
export interface Claim {
  readonly job: Job;
  readonly data?: string | undefined;
  readonly waitedMs?: number | undefined;
  /** The last records of the job's journal and inbox, if they are known without a read. */
  readonly last?: Readonly<Record<(typeof CLAIMED_LISTS)[number], string | undefined>>;
}

/** Ends claims, and returns the jobs whose settlement was applied. */
export async function settle(
  table: JobTable,
  settlements: readonly QueueSettlement[],
  isLast: boolean,
): Promise<Job[]> {
  const byId = new Map(settlements.map((settlement) => [settlement.id, settlement]));
  const values = ({ id }: Job, before: Job): Operation[] => {
    const settlement = byId.get(id)!;
    const restart = restartOf(settlement);
    if (restart !== undefined) return restarting(table, id, restart);
    const record = recordOf(before, settlement);
    if (record !== undefined) return [table.directory.put(recordKey(id, 'journal', before.journal ?? 0), record)];
    const [result, line] = [settlement.kind === 'complete' ? settlement.result : undefined, resultLineOf(settlement)];
    const writes = result === undefined ? [] : [table.directory.put(`result/${id}`, result)];
    return line === undefined ? writes : [...writes, table.directory.put(`ended/${id}`, line)];
  };
  const onWritten = (stored: StoredJob): void => {
    const settlement = byId.get(stored.job.id)!;
    if (settlement.kind === 'release' && settlement.record !== undefined)
      table.running.values.appended({
        ...settlement,
        position: settlement.follows!.journal,
        record: settlement.record,
      });
    if (restartOf(settlement) === undefined) table.running.values.settled(stored, settlement.claimId);
  };
  const done = await table.update(
    [...byId.keys()],
    (job, at) => settled(job, byId.get(job.id)!, at),
    // `isLast` means that this exchange claims no jobs. Other workers must then be woken for the jobs that it releases
    // or unblocks.
    { wakes: isLast, also: values, onWritten, keepsOrder: settlements.every(({ kind }) => kind === 'complete') },
    (id) => table.running.take(byId.get(id)!),
  );
  await Promise.all(
    done.flatMap(({ id }) => {
      const settlement = byId.get(id)!;
      const key = settlement.kind === 'release' ? settlement.dedupeKey : undefined;
      return key === undefined ? [] : restoreDedupeKey(table, id, key);
    }),
  );
  return done;
}

/**
 * Restores the dedupe key of a released job. If the conditional write fails, the job has started again or another job
 * has the key, so the write is not retried.
 */
async function restoreDedupeKey(table: JobTable, id: string, key: string): Promise<void> {
  const onlyIf = [table.directory.isAt(dedupeKey(key), 0)];
  await table.tryUpdate(await table.load([id]), (job) => withDedupeKey(job, key), { wakes: false, onlyIf });
}

export async function claimJobs(table: JobTable, claim: QueueClaimRequest): Promise<Claim[]> {
  const held = claim.isRepeat ? await reclaim(table, claim) : [];
  return held.length > 0 ? held : claimNext(table, claim);
}

/** Finds the jobs that an earlier attempt of this request has claimed, renews their claims, and returns the jobs. */
export async function reclaim(table: JobTable, { claimId, ttlMs }: QueueClaimRequest): Promise<Claim[]> {
  const prefix = stagePrefix('running');
  const ids: string[] = [];
  for (let from: string | undefined = ''; from !== undefined;) {
    const { entries } = await table.scan('running', { limit: RUNNING_PAGE, from });
    for (const { key, value } of entries) if (value === claimId) ids.push(idIn(key));
    from = entries.length === RUNNING_PAGE ? `${entries.at(-1)!.key.slice(prefix.length)}\0` : undefined;
  }
  const held = await table.update(ids, (job, at) => renewed(job, { id: job.id, claimId }, ttlMs, at), { wakes: false });
  return held.map((job) => ({ job }));
}

/**
 * Returns `room`, the number of jobs that may be claimed without exceeding `runningMax`. With a `runningMax`, it also
 * returns `epoch`, the revision that the key `claims` had before the running jobs were counted.
 *
 * The caller must claim only if that revision is unchanged. Every claim with a `runningMax` writes the key, so an
 * unchanged revision proves that the count is not too low.
 */
async function roomFor(
  table: JobTable,
  { runningMax }: QueueClaimRequest,
): Promise<Pick<UpdateOptions, 'epoch'> & { readonly room: number }> {
  if (runningMax === undefined) return { room: CLAIM_MAX };
  const epoch = { key: 'claims', revision: (await table.directory.get('claims'))?.revision ?? 0 };
  return { room: runningMax - (await table.scan('running', { limit: 0 })).count, epoch };
}

/** Chooses jobs and claims them. If other workers have taken all the chosen jobs, it chooses again. */
async function claimNext(table: JobTable, claim: QueueClaimRequest): Promise<Claim[]> {
  for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
    const { room, epoch } = await roomFor(table, claim);
    const limit = Math.min(claim.limit, CLAIM_MAX, room);
    if (limit <= 0) return [];
    const spans = versionSpans(claim.versions);
    const [suspects, ready] = await Promise.all([
      claim.acceptsSuspect ? scanClaimable(table, 'suspect', spans, 1) : undefined,
      // With `runningMax`, `epoch` is set, and only one of several concurrent claims can succeed. That claim should get
      // the first ready jobs, so omit the claim id, which makes `chooseReady` ignore reservations.
      chooseReady(table, spans, limit, epoch === undefined ? claim.claimId : undefined),
    ]);
    if (ready === undefined) return [];
    const suspect = suspects?.entries.map(({ key }) => idIn(key))[0];
    const ids = [
      ...new Set([...(suspect === undefined ? [] : [suspect]), ...ready.entries.map(({ key }) => idIn(key))]),
    ];
    if (ids.length === 0) return [];
    const copies = new Map<string, CopiedJob>();
    // An index entry can hold a copy of its job, which saves reading the job. Copies are ignored if `epoch` is set: an
    // outdated copy needs a second write, which would fail because the first write has advanced the epoch.
    for (const copy of epoch === undefined ? ready.entries.map(copiedIn) : []) if (copy) copies.set(copy.job.id, copy);
    const chosen = { ...ready, ids: ids.slice(0, limit), suspect, copies, epoch };
    const claims = await claimChosen(table, claim, chosen);
    if (claims.length > 0) return claims;
  }
  throw contended();
}

interface Chosen extends Pick<Choice, 'revision' | 'release'>, Pick<UpdateOptions, 'epoch'> {
  /** The ids of the jobs, in the order in which they should start. */
  readonly ids: readonly string[];
  /**
   * The id of the job that was chosen from the stage `suspect`, if any. All other jobs must be in the stage `ready`.
   */
  readonly suspect: string | undefined;
  readonly copies: ReadonlyMap<string, CopiedJob>;
}

/** Claims the chosen jobs that are still claimable. */
async function claimChosen(table: JobTable, claim: QueueClaimRequest, chosen: Chosen): Promise<Claim[]> {
  const { ids, suspect, copies, revision, epoch, release } = chosen;
  const loaded = await table.load(ids, (id) => copies.get(id), revision);
  const found = loaded.filter(({ job }) => job.stage === 'ready' || job.id === suspect);
  const jobs = found.slice(0, fitting(found.map(({ job }) => job)).length);
  const options = { wakes: false, epoch, last: release };
  const { won, lost } = await table.tryUpdate(jobs, (job, at) => claimed(job, claim, at), options);
  for (const stored of won) table.running.add(stored);
  const waits = new Map(jobs.map(({ job }) => [job.id, table.now - job.due]));
  const claims = won.map(({ job }): Claim => ({ job, data: copies.get(job.id)?.data, waitedMs: waits.get(job.id) }));
  // If a job was loaded from the copy in its index entry, its write may have failed only because that copy is outdated.
  // Every later claim would fail in the same way, so read these jobs from their records and try again.
  const again = lost.filter((id) => copies.has(id));
  if (again.length === 0) return claims;
  claims.push(...(await claimChosen(table, claim, { ...chosen, ids: again, copies: new Map(), release: [] })));
  const byId = new Map(claims.map((each) => [each.job.id, each]));
  return ids.flatMap((id) => byId.get(id) ?? []);
}

/**
 * Reads the last record of a claimed job's journal and inbox. The job has the lengths of both lists, and stored records
 * never change, so the reads need no common snapshot.
 */
async function readLists({ directory }: JobTable, { job, last }: Claim): Promise<ClaimedLists> {
  const [journal, inbox] = await Promise.all(
    CLAIMED_LISTS.map((list) => {
      const position = lastPositionOf(job, list);
      if (position === undefined) return undefined;
      return last?.[list] ?? directory.get(recordKey(job.id, list, position)).then((entry) => entry?.value);
    }),
  );
  return listsOf(job, (list) => ({ journal, inbox })[list]);
}

/**
 * Returns the claimed jobs with their payloads, reading each payload that `claims` lacks. If `request.keyQueue` is set,
 * each job also gets `lists`, the last records of its journal and inbox.
 */
export async function withPayloads(
  table: JobTable,
  claims: readonly Claim[],
  request: QueueClaimRequest | undefined,
): Promise<ClaimedQueueJob[]> {
  const [payloads, lists] = await Promise.all([
    Promise.all(
      claims.map(({ job, data }) => data ?? table.directory.get(`data/${job.id}`).then((entry) => entry?.value)),
    ),
    request?.keyQueue === undefined ? undefined : Promise.all(claims.map((claim) => readLists(table, claim))),
  ]);
  return claims.flatMap(({ job: { id, options, key, attempt, crashes }, waitedMs }, index) => {
    const data = payloads[index];
    // The payload is missing only if this process has stalled for so long that the job has run elsewhere and been
    // deleted.
    if (data === undefined) return [];
    const job = { id, data, options, key, attempt, crashes, waitedMs, ...(lists && { lists: lists[index] }) };
    table.running.values.claimed(job, request!.claimId);
    return job;
  });
}
