/** Serves reads at a snapshot timestamp. They take no locks and write nothing to the log. */
import type { Lock } from '../machine/lock-table.ts';
import type { RangeState } from '../machine/range-state.ts';
import { SNAPSHOT_EXPIRED } from '../machine/validation.ts';
import { NO_BYTES, visibleAt } from '../machine/version-store.ts';
import { type Entry, MOVED, type Page, type Reply, retry, type Scan } from '../protocol/messages.ts';
import { clip, containsKey, keyAfter, type Span } from '../protocol/spans.ts';
import { NO_LEADER } from '../routing/peers.ts';
import type { LeaderContext } from './leader-context.ts';
import type { Waiters } from './waiters.ts';

/** How much one request may visit and return. The client asks again for the rest. */
const VISITED_KEYS_MAX = 5000;
const RETURNED_BYTES_MAX = 1024 * 1024;

export const LOCKED: Reply = retry('another transaction holds a lock on the keys');

interface Budget {
  keys: number;
  bytes: number;
}

export async function serveRead(
  { state, leadership, batcher }: LeaderContext,
  lockWaiters: Waiters<Lock>,
  at: number,
  scans: readonly Scan[],
): Promise<Reply> {
  if (at > state.safeTime) {
    // A commit below the snapshot can only be in a batch that is closed by now, here or under a newer leader.
    const writers = batcher.closedWriters(scans);
    if (!(await leadership.confirm())) return NO_LEADER;
    for (const settled of writers) if (!(await settled)) return NO_LEADER;
  }
  const mayPrecede = (lock: Lock): boolean => lock.lockedAt < at;
  for (;;) {
    if (leadership.isOver) return NO_LEADER;
    if (!scans.every((scan) => ownsFirstKey(state.span, scan))) return MOVED;
    let lock: Lock | undefined;
    for (const scan of scans) lock ??= state.locks.writerOf(scan, mayPrecede);
    if (lock === undefined) break;
    // The command that releases the lock may be waiting for a batch.
    batcher.flush();
    if (!(await lockWaiters.wait([lock]))) return LOCKED;
  }
  if (at < state.horizon) return SNAPSHOT_EXPIRED;
  const budget = { keys: VISITED_KEYS_MAX, bytes: RETURNED_BYTES_MAX };
  return { kind: 'pages', at, pages: scans.map((scan) => pageOf(state, scan, at, budget)) };
}

function ownsFirstKey(owned: Span, { start, end, reverse }: Scan): boolean {
  return reverse && end !== '' ? owned.start < end && end <= owned.end : containsKey(owned, start);
}

function pageOf(state: RangeState, scan: Scan, at: number, budget: Budget): Page {
  const { start, end, reverse, returns } = scan;
  const entries: Entry[] = [];
  const owned = clip(scan, state.span);
  const limit = returns === 'count' ? Number.POSITIVE_INFINITY : scan.limit;
  let count = 0;
  /** The boundary between the keys that were scanned and those that were not. */
  let reached = reverse ? owned.start : owned.end;
  let isCut = owned !== scan && reached !== (reverse ? start : end);
  state.versions.scan(owned, reverse, (key, chain) => {
    if (budget.keys-- <= 0 || budget.bytes <= 0) {
      reached = reverse ? keyAfter(key) : key;
      isCut = true;
      return false;
    }
    const version = visibleAt(chain, at);
    if (version === undefined) return true;
    if (returns !== 'count') {
      const { timestamp, position, encoding, expireAtMs } = version;
      const data = returns === 'keys' ? NO_BYTES : version.data;
      entries.push({ key, timestamp, position, encoding, data, expireAtMs });
      budget.bytes -= key.length + data.length;
    }
    return ++count < limit;
  });
  if (!isCut || count === limit) return { entries, count, rest: undefined };
  return {
    entries,
    count,
    rest: reverse && end !== '' ? { start, end: reached } : { start: end === '' ? start : reached, end },
  };
}
