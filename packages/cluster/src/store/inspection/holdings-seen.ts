/** What a process holds, as operators know it: by the stores and keys of their application. */

import { countOf, keysOf, recordOf, valueOf } from '../expiry/expiring-record.ts';
import { recordOf as recordEverywhereOf } from '../expiry/replicated-expiring-values.ts';
import type { States } from '../records/kinds.ts';
import type { Namespace } from '../records/namespace.ts';
import type { Records } from '../records/records.ts';
import type { SeenKey, SeenStore } from './questions.ts';
import { viewOf } from './show.ts';

/** Many of its keys share a record. Cells of our own, under names like those of the other inner stores, are a gateway's. */
const isExpiring = ({ name, kind }: Namespace): boolean => kind === 'cells' && !name.startsWith('quorate/');

export function namespacesOf({ namespaces }: Records): Namespace[] {
  return [...namespaces].filter(({ kind }) => kind !== 'marks');
}

export function seenStore(namespace: Namespace, nowMs: number): SeenStore {
  const { name, kind, size, held } = namespace;
  if (isExpiring(namespace)) return { name, type: 'expiring', keys: keysIn(namespace, nowMs).length, removed: 0 };
  return { name, type: kind, keys: held, removed: size - held };
}

/** How many keys take up room, without a look at each: those whose time is over count until they are removed. */
export function heldIn(namespace: Namespace): number {
  if (!isExpiring(namespace)) return namespace.held;
  return [...namespace].reduce((sum, { state }) => sum + countOf(state as States['cells']), 0);
}

/** Those that hold something. */
export function keysIn(namespace: Namespace, nowMs: number): string[] {
  if (!isExpiring(namespace)) return namespace.keys;
  const keys = [...namespace].flatMap(({ state }) => keysOf(state as States['cells'], nowMs));
  return keys.flatMap(([key, isHeld]) => (isHeld ? [key] : []));
}

/** Undefined when nothing is known of it there. */
export function seenKey(records: Records, namespace: Namespace, key: string, nowMs: number): SeenKey | undefined {
  const find = (key: string) => records.find({ namespace: namespace.name, key });
  if (!isExpiring(namespace)) {
    const entry = find(key);
    return entry && { type: entry.kind, value: viewOf(entry.kind, entry.state), bytes: entry.encoded.length };
  }
  const [value] = [recordEverywhereOf(key), recordOf(key)].flatMap((record) => {
    const entry = find(record);
    const found = entry && valueOf(entry.state as States['cells'], key, nowMs);
    return found === undefined ? [] : [found];
  });
  return value === undefined ? undefined : { type: 'expiring', value, bytes: JSON.stringify(value).length };
}
