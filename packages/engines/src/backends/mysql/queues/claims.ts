/** Makes, renews and ends claims. */
import {
  type ClaimedQueueJob,
  PRIORITY_MAX,
  type QueueClaim,
  type QueueClaimRequest,
  type QueueExchange,
  type QueueExtension,
  type QueueSettlement,
} from '../../../ports/queue-store.ts';
import { endingOf } from '../../support/queues/job-index.ts';
import { CLAIM_MAX, CLAIM_MAX_BYTES } from '../../support/queues/queue-limits.ts';
import { rankOf } from '../../support/queues/queue-stages.ts';
import type { Row } from '../client.ts';
import { isDuplicateKey } from '../errors.ts';
import { ALL, bytes, microseconds, NOW, SELECT_BY_KEYS } from '../expressions.ts';
import { bytesIn, inStatements } from '../statement-size.ts';
import { listColumns, listsIn } from './claimed-lists.ts';
import { lockTwins } from './duplicates.ts';
import { byId, bySeq, GIVEN_MAX_BYTES, type Given, type JobTable, type Selection } from './job-table.ts';
import { dropRecords, follows } from './journals.ts';
import { type Preview, STAMP, WAITED, waitedIn } from './previews.ts';
import { CLAIMED, claimedOf } from './reading.ts';
import { claimed, IS_QUEUED, renewed, reported, restarted, SETTLED } from './transitions.ts';

const FENCED = `stage = 'running' and last_claim = claim`;
const CLAIM_COLUMNS = ['claim', 'new_progress', 'new_options'];
const SETTLEMENT_COLUMNS = [
  ...CLAIM_COLUMNS,
  'kind',
  'ending',
  'delay',
  'keeps_slot',
  'new_version',
  'inbox_seen',
  'has_record',
  'journal_length',
  'inbox_length',
  'new_error',
  'request',
  'new_result',
];

/**
 * How many candidates a claim reads on each try, as a multiple of its limit. It reads more than it needs, because other
 * workers may claim some of them first.
 */
const WINDOWS: readonly number[] = [2, 4, 8];
const WINDOW_MIN = 16;

const rowOf = ({ id, claimId, progress, options }: QueueClaim): Given['rows'][number] => [
  id,
  claimId,
  progress,
  options,
];

const resultOf = (settlement: QueueSettlement): string | undefined =>
  'result' in settlement ? settlement.result : undefined;

function keepsSlot(settlement: QueueSettlement): boolean {
  if (settlement.kind === 'fail') return settlement.keepsSlot === true;
  return settlement.kind === 'release' && !(settlement.yieldsSlot === true && settlement.delayMs > 0);
}

/**
 * Selects `columns` from each job that `claims` names, if the job meets `where`. In `where`, `claim` is the claim id
 * that the caller passed, and `last_claim` is the one stored in the job.
 */
function selectClaims(
  table: JobTable,
  columns: string,
  claims: readonly QueueClaim[],
  where: string,
  values?: readonly unknown[],
): Promise<readonly Row[]> {
  const rows = claims.map(({ id, claimId }) => [id, claimId]);
  return select(table, columns, { by: 'id', columns: ['claim'], rows }, where, values);
}

/**
 * Ends claims. Returns the ids of the jobs whose settlement was rejected.
 *
 * @param request A random id for this call. It is stored in `settled_by`, to find out which jobs the call has changed.
 */
