/**
 * Chooses the ready jobs for a claim, so that concurrent workers choose different ones. It has the purpose of SQL's
 * `SKIP LOCKED`. See docs/internals/queues.md#the-quorate-cluster.
 *
 * Before a worker makes a large claim, it reserves the part of the index that it has chosen, with one small write.
 * Other workers read around that part, and the claim deletes the reservation.
 *
 * A reservation is only advice, because each job is still claimed by compare-and-set. It expires soon, and a worker
 * that finds nothing else ignores it. So a worker that is paused or has crashed blocks no job.
 */
import type { Span } from '../../queue-model/job.ts';
import type { Operation } from '../client.ts';
import { type IndexEntry, type IndexPage, withoutPartialBundle } from './bundles.ts';
import type { Entry } from './directory.ts';
import type { JobTable } from './job-table.ts';
import { stagePrefix, urgencyIn } from './layout.ts';

const READY = stagePrefix('ready');
/**
 * The prefix of the reservations' keys. The prefix itself is also a key, which a worker compares and writes whenever it
 * stores a reservation. So only one of several concurrent reservations succeeds.
 */
const RESERVED = 'reserved/';
/**
 * A claim reserves its jobs only if it has chosen at least this many. For fewer jobs, a conflict with another worker
 * costs less than writing a reservation.
 */
const RESERVED_JOBS_MIN = 32;
/** The most reservations that are read. Any others are ignored. */
const RESERVATIONS_MAX = 64;
const RESERVATION_MS = 1000;
/** The most times that a worker chooses jobs for one claim. The last time, it claims them without a reservation. */
const ATTEMPTS_MAX = 8;

/** A range of the ready index, from `from` inclusive to `to` exclusive. Both keys omit the prefix of the stage. */
type Part = readonly [from: string, to: string];

/** The value of `reserved/<claim id>`. */
interface Reservation {
  readonly until: number;
  readonly spans: readonly Part[];
}

export interface Choice {
  /** The index entries of the jobs, in the order in which they should start. */
  readonly entries: readonly IndexEntry[];
  /** The cluster's revision when the index was read. */
  readonly revision: number;
  /**
   * Deletions to send with the write that claims the jobs. They remove this claim's reservation, or outdated
   * reservations.
   */
  readonly release: readonly Operation[];
}

const boundsOf = (part: readonly Entry[]): Part => [
  part[0]!.key.slice(READY.length),
  `${part.at(-1)!.key.slice(READY.length)}\0`,
];

/**
 * Merges sorted lists of index entries, and returns the first entries in the order in which their jobs should start.
 */
function mostUrgent(lists: readonly (readonly IndexEntry[])[], limit: number): readonly IndexEntry[] {
  const filled = lists.filter((list) => list.length > 0);
  if (filled.length === 1) return filled[0]!;
  return filled
    .flat()
    .sort((a, b) => (urgencyIn(a.key) < urgencyIn(b.key) ? -1 : 1))
    .slice(0, limit);
}

/** Reads the first jobs of a stage that have one of the wanted versions. */
export async function scanClaimable(
  table: JobTable,
  stage: 'ready' | 'suspect',
  wanted: readonly Span[],
  limit: number,
): Promise<IndexPage> {
  const pages = await Promise.all(wanted.map((span) => table.scan(stage, { limit, ...span })));
  return {
    revision: Math.max(...pages.map(({ revision }) => revision)),
    entries: mostUrgent(
      pages.map(({ entries }) => entries),
      limit,
    ),
    count: pages.reduce((sum, { count }) => sum + count, 0),
  };
}

/**
 * Chooses up to `limit` ready jobs for a claim, preferring those that no other worker has reserved. It reserves the
 * chosen jobs if there are at least `RESERVED_JOBS_MIN`. The result has no entries only if no job is ready. Returns
 * undefined if the queue is paused.
 *
 * @param wanted The parts of the index with the versions that the worker can run.
 * @param claimId If undefined, the first ready jobs are chosen. No reservation is made, and existing ones are ignored.
 */
