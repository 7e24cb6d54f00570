/**
 * Observed resets of counters, as in Redis's active-active databases.
 *
 * Each node's increments are stored as one running total, its share. If a delete is concurrent with a further
 * increment, the whole total survives, including the part that the delete observed. The `RESETS` cell records that part
 * so that it can be subtracted. `ConflictRepair` writes the cell.
 */
import type { CellShare, Cells } from '@quorate/cluster/store';
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';

export const RESETS = '-';

/** A share of the cell `name` at the time it was deleted. Stored as JSON, so the property names must not change. */
export interface CounterReset extends Omit<CellShare, 'bytes'> {
  readonly name: string;
  readonly total: string;
}

const parsed: WeakMap<Uint8Array, ReadonlyMap<string, readonly CounterReset[]>> = new WeakMap();

export const isSameRun = (a: Omit<CellShare, 'bytes'>, b: Omit<CellShare, 'bytes'>): boolean =>
  a.actor === b.actor && a.since === b.since;

export const encodeResets = (reset: readonly CounterReset[]): Uint8Array => bytesFromBinary(JSON.stringify(reset));

/** Returns the latest recorded reset of a share of the cell `name`. */
export function findReset(cells: Cells, name: string, share: CellShare): CounterReset | undefined {
  let latest: CounterReset | undefined;
  for (const bytes of cells.all(RESETS))
    for (const reset of byName(bytes).get(name) ?? [])
      if (isSameRun(reset, share) && reset.count > (latest?.count ?? 0)) latest = reset;
  return latest;
}

/** Returns the names of the cells that have a recorded reset. */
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