export async function settle(
  table: JobTable,
  settlements: readonly QueueSettlement[],
  request: string,
): Promise<string[]> {
  const fullRowOf = (each: QueueSettlement, result?: string): Given['rows'][number] => [
    ...rowOf(each),
    each.kind === 'complete' && each.isAbandoned ? 'abandon' : each.kind,
    endingOf(each) ?? '',
    'delayMs' in each ? microseconds(each.delayMs) : 0,
    Number(keepsSlot(each)),
    each.kind === 'release' ? (each.version ?? 0) : 0,
    each.kind === 'release' ? each.inboxSeen : undefined,
    Number(each.kind === 'release' && each.record !== undefined),
    each.follows?.journal ?? 0,
    each.follows?.inbox,
    // The error is sent as JSON text, because UTF-8 cannot encode the lone surrogates that a message can contain.
    'error' in each ? JSON.stringify(each.error) : undefined,
    request,
    result,
  ];
  const selection = (rows: Given['rows']): Selection => ({
    given: { by: 'id', columns: SETTLEMENT_COLUMNS, rows },
    where: settlements.some((each) => each.follows !== undefined) ? `${FENCED} and ${follows(table)}` : FENCED,
  });
  const reports = reported(settlements, ['progress', 'options', 'error']);
  const small: Given['rows'][number][] = [];
  let count = 0;
  for (const each of settlements) {
    const result = resultOf(each);
    const restart = each.kind === 'release' ? each.restart : undefined;
    if (restart !== undefined) {
      const set = { ...restarted(restart), ...reports };
      if ((await table.update(selection([fullRowOf(each)]), set, { data: restart.data })) === 0) continue;
      count++;
      // A failure is ignored. Leftover records are never read, and are deleted by the next restart or with the job.
      await dropRecords(table, [
        { id: each.id, list: 'journal', before: restart.journalFrom },
        { id: each.id, list: 'inbox', before: restart.inboxFrom },
      ]).catch(() => {});
    } else if (result === undefined || Buffer.byteLength(result) <= GIVEN_MAX_BYTES)
      small.push(fullRowOf(each, result));
    else count += await table.update(selection([fullRowOf(each)]), { ...SETTLED, ...reports }, { result });
  }
  for (const rows of inStatements(small, bytesIn))
    count += await table.update(selection(rows), { ...SETTLED, ...reports, ...reported(settlements, ['result']) });
  const deduplicated = settlements.flatMap((each) =>
    each.kind === 'release' && each.dedupeKey !== undefined ? { id: each.id, dedupeKey: each.dedupeKey } : [],
  );
  await restoreDedupeKeys(table, deduplicated);
  if (count === settlements.length) return [];
  const applied = count === 0 ? [] : await selectClaims(table, 'id', settlements, 'settled_by = ?', [bytes(request)]);
  const ids = new Set(applied.map(({ id }) => String(id)));
  return settlements.map(({ id }) => id).filter((id) => !ids.has(id));
}

/**
 * Restores the dedupe keys that released jobs lost when they were claimed. A job stays without its key if another job
 * has that key, or if an open transaction is adding a job with it. Such conflicts are rare, so one statement tries all
 * jobs. After a conflict, each half of `jobs` is tried separately.
 */
async function restoreDedupeKeys(table: JobTable, jobs: readonly { id: string; dedupeKey: string }[]): Promise<void> {
  if (jobs.length === 0) return;
  const [ids, keys] = [jobs.map(({ id }) => id), jobs.map(({ dedupeKey }) => dedupeKey)];
  try {
    const selection = { given: byId(ids), where: `${IS_QUEUED} and attempt = 0`, skipsLocked: true };
    if ((await lockTwins(table, keys)) === 0) return void (await table.update(selection, { dedupe_open: '1' }));
  } catch (error) {
    if (!isDuplicateKey(error)) throw error;
  }
  if (jobs.length === 1) return;
  await restoreDedupeKeys(table, jobs.slice(0, jobs.length >> 1));
  await restoreDedupeKeys(table, jobs.slice(jobs.length >> 1));
}

/** Renews claims. It skips locked rows, so that one handler's open transaction cannot block the other renewals. */
export async function extend(table: JobTable, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
  for (const rows of inStatements(claims.map(rowOf), bytesIn))
    await table.update(
      { given: { by: 'id', columns: CLAIM_COLUMNS, rows }, where: FENCED, skipsLocked: true },
      { ...renewed(microseconds(ttlMs)), ...reported(claims, ['progress', 'options']) },
    );
  const held = await selectClaims(table, 'id, cancelling + 0 as is_cancelling', claims, FENCED);
  const ids = new Set(held.map(({ id }) => String(id)));
  return {
    lost: claims.map(({ id }) => id).filter((id) => !ids.has(id)),
    cancelled: held.filter((row) => Number(row['is_cancelling']) === 1).map(({ id }) => String(id)),
  };
}