export async function chooseReady(
  table: JobTable,
  wanted: readonly Span[],
  limit: number,
  claimId?: string,
): Promise<Choice | undefined> {
  const { directory } = table;
  const own = RESERVED + claimId;
  for (let attempt = 1; ; attempt++) {
    const [paused, head, reserved] = await Promise.all([
      directory.get('paused'),
      scanClaimable(table, 'ready', wanted, claimId === undefined ? limit : Math.min(limit, RESERVED_JOBS_MIN - 1)),
      claimId === undefined ? undefined : directory.scan(RESERVED, { limit: 1 + RESERVATIONS_MAX }),
    ]);
    if (paused !== undefined) return undefined;
    const { revision } = head;
    const { epoch, spans, outdated } = reservationsIn(reserved?.entries ?? [], own, table.now);
    const release = outdated.map((key) => directory.delete(key));
    const isWhole = head.entries.length === Math.min(limit, head.count);
    if (head.count === 0 || (isWhole && spans.length === 0)) return { entries: head.entries, revision, release };

    const parts = await readAround(table, wanted, spans, limit);
    const entries = parts.length === 0 ? head.entries : mostUrgent(parts, limit);
    if (entries.length < RESERVED_JOBS_MIN || attempt === ATTEMPTS_MAX) return { entries, revision, release };

    const reservation: Reservation = { until: table.now + RESERVATION_MS, spans: parts.map(boundsOf) };
    const writes = [
      directory.put(RESERVED, ''),
      directory.put(own, JSON.stringify(reservation)),
      ...outdated.filter((key) => key !== own).map((key) => directory.delete(key)),
    ];
    if (await directory.commit([directory.isAt(RESERVED, epoch)], [], writes))
      return { entries, revision, release: [directory.delete(own)] };
  }
}

/**
 * Parses the stored reservations. `own` is the key of this claim's reservation. The result has:
 * - `spans`: the index ranges that other claims have reserved, sorted.
 * - `epoch`: the revision of the key `RESERVED`.
 * - `outdated`: the keys to delete. These are the reservations that are no longer valid, and `own` if it exists.
 */
function reservationsIn(
  entries: readonly Entry[],
  own: string,
  now: number,
): { readonly epoch: number; readonly spans: readonly Part[]; readonly outdated: readonly string[] } {
  let epoch = 0;
  const spans: Part[] = [];
  const outdated: string[] = [];
  for (const { key, value, revision } of entries) {
    if (key === RESERVED) {
      epoch = revision;
      continue;
    }
    const reservation = JSON.parse(value) as Reservation;
    // A reservation that ends too far in the future comes from a worker whose clock is ahead. It counts as outdated, or
    // it would last too long.
    const isCurrent = reservation.until > now && reservation.until <= now + 2 * RESERVATION_MS;
    if (isCurrent && key !== own) spans.push(...reservation.spans);
    else outdated.push(key);
  }
  return { epoch, spans: spans.sort(([a], [b]) => (a < b ? -1 : 1)), outdated };
}

/**
 * Reads up to `limit` ready jobs that lie in the index ranges `wanted`, but outside the ranges `reserved`. Returns
 * their entries as one list for each gap between the reserved ranges, omitting empty lists.
 */
async function readAround(
  table: JobTable,
  wanted: readonly Span[],
  reserved: readonly Part[],
  limit: number,
): Promise<IndexEntry[][]> {
  const gaps: Span[] = [];
  for (const span of wanted) {
    let { from } = span;
    for (const [start, end] of reserved) {
      if (start >= span.to) break;
      if (from < start) gaps.push({ from, to: start });
      if (from < end) from = end;
    }
    if (from < span.to) gaps.push({ from, to: span.to });
  }
  const pages = await Promise.all(gaps.map((gap) => table.scan('ready', { limit, ...gap })));
  const lists = pages.map(({ entries }) => entries);
  const first = mostUrgent(lists, limit);
  const chosen = new Set(first.length < RESERVED_JOBS_MIN ? first : withoutPartialBundle(first));
  return lists.map((list) => list.filter((entry) => chosen.has(entry))).filter((part) => part.length > 0);
}
