/** Replaces pending keys with numbered events, on the condition that the counters are unchanged. */
import { countFitting } from '../../../ports/outbox-store.ts';
import { STREAM_PAGE_MAX } from '../../../ports/stream-store.ts';
import { parseTagged, taggedJson } from '../../support/format-tag.ts';
import { emptyTail, type Place, type Plan, planned } from '../../support/stream-log.ts';
import type { Compare, Operation } from '../client.ts';
import { type Change, type Directory, inRequests, type Page } from '../queues/directory.ts';
import {
  type Entry,
  inChanges,
  keyPrefix,
  numberKey,
  type Pending,
  type StoredTail,
  type Unnumbered,
} from './layout.ts';
import { runWrites } from './runs.ts';

/** The pending keys that are read together. */
export const OLDEST_PENDING = { limit: 64, isByAge: true } as const;

/** A numbering, and the request that applies it. */
export interface ClusterPlan extends Plan<unknown> {
  readonly entries: readonly Entry[];
  readonly conditions: readonly Compare[];
  readonly changes: readonly Change[];
  readonly counters: Operation;
}

/**
 * Returns undefined if nothing is pending.
 *
 * @param pending It must not have been read before `stored`. The conditions then fail if it is outdated.
 */
export function planOf(directory: Directory, { entries: [stored] }: Page, pending: Page): ClusterPlan | undefined {
  if (pending.entries.length === 0) return undefined;
  const oldest = pending.entries.map(({ key, value }) => ({ key, ...(JSON.parse(value) as Pending) }));
  const seen: StoredTail = stored ? parseTagged(stored.value) : { ...emptyTail(oldest[0]!.partitions), hasKeys: true };
  const sizes = oldest.map(({ events }) => events.length);
  for (let count = countFitting(sizes, STREAM_PAGE_MAX); ; count = Math.ceil(count / 2)) {
    const taken = oldest.slice(0, count);
    const events = taken.flatMap(({ events, timeMs }) => events.map((event) => ({ hash: event.hash, timeMs, event })));
    const plan = planned(seen, events, count < pending.count);
    const entries = events.map(({ event }, at) => entryOf(event, plan.places[at]!));
    const writes = runWrites(directory, entries);
    for (const { key, position } of entries) writes.push(directory.put(keyPrefix(key) + numberKey(position), ''));
    const requests = inRequests(inChanges([...writes, ...taken.map(({ key }) => directory.delete(key))]));
    if (requests.length > 1 && count > 1) continue;
    // The first key stands for a missing tail, which a deletion of the stream can bring back.
    const conditions = [directory.isAt('tail', stored?.revision ?? 0), directory.exists(taken[0]!.key)];
    const counters = directory.put('tail', taggedJson({ ...plan.tail, hasKeys: seen.hasKeys }));
    return { ...plan, entries, conditions, changes: requests.flat(), counters };
  }
}

/** It names each field, because spreading objects of varying shapes would cost several times as much. */
function entryOf(event: Unnumbered, { position, partition, offset, timeMs }: Place): Entry {
  const { id, isUnique, key, headers, version, appendId, size, body, bodyAt } = event;
  return { id, isUnique, key, headers, version, appendId, size, body, bodyAt, position, partition, offset, timeMs };
}

/** Returns false if the plan is outdated. */
export async function apply(directory: Directory, { conditions, changes, counters }: ClusterPlan): Promise<boolean> {
  return (await directory.commit(conditions, changes, [counters])) !== undefined;
}
