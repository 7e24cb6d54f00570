/**
 * Chooses the ready jobs for a claim, so that concurrent workers choose different ones. It has the purpose of SQL's
 * `SKIP LOCKED`. See docs/decisions/0044.
 *
 * Before a worker makes a large claim, it reserves the part of the index that it has chosen, with one small write.
 * Other workers read around that part, and the claim deletes the reservation.
 *
 * A reservation is only advice, because each job is still claimed by compare-and-set. It expires soon, and a worker
 * that finds nothing else ignores it. So a worker that is paused or has crashed blocks no job.
 */
import type { Operation } from '../client.ts';
import type { Entry } from './directory.ts';
import type { JobTable } from './job-table.ts';
import { stagePrefix } from './layout.ts';

const READY = stagePrefix('ready');
/** The prefix of the reservations. It is also a key that each of them writes, so that only one succeeds at a time. */
const RESERVED = 'reserved/';
/** For a smaller claim, a conflict costs less than a reservation. */
const RESERVED_JOBS_MIN = 32;
/** The most reservations that are read. Any others are ignored. */
const RESERVATIONS_MAX = 64;
const RESERVATION_MS = 1000;
/** After losing this often, a worker claims without a reservation. */
const ATTEMPTS_MAX = 8;

/** The first index key of a part and the first one after it, without the prefix of the stage. */
type Span = readonly [from: string, to: string];

/** The value of `reserved/<claim id>`. */
interface Reservation {
  readonly until: number;
  readonly spans: readonly Span[];
}

export interface Choice {
  /** The index entries of the jobs, in the order in which they should start. */
  readonly entries: readonly Entry[];
  /** The revision of a read that has been made for it. */
  readonly revision: number;
  /** Deletes the reservation, if there is one. */
  readonly release: readonly Operation[];
}

const spanOf = (part: readonly Entry[]): Span => [
  part[0]!.key.slice(READY.length),
  `${part.at(-1)!.key.slice(READY.length)}\0`,
];

/**
 * Returns up to `limit` jobs, and none only if no job is ready. Returns undefined if the queue is paused.
 *
 * @param claimId Without it, the first jobs are chosen, and no reservation is made or observed.
 */
export async function chooseReady(table: JobTable, limit: number, claimId?: string): Promise<Choice | undefined> {
  const { directory } = table;
  const own = RESERVED + claimId;
  for (let attempt = 1; ; attempt++) {
    const [paused, head, reserved] = await Promise.all([
      directory.get('paused'),
      directory.scan(READY, { limit: claimId === undefined ? limit : Math.min(limit, RESERVED_JOBS_MIN - 1) }),
      claimId === undefined ? undefined : directory.scan(RESERVED, { limit: 1 + RESERVATIONS_MAX }),
    ]);
    if (paused !== undefined) return undefined;
    const { revision } = head;
    const { epoch, spans, outdated } = reservationsIn(reserved?.entries ?? [], own, table.now);
    const release = outdated.map((key) => directory.delete(key));
    const isWhole = head.entries.length === Math.min(limit, head.count);
    if (head.count === 0 || (isWhole && spans.length === 0)) return { entries: head.entries, revision, release };

    const parts = await readAround(table, spans, limit);
    const entries = parts.length === 0 ? head.entries : parts.flat();
    if (entries.length < RESERVED_JOBS_MIN || attempt === ATTEMPTS_MAX) return { entries, revision, release };

    const reservation: Reservation = { until: table.now + RESERVATION_MS, spans: parts.map(spanOf) };
    const writes = [
      directory.put(RESERVED, ''),
      directory.put(own, JSON.stringify(reservation)),
      ...outdated.filter((key) => key !== own).map((key) => directory.delete(key)),
    ];
    if (await directory.commit([directory.isAt(RESERVED, epoch)], [], writes))
      return { entries, revision, release: [directory.delete(own)] };
  }
}

/** Returns the spans that other claims have reserved, in order, and the keys of the reservations that do not count. */
function reservationsIn(
  entries: readonly Entry[],
  own: string,
  now: number,
): { readonly epoch: number; readonly spans: readonly Span[]; readonly outdated: readonly string[] } {
  let epoch = 0;
  const [spans, outdated]: [Span[], string[]] = [[], []];
  for (const { key, value, revision } of entries) {
    if (key === RESERVED) {
      epoch = revision;
      continue;
    }
    const reservation = JSON.parse(value) as Reservation;
    // One that was written by a clock far ahead must not last for longer.
    const isCurrent = reservation.until > now && reservation.until <= now + 2 * RESERVATION_MS;
    if (isCurrent && key !== own) spans.push(...reservation.spans);
    else outdated.push(key);
  }
  return { epoch, spans: spans.sort(([a], [b]) => (a < b ? -1 : 1)), outdated };
}

/** Reads the first `limit` ready jobs outside the spans. Returns a list for each gap that has some. */
async function readAround({ directory }: JobTable, spans: readonly Span[], limit: number): Promise<Entry[][]> {
  const gaps: { readonly from: string; readonly to?: string }[] = [];
  let from = '';
  for (const [start, end] of spans) {
    if (from < start) gaps.push({ from, to: start });
    if (from < end) from = end;
  }
  const pages = await Promise.all([...gaps, { from }].map((gap) => directory.scan(READY, { limit, ...gap })));
  let left = limit;
  return pages.flatMap(({ entries }) => {
    const part = entries.slice(0, left);
    left -= part.length;
    return part.length === 0 ? [] : [part];
  });
}
