/** What a cell knows about one bucket: the content of an ownership row. */
import { EngineError } from '@quorate/engines';
import { type BucketRecord, bucketUnit, type CellTable } from '@quorate/patterns/cells';
import type { CellRefusal } from '../protocol.ts';
import type { OwnershipRow } from './cell-store.ts';

/**
 * The bucket's entries in the routing table, as of the last write. With them a cell decides on its own, even for a
 * background job that has no routing table, and can redirect a router whose table is old.
 */
export interface Routes {
  readonly epoch: number;
  readonly home: string;
  /** Invariant: in the cell that owns the bucket, this lists every tenant of the bucket that is pinned. */
  readonly pins: readonly (readonly [tenant: string, cell: string])[];
}

export interface Ownership {
  readonly cell: string;
  readonly buckets: number;
  /** The state of `CellGate`. */
  readonly record: BucketRecord;
  readonly routes: Routes;
}

const VERSION = 1;

export function routesOf(table: CellTable, bucket: number): Routes {
  const pins = table.pins.filter((tenant) => table.bucketOf(tenant) === bucket);
  return {
    epoch: table.epoch,
    home: table.homeOfUnit(bucketUnit(bucket)).cell,
    pins: pins.map((tenant) => [tenant, table.homeOf(tenant).cell]),
  };
}

/**
 * Returns undefined if the cell serves the tenant.
 *
 * @param isAdmitted True for a request that the middleware has already let in. It may finish while the cell drains.
 */
export function refusalOf({ record, routes }: Ownership, tenant: string, isAdmitted: boolean): CellRefusal | undefined {
  const pinnedTo = routes.pins.find(([key]) => key === tenant)?.[1];
  const unit = record.keys.find(([key]) => key === tenant)?.[1] ?? (pinnedTo === undefined ? record.own : undefined);
  switch (unit?.kind) {
    case 'owned':
      return undefined;
    case 'fencing':
      return isAdmitted ? undefined : { kind: 'moving' };
    case 'fenced':
    case 'receiving':
      return { kind: 'moving' };
    case 'moved':
      return { kind: 'moved', to: unit.to, epoch: unit.epoch };
    case undefined:
      return { kind: 'moved', to: pinnedTo ?? routes.home, epoch: routes.epoch };
  }
}

export const encodeOwnership = (ownership: Ownership): string => JSON.stringify({ version: VERSION, ...ownership });

export function ownershipIn(row: Pick<OwnershipRow, 'value'> | undefined): Ownership {
  if (row === undefined)
    throw new EngineError(
      'not-prepared',
      "the cell's ownership table is incomplete: run `quorate cells init` or `add`",
    );
  const { version, ...ownership } = JSON.parse(row.value) as Ownership & { readonly version: unknown };
  if (version === VERSION) return ownership;
  throw new EngineError('refused', `the cell's ownership table has version ${version}: upgrade Quorate`);
}
