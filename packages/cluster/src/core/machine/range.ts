import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type { KeyValue, RangeRequest, RangeResponse, SortTarget } from '../../protocol/requests.ts';
import { keyRange } from './key-range.ts';
import type { KeySpace } from './key-space.ts';
import { KeyOnly, plainKeyValue, type StoredVersion } from './stored-version.ts';

const NONE: readonly KeyValue[] = [];

/**
 * Reads a range as etcd 3.4 does. `count` covers the whole range, before the limit and filters.
 *
 * The limit applies while keys are collected, unless there is a sort order or a filter. So with a sort target but no
 * order, only the first keys by name are sorted.
 */
export function readRange(space: KeySpace, request: RangeRequest): RangeResponse | CoreError {
  const revision = revisionOf(space, request);
  if (typeof revision !== 'number') return revision;
  const range = keyRange(request.key, request.rangeEnd);
  if (request.countOnly === true) return counted(space.readRevision, space.count(range, revision));
  const gatherMax = gatherMaxOf(request);
  const found: StoredVersion[] = [];
  space.scan(range, revision, (version) => found.push(version) < gatherMax);
  const count = found.length < gatherMax ? found.length : space.count(range, revision);
  return answerOf(request, space.readRevision, found, count);
}

/** A read that scans more keys than this is spread over several event-loop turns. */
const LOOKS_MAX = 4096;
/** So is a read of a revision more than this many changes ago, because they may all be versions of one key. */
const CHANGES_MAX = 65_536;
/** The maximum number of keys and bytes that a long read copies before it yields. */
const COPIES_MAX = 2048;
const COPIED_BYTES_MAX = 1024 * 1024;

/** Whether `readRange` would block the event loop for more than a few milliseconds. */
export function takesLong(space: KeySpace, request: RangeRequest): boolean {
  const { revision = 0, limit = 0 } = request;
  if (revision > 0 && space.changesSince(revision) > CHANGES_MAX) return true;
  if (request.rangeEnd === undefined || request.rangeEnd.length === 0 || request.countOnly === true) return false;
  if (limit > 0 && limit < LOOKS_MAX && !gathersAll(request)) return false;
  return space.count(keyRange(request.key, request.rangeEnd), space.readRevision) > LOOKS_MAX;
}

/**
 * Like `readRange`, but yields between slices. The response reflects the state when the read started.
 *
 * With `copies`, the caller owns the keys and values; otherwise they are valid until the event-loop turn ends. Run the
 * generator to its end or call `return`.
 */
export function* readLongRange(
  space: KeySpace,
  request: RangeRequest,
  copies: boolean,
): Generator<undefined, RangeResponse | CoreError> {
  const revision = revisionOf(space, request);
  if (typeof revision !== 'number') return revision;
  const present = space.readRevision;
  const range = keyRange(request.key, request.rangeEnd);
  const countOnly = request.countOnly === true;
  const gatherMax = countOnly ? Number.POSITIVE_INFINITY : gatherMaxOf(request);
  // Count now, because the revision may be compacted during the scan.
  const inAll = gatherMax < Number.POSITIVE_INFINITY ? space.count(range, revision) : 0;
  const pinned = space.pin(revision);
  try {
    const found: StoredVersion[] = [];
    let count = 0;
    for (const version of pinned.look(range.low, range.single ? `${range.low}\0` : range.high)) {
      if (version === undefined) yield undefined;
      else if (countOnly) count += 1;
      else if (found.push(version) >= gatherMax) break;
    }
    if (countOnly) return counted(present, count);
    const answer = answerOf(request, present, found, found.length < gatherMax ? found.length : inAll);
    return copies ? { ...answer, kvs: yield* copied(answer.kvs) } : answer;
  } finally {
    pinned.release();
  }
}

