/** Presents a process's records as the stores and keys that the application knows. */

import { forEachKey, type Sliced } from '../api/slices.ts';
import { countOf, keysOf, recordOf, valueOf } from '../expiry/expiring-record.ts';
import { recordOf as recordEverywhereOf } from '../expiry/replicated-expiring-values.ts';
import type { States } from '../records/kinds.ts';
import type { Namespace } from '../records/namespace.ts';
import type { Records } from '../records/records.ts';
import type { SeenKey, SeenStore } from './protocol.ts';
import { viewOf } from './state-view.ts';

const VALUE_BYTES_MAX = 4 * 1024 * 1024;

/** In an expiring store, many keys share a record. Internal namespaces of type `cells` belong to gateways. */
const isExpiring = ({ name, kind }: Namespace): boolean => kind === 'cells' && !name.startsWith('quorate/');

export function namespacesOf({ namespaces }: Records): Namespace[] {
  return [...namespaces].filter(({ kind }) => kind !== 'marks');
}

export function* seenStore(namespace: Namespace, nowMs: number): Sliced<SeenStore> {
  const { name, kind, size, held } = namespace;
  if (!isExpiring(namespace)) return { name, type: kind, keys: held, removed: size - held };
  let keys = 0;
  yield* forEachKey(keysIn(namespace, nowMs), () => keys++, 2);
  return { name, type: 'expiring', keys, removed: 0 };
}

/** Counts the keys that take up space, without examining each. Expired keys count until they are removed. */
export function heldIn(namespace: Namespace): number {
  if (!isExpiring(namespace)) return namespace.held;
  return [...namespace].reduce((sum, { state }) => sum + countOf(state as States['cells']), 0);
}

/** Yields the keys that have a value, in batches between which the store may change. */
export function* keysIn(namespace: Namespace, nowMs: number): Generator<string[]> {
  if (!isExpiring(namespace)) return yield* namespace.keysByBucket();
  for (const { state } of namespace)
    yield keysOf(state as States['cells'], nowMs).flatMap(([key, isHeld]) => (isHeld ? [key] : []));
}

/** Returns undefined if the key is unknown in these records. */
export function seenKey(records: Records, namespace: Namespace, key: string, nowMs: number): SeenKey | undefined {
  const find = (key: string) => records.find({ namespace: namespace.name, key });
  if (!isExpiring(namespace)) {
    const entry = find(key);
    if (entry === undefined) return undefined;
    const bytes = expectShowable(key, entry.encoded.length);
    return { type: entry.kind, value: viewOf(entry.kind, entry.state), bytes };
  }
  const [value] = [recordEverywhereOf(key), recordOf(key)].flatMap((record) => {
    const entry = find(record);
    const found = entry && valueOf(entry.state as States['cells'], key, nowMs);
    return found === undefined ? [] : [found];
  });
  return value === undefined
    ? undefined
    : { type: 'expiring', value, bytes: expectShowable(key, JSON.stringify(value).length) };
}

function expectShowable(key: string, sizeBytes: number): number {
  if (sizeBytes <= VALUE_BYTES_MAX) return sizeBytes;
  throw new TypeError(
    `key "${key}" has ${sizeBytes} bytes, and inspection shows at most ${VALUE_BYTES_MAX}: read it from your application`,
  );
}