/** Handles a repeated claim request: renews and returns the jobs that are already running under its `claimId`. */
export async function reclaim(table: JobTable, { claimId, ttlMs }: QueueClaimRequest): Promise<ClaimedQueueJob[]> {
  const { rows } = await table.query(
    `select ${CLAIMED} from ${table.inStage('running')} and last_claim = ? order by priority desc, seq ${ALL}`,
    [table.queue, bytes(claimId)],
  );
  const jobs = rows.map(claimedOf);
  if (jobs.length === 0) return [];
  const claims = jobs.map(({ id }) => ({ id, claimId }));
  const lost = new Set((await extend(table, claims, ttlMs)).lost);
  return jobs.filter(({ id }) => !lost.has(id));
}

/**
 * Claims the next jobs for the request `claim`, and reports when `maintain` is due. Without `claim`, it only reports
 * that time.
 *
 * @param preview The only claimable job, if a poll has just read it. It is tried first.
 */
export async function claimNext(
  table: JobTable,
  claim?: QueueClaimRequest,
  preview?: Preview,
): Promise<Omit<QueueExchange, 'rejected'>> {
  for (const source of preview === undefined ? WINDOWS : [preview, ...WINDOWS]) {
    const { room, epoch } = await roomFor(table, claim?.runningMax);
    const limit = Math.min(claim?.limit ?? 0, room);
    const { given, where, dueInMs, job, waits } =
      typeof source === 'number'
        ? await survey(table, limit === 0 ? 0 : source * Math.max(limit, WINDOW_MIN), claim)
        : candidatesIn(source);
    if (claim === undefined || limit === 0 || given.rows.length === 0) return { jobs: [], dueInMs };
    const change = [
      { given, where, skipsLocked: true, limit },
      claimed(microseconds(claim.ttlMs)),
      { last_claim: claim.claimId },
    ] as const;
    const count = await (epoch === undefined ? table.update(...change) : table.updateInEpoch(epoch, ...change));
    if (count === 0) continue;
    const jobs = job === undefined ? await readClaimed(table, { given, waits }, claim, count) : [job];
    return { jobs, dueInMs: Math.min(dueInMs ?? claim.ttlMs, claim.ttlMs) };
  }
  // On each try, other workers had locked or claimed all candidates. `dueInMs: 0` makes this worker retry soon.
  return { jobs: [], dueInMs: 0 };
}

/** Reads those of the `given` jobs that are now running under `claimId`, in the order of `given`. */
async function readClaimed(
  table: JobTable,
  { given, waits }: Pick<Candidates, 'given' | 'waits'>,
  { claimId, keyQueue }: QueueClaimRequest,
  count: number,
): Promise<ClaimedQueueJob[]> {
  const lists = keyQueue === undefined ? '' : `, ${listColumns(table.tables, `x'${bytes(keyQueue).toString('hex')}'`)}`;
  const isHeld = `stage = 'running' and last_claim = ?`;
  const rows = await select(table, `seq, ${CLAIMED}${lists}`, given, isHeld, [bytes(claimId)], count);
  const jobOf = (row: Row): ClaimedQueueJob =>
    Object.assign(claimedOf(row), { waitedMs: waits?.get(Number(row['seq'])) }, lists !== '' && listsIn(row));
  const jobs = new Map<unknown, ClaimedQueueJob>(rows.map((row) => [Number(row['seq']), jobOf(row)]));
  return given.rows.flatMap(([seq]) => jobs.get(seq) ?? []);
}

/**
 * Returns how many more jobs may run under `runningMax`, and the queue's epoch. Each claim with a `runningMax` advances
 * the epoch. The epoch is read before the running jobs are counted, so `room` is valid while the epoch is unchanged.
 */
async function roomFor(table: JobTable, runningMax: number | undefined): Promise<{ room: number; epoch?: number }> {
  if (runningMax === undefined) return { room: CLAIM_MAX };
  const epoch = await table.currentEpoch();
  const { rows } = await table.query(`select count(*) as running from ${table.inStage('running')} limit 1`, [
    table.queue,
  ]);
  return { room: Math.max(0, Math.min(CLAIM_MAX, runningMax - Number(rows[0]?.['running']))), epoch };
}

