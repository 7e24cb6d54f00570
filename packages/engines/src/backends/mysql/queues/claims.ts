/** Makes, renews and ends claims. */
import type {
  ClaimedQueueJob,
  QueueClaim,
  QueueClaimRequest,
  QueueExchange,
  QueueExtension,
  QueueSettlement,
} from '../../../ports/queue-store.ts';
import { CLAIM_MAX, CLAIM_MAX_BYTES } from '../../support/queue-limits.ts';
import type { Row } from '../client.ts';
import { ALL, bytes, microseconds, NOW, SELECT_BY_KEYS } from '../expressions.ts';
import { bySeq, type Given, type JobTable } from './job-table.ts';
import { CLAIMED, claimedOf } from './reading.ts';
import { claimed, renewed, SETTLED } from './transitions.ts';

const FENCED = `stage = 'running' and claim_id = claim`;
const CLAIM_COLUMNS = ['claim', 'new_progress'];
const SETTLEMENT_COLUMNS = [...CLAIM_COLUMNS, 'kind', 'delay', 'new_result', 'new_error', 'request'];

/** The candidates that a claim reads in each of its tries, as a multiple of its limit. Other workers take some. */
const WINDOWS: readonly number[] = [2, 4, 8];
const WINDOW_MIN = 16;

const givenClaims = (claims: readonly QueueClaim[]): Given => ({
  by: 'id',
  columns: CLAIM_COLUMNS,
  rows: claims.map(({ id, claimId, progress }) => [id, claimId, progress]),
});

/**
 * Returns the ids of the rejected settlements.
 *
 * @param request A random id, by which the jobs that this call has changed are recognised.
 */
export async function settle(
  table: JobTable,
  settlements: readonly QueueSettlement[],
  request: string,
): Promise<string[]> {
  const rows = settlements.map((each) => [
    ...[each.id, each.claimId, each.progress, each.kind],
    'delayMs' in each ? microseconds(each.delayMs) : 0,
    'result' in each ? each.result : undefined,
    // As JSON text, because UTF-8 cannot encode the lone surrogates that a message can contain.
    'error' in each ? JSON.stringify(each.error) : undefined,
    request,
  ]);
  const given: Given = { by: 'id', columns: SETTLEMENT_COLUMNS, rows };
  const count = await table.update({ given, where: FENCED }, SETTLED);
  if (count === settlements.length) return [];
  const applied = count === 0 ? [] : await select(table, 'id', given, 'settled_by = request');
  const ids = new Set(applied.map(({ id }) => String(id)));
  return settlements.map(({ id }) => id).filter((id) => !ids.has(id));
}

/** Skips locked rows, so that one handler's open transaction cannot block the renewal of the other jobs. */
export async function extend(table: JobTable, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
  const given = givenClaims(claims);
  await table.update({ given, where: FENCED, skipsLocked: true }, renewed(microseconds(ttlMs)));
  const held = await select(table, 'id, cancelling + 0 as is_cancelling', given, FENCED);
  const ids = new Set(held.map(({ id }) => String(id)));
  return {
    lost: claims.map(({ id }) => id).filter((id) => !ids.has(id)),
    cancelled: held.filter((row) => Number(row['is_cancelling']) === 1).map(({ id }) => String(id)),
  };
}

/** Renews and returns the jobs that a claim already holds. */
export async function reclaim(table: JobTable, { claimId, ttlMs }: QueueClaimRequest): Promise<ClaimedQueueJob[]> {
  const { rows } = await table.query(
    `select ${CLAIMED} from ${table.inStage('running')} and claim_id = ? order by priority desc, seq ${ALL}`,
    [table.queue, bytes(claimId)],
  );
  const jobs = rows.map(claimedOf);
  if (jobs.length === 0) return [];
  const claims = jobs.map(({ id }) => ({ id, claimId }));
  const lost = new Set((await extend(table, claims, ttlMs)).lost);
  return jobs.filter(({ id }) => !lost.has(id));
}

/** Claims the next jobs, if a claim is given, and reports when `maintain` is due. */
export async function claimNext(table: JobTable, claim?: QueueClaimRequest): Promise<Omit<QueueExchange, 'rejected'>> {
  const limit = Math.min(claim?.limit ?? 0, CLAIM_MAX);
  for (const factor of WINDOWS) {
    const window = claim === undefined ? 0 : factor * Math.max(limit, WINDOW_MIN);
    const { suspect, seqs, dueInMs } = await survey(table, window, claim?.acceptsSuspect === true);
    if (claim === undefined || seqs.length === 0) return { jobs: [], dueInMs };
    const given = bySeq(seqs);
    const where = `(stage = 'ready' or (stage = 'suspect' and seq = ${suspect ?? 0}))`;
    const claimId = bytes(claim.claimId);
    const count = await table.update({ given, where, skipsLocked: true, limit }, claimed(microseconds(claim.ttlMs)), [
      claimId,
    ]);
    if (count === 0) continue;
    const rows = await select(table, `seq, ${CLAIMED}`, given, `stage = 'running' and claim_id = ?`, [claimId], count);
    const jobs = new Map(rows.map((row) => [Number(row['seq']), claimedOf(row)]));
    return { jobs: seqs.flatMap((seq) => jobs.get(seq) ?? []), dueInMs: Math.min(dueInMs ?? claim.ttlMs, claim.ttlMs) };
  }
  // All candidates were locked. This makes the worker come back soon.
  return { jobs: [], dueInMs: 0 };
}

interface Survey {
  readonly suspect: number | undefined;
  /** The claimable jobs in order, starting with the suspect. */
  readonly seqs: readonly number[];
  readonly dueInMs: number | undefined;
}

async function survey(table: JobTable, window: number, acceptsSuspect: boolean): Promise<Survey> {
  const { queue, queueJob } = table.tables;
  const claimable = (stage: 'suspect' | 'ready', limit: number): string =>
    `(select '${stage}' as kind, seq, size as amount, place, due_at from ${table.inStage(stage)}
and not exists (select 1 from ${queue} where name = ? and paused) order by place, due_at, seq limit ${limit})`;
  const earliest = (stage: 'delayed' | 'running'): string =>
    `(select 'due', seq, due_at - ${NOW}, 0, 0 from ${table.inStage(stage)} order by due_at limit 1)`;
  const parts = [
    claimable('suspect', acceptsSuspect ? 1 : 0),
    claimable('ready', window),
    earliest('delayed'),
    earliest('running'),
    `(select 'due', seq, 0, 0, 0 from ${queueJob} force index (by_hint) where queue = ? and hint is not null limit 1)`,
  ];
  const { rows } = await table.query(
    `select kind, seq, amount from (${parts.join(' union all ')}) found order by kind desc, place, due_at, seq ${ALL}`,
    Array(parts.length + 2).fill(table.queue),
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
  return {
    suspect: String(rows[0]?.['kind']) === 'suspect' ? seqs[0] : undefined,
    seqs,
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