function* copied(kvs: readonly KeyValue[]): Generator<undefined, readonly KeyValue[]> {
  const copies: KeyValue[] = [];
  let bytes = 0;
  for (const kv of kvs) {
    const copy = plainKeyValue(kv);
    copies.push(copy);
    bytes += copy.value.length;
    if (copies.length % COPIES_MAX !== 0 && bytes < COPIED_BYTES_MAX) continue;
    bytes = 0;
    yield undefined;
  }
  return copies;
}

function revisionOf(space: KeySpace, request: RangeRequest): number | CoreError {
  const present = space.readRevision;
  const asked = request.revision ?? 0;
  if (asked > present) return coreError('future-revision');
  const revision = asked <= 0 ? present : asked;
  return revision < space.compactRevision ? coreError('compacted') : revision;
}

function gatherMaxOf(request: RangeRequest): number {
  const limit = request.limit ?? 0;
  return limit > 0 && !gathersAll(request) ? limit + 1 : Number.POSITIVE_INFINITY;
}

function counted(revision: number, count: number): RangeResponse {
  return { kind: 'range', revision, kvs: NONE, more: false, count };
}

function answerOf(request: RangeRequest, present: number, found: StoredVersion[], count: number): RangeResponse {
  const limit = request.limit ?? 0;
  let versions = filtered(request, found);
  sort(request, versions);
  const more = limit > 0 && versions.length > limit;
  if (more) versions = versions.slice(0, limit);
  const kvs = request.keysOnly === true ? versions.map((version) => new KeyOnly(version)) : versions;
  return { kind: 'range', revision: present, kvs, more, count };
}

/** Whether every key in the range must be collected before the limit applies, because of sorting or filtering. */
export function gathersAll(request: RangeRequest): boolean {
  const order = request.sortOrder ?? 'none';
  // The scan already returns keys in ascending order.
  const comesSorted = order === 'none' || (order === 'ascend' && (request.sortTarget ?? 'key') === 'key');
  return !comesSorted || filters(request);
}

function filters(request: RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return Boolean(minModRevision || maxModRevision || minCreateRevision || maxCreateRevision);
}

function filtered(request: RangeRequest, versions: StoredVersion[]): StoredVersion[] {
  if (!filters(request)) return versions;
  const minMod = request.minModRevision || Number.NEGATIVE_INFINITY;
  const maxMod = request.maxModRevision || Number.POSITIVE_INFINITY;
  const minCreate = request.minCreateRevision || Number.NEGATIVE_INFINITY;
  const maxCreate = request.maxCreateRevision || Number.POSITIVE_INFINITY;
  return versions.filter(
    (v) =>
      v.revision >= minMod && v.revision <= maxMod && v.createRevision >= minCreate && v.createRevision <= maxCreate,
  );
}

type Order = (a: StoredVersion, b: StoredVersion) => number;

const orders: Readonly<Record<SortTarget, Order>> = {
  key: (a, b) => (a.cell.key < b.cell.key ? -1 : a.cell.key > b.cell.key ? 1 : 0),
  version: (a, b) => a.version - b.version,
  create: (a, b) => a.createRevision - b.createRevision,
  mod: (a, b) => a.revision - b.revision,
  value: (a, b) => compareBytes(a.slab.bytes, a.start, a.length, b.slab.bytes, b.start, b.length),
};

/** Sorts in place. The sort is stable, so ties stay in key order. */
function sort(request: RangeRequest, versions: StoredVersion[]): void {
  const target = request.sortTarget ?? 'key';
  const given = request.sortOrder ?? 'none';
  const order = given === 'none' && target !== 'key' ? 'ascend' : given;
  if (order === 'none' || versions.length < 2) return;
  const ascending = orders[target];
  versions.sort(order === 'ascend' ? ascending : (a, b) => ascending(b, a));
}

export function compareBytes(
  a: Uint8Array,
  aStart: number,
  aLength: number,
  b: Uint8Array,
  bStart: number,
  bLength: number,
): number {
  const shorter = Math.min(aLength, bLength);
  for (let i = 0; i < shorter; i++) {
    const difference = a[aStart + i]! - b[bStart + i]!;
    if (difference !== 0) return difference;
  }
  return aLength - bLength;
}
