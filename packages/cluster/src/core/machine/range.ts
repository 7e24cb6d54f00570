import { binaryFromBytes } from '@quorate/patterns/base';
import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type { KeyValue, RangeRequest, RangeResponse, SortTarget } from '../../protocol/requests.ts';
import { keyRange } from './keys/key-range.ts';
import type { KeySpace } from './keys/key-space.ts';
import { KeyOnly, type StoredVersion } from './keys/stored-version.ts';
import { Cost, mapInSlices, type Sliced, sortInSlices, unitsOfBytes, type WorkMeter } from './work-meter.ts';

const NONE: readonly KeyValue[] = [];

/**
 * Reads a range as etcd 3.4 does. `count` covers the whole range, before the limit and filters.
 *
 * The limit applies while keys are collected, unless there is a sort order or a filter. So with a sort target but no
 * order, only the first keys by name are sorted.
 *
 * `present` is the latest revision that the reader may see. The response points into the key space.
 */
export function* readRange(
  space: KeySpace,
  request: RangeRequest,
  present: number,
  meter: WorkMeter,
): Sliced<RangeResponse | CoreError> {
  const revision = revisionOf(space, request, present);
  if (typeof revision !== 'number') return revision;
  const range = keyRange(request.key, request.rangeEnd);
  if (request.countOnly === true) return counted(present, yield* space.count(range, revision, meter));
  const gatherMax = gatherMaxOf(request);
  const accepts = filterOf(request);
  let versions: StoredVersion[] = [];
  let count = 0;
  yield* space.scan(range, revision, meter, (version) => {
    if (accepts === undefined || accepts(version)) versions.push(version);
    return ++count < gatherMax;
  });
  if (count >= gatherMax) count = yield* space.count(range, revision, meter);
  const order = versions.length > 1 ? orderOf(request, meter) : undefined;
  if (order === 'reverse') versions.reverse();
  else if (order !== undefined) versions = yield* sortInSlices(versions, meter, order);
  const limit = request.limit ?? 0;
  const more = limit > 0 && versions.length > limit;
  if (more) versions.length = limit;
  const kvs = request.keysOnly === true ? yield* mapInSlices(versions, meter, () => Cost.visit, keyOnly) : versions;
  return { kind: 'range', revision: present, kvs, more, count };
}

function keyOnly(version: StoredVersion): KeyOnly {
  return new KeyOnly(version);
}

/** Whether the request is a plain read of one key's current version, which needs no slices. */
export function isPointRead(request: RangeRequest): boolean {
  const { rangeEnd, revision = 0 } = request;
  return (rangeEnd === undefined || rangeEnd.length === 0) && revision <= 0 && !filters(request);
}

/** A faster `readRange` for requests that pass `isPointRead`. */
export function readPoint(space: KeySpace, request: RangeRequest, present: number): RangeResponse {
  const version = space.at(binaryFromBytes(request.key), present);
  if (version === undefined || request.countOnly === true) return counted(present, version === undefined ? 0 : 1);
  const kvs = [request.keysOnly === true ? keyOnly(version) : version];
  return { kind: 'range', revision: present, kvs, more: false, count: 1 };
}

function revisionOf(space: KeySpace, request: RangeRequest, present: number): number | CoreError {
  const asked = request.revision ?? 0;
  if (asked > present) return coreError('future-revision');
  const revision = asked <= 0 ? present : asked;
  return revision < space.firstKeptFrom(revision) ? coreError('compacted') : revision;
}

function gatherMaxOf(request: RangeRequest): number {
  const limit = request.limit ?? 0;
  return limit > 0 && !gathersAll(request) ? limit + 1 : Number.POSITIVE_INFINITY;
}

function counted(revision: number, count: number): RangeResponse {
  return { kind: 'range', revision, kvs: NONE, more: false, count };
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

function filterOf(request: RangeRequest): ((version: StoredVersion) => boolean) | undefined {
  if (!filters(request)) return undefined;
  const minMod = request.minModRevision || Number.NEGATIVE_INFINITY;
  const maxMod = request.maxModRevision || Number.POSITIVE_INFINITY;
  const minCreate = request.minCreateRevision || Number.NEGATIVE_INFINITY;
  const maxCreate = request.maxCreateRevision || Number.POSITIVE_INFINITY;
  return (v) =>
    v.revision >= minMod && v.revision <= maxMod && v.createRevision >= minCreate && v.createRevision <= maxCreate;
}

type Order = (a: StoredVersion, b: StoredVersion) => number;

const orders: Readonly<Record<Exclude<SortTarget, 'key'>, Order>> = {
  version: (a, b) => a.version - b.version,
  create: (a, b) => a.createRevision - b.createRevision,
  mod: (a, b) => a.revision - b.revision,
  value: (a, b) => compareBytes(a.slab.bytes, a.start, a.length, b.slab.bytes, b.start, b.length),
};

/** Returns how to reorder what the scan found in key order, or `undefined` to keep it. Ties stay in key order. */
function orderOf(request: RangeRequest, meter: WorkMeter): Order | 'reverse' | undefined {
  const target = request.sortTarget ?? 'key';
  const descends = request.sortOrder === 'descend';
  if (target === 'key') return descends ? 'reverse' : undefined;
  const ascending = orders[target];
  return (a, b) => {
    if (target === 'value') meter.spend(unitsOfBytes(Math.min(a.length, b.length)));
    return descends ? ascending(b, a) : ascending(a, b);
  };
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
