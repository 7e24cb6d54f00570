/**
 * What a node has added to a number is one running total. A removal that meets a later total of the same run leaves all of it, also what it has seen. The cell `TAKEN` says how
 * much that was, so that only the rest counts: the observed reset of Redis's own replicated databases. `Mending` writes it.
 */
import type { CellShare, Cells } from '@quorate/cluster/store';
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';

export const TAKEN = '-';

/** A share of the cell `name`, as it was removed. */
export interface Taken extends Omit<CellShare, 'bytes'> {
  readonly name: string;
  readonly total: string;
}

const read: WeakMap<Uint8Array, ReadonlyMap<string, readonly Taken[]>> = new WeakMap();

export const isSameRun = (a: Omit<CellShare, 'bytes'>, b: Omit<CellShare, 'bytes'>): boolean =>
  a.actor === b.actor && a.since === b.since;

export const takenText = (taken: readonly Taken[]): Uint8Array => bytesFromBinary(JSON.stringify(taken));

/** The most that anybody has taken of a share of the cell `name`. */
export function takenOf(cells: Cells, name: string, share: CellShare): Taken | undefined {
  let most: Taken | undefined;
  for (const bytes of cells.all(TAKEN))
    for (const taken of byName(bytes).get(name) ?? [])
      if (isSameRun(taken, share) && taken.count > (most?.count ?? 0)) most = taken;
  return most;
}

/** The cells of which something is said to be taken. */
export function namesTaken(cells: Cells): string[] {
  return cells.all(TAKEN).flatMap((bytes) => [...byName(bytes).keys()]);
}

function byName(bytes: Uint8Array): ReadonlyMap<string, readonly Taken[]> {
  const known = read.get(bytes);
  if (known !== undefined) return known;
  const found = new Map<string, Taken[]>();
  for (const taken of JSON.parse(binaryFromBytes(bytes)) as Taken[])
    found.set(taken.name, [...(found.get(taken.name) ?? []), taken]);
  read.set(bytes, found);
  return found;
}
