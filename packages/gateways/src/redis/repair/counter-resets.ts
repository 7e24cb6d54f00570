/**
 * What a node has added to a number is one running total. A removal that meets a later total of the same run leaves all of it, also what it has seen. The cell `RESETS` says how
 * much that was, so that only the rest counts: the observed reset of Redis's own replicated databases. `ConflictRepair` writes it.
 */
import type { CellShare, Cells } from '@quorate/cluster/store';
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';

export const RESETS = '-';

/** A share of the cell `name`, as it was removed. */
export interface CounterReset extends Omit<CellShare, 'bytes'> {
  readonly name: string;
  readonly total: string;
}

const parsed: WeakMap<Uint8Array, ReadonlyMap<string, readonly CounterReset[]>> = new WeakMap();

export const isSameRun = (a: Omit<CellShare, 'bytes'>, b: Omit<CellShare, 'bytes'>): boolean =>
  a.actor === b.actor && a.since === b.since;

export const encodeResets = (reset: readonly CounterReset[]): Uint8Array => bytesFromBinary(JSON.stringify(reset));

/** The most that anybody has taken of a share of the cell `name`. */
export function findReset(cells: Cells, name: string, share: CellShare): CounterReset | undefined {
  let latest: CounterReset | undefined;
  for (const bytes of cells.all(RESETS))
    for (const reset of byName(bytes).get(name) ?? [])
      if (isSameRun(reset, share) && reset.count > (latest?.count ?? 0)) latest = reset;
  return latest;
}

/** The cells of which something is said to be taken. */
export function cellsWithResets(cells: Cells): string[] {
  return cells.all(RESETS).flatMap((bytes) => [...byName(bytes).keys()]);
}

function byName(bytes: Uint8Array): ReadonlyMap<string, readonly CounterReset[]> {
  const known = parsed.get(bytes);
  if (known !== undefined) return known;
  const found = new Map<string, CounterReset[]>();
  for (const reset of JSON.parse(binaryFromBytes(bytes)) as CounterReset[])
    found.set(reset.name, [...(found.get(reset.name) ?? []), reset]);
  parsed.set(bytes, found);
  return found;
}
