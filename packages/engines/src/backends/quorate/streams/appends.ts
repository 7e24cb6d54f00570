/** Appends events under keys of their own, so that producers do not collide. `numbering.ts` numbers them. */

import type { StreamAppend, StreamRefusal } from '../../../ports/stream-store.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { parseTagged } from '../../support/format-tag.ts';
import { type Admission, admit } from '../../support/stream-log.ts';
import type { Compare, Operation } from '../client.ts';
import { type Directory, inRequests } from '../queues/directory.ts';
import { getMany, inChanges, numberKey, type Pending, type StoredTail, versionKey } from './layout.ts';

const SMALL_BODY_LENGTH = 512;
/** With these limits, one pending key can always be numbered in one request, and a page of them fits a response. */
const PENDING_EVENTS_MAX = 100;
const PENDING_MAX_LENGTH = 30_000;
/** The conditions and the groups of changes in one request share a limit. */
const CONDITIONS_MAX = 48;
const CHANGES_BESIDE_CONDITIONS = 16;

/** What a stream's first append has decided. */
export interface Kind {
  /** Undefined if the stream has no events. */
  readonly isVersioned: boolean | undefined;
  /** Of the key `kind`, which the events of an earlier release do not have. */
  readonly revision: number;
}

/**
 * Returns `conflict` if the kind, or a key that it has read, has changed before its write.
 *
 * @param listing The operation that adds the stream to the list of names.
 */
export async function tryAppend(
  directory: Directory,
  append: StreamAppend,
  kind: Kind,
  listing: Operation,
  nowMs: number,
): Promise<StreamRefusal | 'conflict' | undefined> {
  const marker = `append/${append.id}`;
  const ids = append.events.flatMap(({ id, isUnique }) => (isUnique ? `id/${id}` : []));
  const isVersioned = kind.isVersioned ?? append.isVersioned === true;
  const keys = [...ids, ...new Set(isVersioned ? append.events.map(({ key }) => versionKey(key)) : [])];
  // The guard is read first, so it changes if any of the others does.
  const guard = keys.length === 0 ? undefined : await directory.get('guard');
  const found = await getMany(directory, keys);
  const stored = new Map(keys.map((key, at) => [key, found[at]]));
  const admission = admit(append, {
    isVersioned: kind.isVersioned,
    fingerprintOf: (id) => stored.get(`id/${id}`)?.value,
    versionOf: (key) => Number(stored.get(versionKey(key))?.value ?? 0),
  });
  // An earlier copy of this append may be the reason for a refusal or a conflict.
  const unlessStored = async <T>(result: T): Promise<T | undefined> =>
    (await directory.get(marker)) ? undefined : result;
  if (admission.events.length === 0) return admission.refusal && unlessStored(admission.refusal);

  const [changes, ...more] = inRequests(inChanges(writesOf(directory, append, admission, nowMs)));
  if (more.length > 0) {
    const message = 'Quorate: one append() can store about 1.3 MB, including 150 bytes for each event: split it';
    throw new EngineError('refused', message, { reason: 'too-large' });
  }
  const conditions: Compare[] = [directory.isAt(marker, 0), directory.isAt('kind', kind.revision)];
  const also = [directory.put(marker, ''), directory.put('wake', '')];
  if (keys.length > CONDITIONS_MAX || (keys.length > 8 && changes!.length > CHANGES_BESIDE_CONDITIONS))
    conditions.push(directory.isAt('guard', guard?.revision ?? 0));
  else for (const [key, entry] of stored) conditions.push(directory.isAt(key, entry?.revision ?? 0));
  if (keys.length > 0) also.push(directory.put('guard', ''));
  if (kind.revision === 0) also.push(directory.put('kind', isVersioned ? 'versioned' : 'plain'), listing);
  return (await directory.commit(conditions, changes!, also)) ? undefined : unlessStored('conflict' as const);
}

export async function kindOf(directory: Directory): Promise<Kind> {
  const kind = await directory.get('kind');
  if (kind !== undefined) return { isVersioned: kind.value === 'versioned', revision: kind.revision };
  const tail = await directory.get('tail');
  if (tail === undefined || (parseTagged(tail.value) as StoredTail).head === 0)
    return { isVersioned: undefined, revision: 0 };
  const late = await directory.get('kind');
  return { isVersioned: late?.value === 'versioned', revision: late?.revision ?? 0 };
}

function writesOf(
  directory: Directory,
  append: StreamAppend,
  { events, versions }: Admission,
  timeMs: number,
): Operation[] {
  const writes: Operation[] = [];
  const latest = new Map<string, number>();
  const parts: Pending['events'][number][][] = [];
  let length = Number.POSITIVE_INFINITY;
  for (const [at, { id, isUnique, fingerprint = '', key, hash, headers, body }] of events.entries()) {
    const version = versions?.[at];
    const bodyAt = body.length > SMALL_BODY_LENGTH ? `${append.id}/${at}` : undefined;
    if (bodyAt !== undefined) writes.push(directory.put(`body/${bodyAt}`, body));
    if (isUnique) writes.push(directory.put(`id/${id}`, fingerprint));
    if (version !== undefined) latest.set(key, version);
    if (length > PENDING_MAX_LENGTH || parts.at(-1)!.length === PENDING_EVENTS_MAX) {
      parts.push([]);
      length = 0;
    }
    const small = bodyAt === undefined ? body : undefined;
    const appendId = at === 0 ? append.id : undefined;
    parts.at(-1)!.push({ id, isUnique, key, hash, headers, version, appendId, size: body.length, body: small, bodyAt });
    length += key.length + headers.length + (small?.length ?? 0);
  }
  for (const [key, version] of latest) writes.push(directory.put(versionKey(key), String(version)));
  for (const [index, part] of parts.entries()) {
    const pending: Pending = { timeMs, partitions: append.partitions, events: part };
    writes.push(directory.put(`new/${append.id}/${numberKey(index)}`, JSON.stringify(pending)));
  }
  return writes;
}