/**
 * The jobs that a claim tries to take, in order, with any suspect first. `where` checks that each is still claimable.
 */
interface Candidates extends Pick<Selection, 'given' | 'where'> {
  readonly dueInMs: number | undefined;
  /** The `waitedMs` of each candidate, by its `seq`. */
  readonly waits?: ReadonlyMap<number, number | undefined> | undefined;
  /** The job to return if the claim succeeds. It is set if a poll has already read the only candidate (`Preview`). */
  readonly job?: ClaimedQueueJob;
}

const candidatesIn = ({ seq, stamp, job, dueInMs }: Preview): Candidates => ({
  given: { by: 'seq', columns: ['stamp'], rows: [[seq, stamp]] },
  where: `stage = 'ready' and ${STAMP} = stamp`,
  dueInMs,
  job,
});

async function survey(table: JobTable, window: number, claim: QueueClaimRequest | undefined): Promise<Candidates> {
  const { queue, queueJob } = table.tables;
  const claimable = (stage: 'suspect' | 'ready', rank: bigint, limit: number): string =>
    `(select '${stage}' as kind, seq, size + ifnull(length(options), 0) as amount, place - ${rank} as urgency, due_at,
${WAITED} as waited
from ${table.inStage(stage)} and place between ${rank - BigInt(PRIORITY_MAX)} and ${rank + BigInt(PRIORITY_MAX)}
and not exists (select 1 from ${queue} where name = ? and paused) order by place, due_at, seq limit ${limit})`;
  const earliest = (stage: 'delayed' | 'running'): string =>
    `(select 'due', seq, due_at - ${NOW}, 0, 0, 0 from ${table.inStage(stage)} order by due_at limit 1)`;
  const candidates = [0, ...(claim?.versions ?? [])]
    .map(rankOf)
    .flatMap((rank) => [
      claimable('suspect', rank, claim?.acceptsSuspect === true ? 1 : 0),
      claimable('ready', rank, window),
    ]);
  const parts = [
    ...candidates,
    earliest('delayed'),
    earliest('running'),
    `(select 'due', seq, 0, 0, 0, 0 from ${queueJob} force index (by_hint) where queue = ? and hint is not null limit 1)`,
  ];
  const { rows } = await table.query(
    `select kind, seq, amount, waited from (${parts.join(' union all ')}) found order by kind desc, urgency, due_at, seq ${ALL}`,
    Array(parts.length + candidates.length).fill(table.queue),
  );
  const seqs: number[] = [];
  const dueTimes: number[] = [];
  let sizeBytes = 0;
  for (const { kind, seq, amount } of rows) {
    if (String(kind) === 'due') dueTimes.push(Math.max(0, Math.ceil(Number(amount) / 1000)));
    else {
      sizeBytes += Number(amount);
      if (seqs.length === 0 || sizeBytes <= CLAIM_MAX_BYTES) seqs.push(Number(seq));
    }
  }
  const suspect = String(rows[0]?.['kind']) === 'suspect' ? seqs[0] : 0;
  return {
    given: bySeq(seqs),
    waits: new Map(rows.flatMap((row) => (String(row['kind']) === 'due' ? [] : [[Number(row['seq']), waitedIn(row)]]))),
    where: `(stage = 'ready' or (stage = 'suspect' and seq = ${suspect}))`,
    dueInMs: dueTimes.length === 0 ? undefined : Math.min(...dueTimes),
  };
}

async function select(
  table: JobTable,
  columns: string,
  given: Given,
  where: string,
  values: readonly unknown[] = [],
  limit: number = given.rows.length,
): Promise<readonly Row[]> {
  if (given.rows.length === 0) return [];
  const sql = `${SELECT_BY_KEYS} ${columns} from ${table.joined(given)} and ${where} limit ${limit}`;
  return (await table.query(sql, [...table.parameters(given), ...values])).rows;
}
