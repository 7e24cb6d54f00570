import {
  checkAbove,
  checkFrom,
  checkFunction,
  checkKnown,
  invalid,
  type Names,
  shown,
} from '@quorate/engines/internal';
import type { CellStore } from '../ownership/cell-store.ts';
import type { CellHooks } from './hooks.ts';
import type { MoveProgress } from './results.ts';

/** Options of `cellControl()`. The module that `quorate cells --config` loads exports the same object. */
export interface CellControlOptions<Tx> {
  /** The name of the set of cells, if one backend has several. Default `default`. */
  readonly name?: string | undefined;
  /** The ownership table of each cell, by the cell's name. Needed to set up cells and to move tenants. */
  readonly stores?: Readonly<Record<string, CellStore<Tx>>> | undefined;
  /** The code that moves a tenant's data. */
  readonly hooks?: CellHooks<Tx> | undefined;
  /** How long running requests may go on after a tenant's new requests are paused, in milliseconds. Default 200. */
  readonly graceMs?: number | undefined;
  /** A move is rolled back if it has paused its tenant for this long, in milliseconds. Default 5,000. */
  readonly pauseMaxMs?: number | undefined;
  /** How long the old cell keeps the data for reads that are still running, in milliseconds. Default 2,000. */
  readonly deleteAfterMs?: number | undefined;
  /** How many buckets a drain or rebalance moves at a time, at most 64. Default 4. */
  readonly concurrency?: number | undefined;
  /** The lease of the mover's lock in milliseconds, which is how long a crash goes unnoticed. Default 5,000. */
  readonly ttlMs?: number | undefined;
}

/** Options of the calls that move tenants. */
export interface MoveOptions {
  /** Rolls back the moves that have not committed, finishes the others, and starts no more. */
  readonly signal?: AbortSignal | undefined;
  /** Called when a move advances, when a hook reports progress, and when an attempt fails. */
  readonly onProgress?: ((progress: MoveProgress) => void) | undefined;
}

export interface MoverSettings {
  readonly graceMs: number;
  readonly pauseMaxMs: number;
  readonly deleteAfterMs: number;
  readonly concurrency: number;
  readonly ttlMs: number | undefined;
  /** Throws if the cell has no store. */
  storeOf(cell: string): CellStore<unknown>;
  /** Throws unless the hooks can move such units. */
  hooks(units: 'tenants' | 'buckets'): CellHooks<unknown>;
}

const OPTIONS: Names<CellControlOptions<unknown>> = {
  name: true,
  stores: true,
  hooks: true,
  graceMs: true,
  pauseMaxMs: true,
  deleteAfterMs: true,
  concurrency: true,
  ttlMs: true,
};
const HOOKS: Names<CellHooks<unknown>> = { copy: true, catchUp: true, verify: true, delete: true, tenants: true };
const CONCURRENCY_MAX = 64;

export function moverSettings<Tx>(options: CellControlOptions<Tx>): MoverSettings {
  checkKnown('cellControl', options, OPTIONS);
  const {
    stores = {},
    hooks,
    graceMs = 200,
    pauseMaxMs = 5000,
    deleteAfterMs = 2000,
    concurrency = 4,
    ttlMs,
  } = options;
  checkFrom('graceMs', graceMs, 0);
  checkAbove('pauseMaxMs', pauseMaxMs, graceMs);
  checkFrom('deleteAfterMs', deleteAfterMs, 0);
  if (ttlMs !== undefined) checkAbove('ttlMs', ttlMs, 0);
  if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > CONCURRENCY_MAX)
    throw invalid(`concurrency must be a whole number from 1 to ${CONCURRENCY_MAX}, not ${shown(concurrency)}`);
  if (hooks !== undefined) {
    checkKnown('hooks', hooks, HOOKS);
    for (const name of ['copy', 'verify', 'delete'] as const) checkFunction(`hooks.${name}`, hooks[name]);
    for (const name of ['catchUp', 'tenants'] as const)
      if (hooks[name] !== undefined) checkFunction(`hooks.${name}`, hooks[name]);
  }
  return {
    ...{ graceMs, pauseMaxMs, deleteAfterMs, concurrency, ttlMs },
    storeOf(cell) {
      if (typeof stores[cell]?.readLocked === 'function') return stores[cell];
      throw invalid(`stores.${cell} must be the store of that cell, such as postgresCellStore(pool)`);
    },
    hooks(units) {
      if (hooks === undefined) throw invalid('moving tenants needs the hooks copy, verify and delete');
      if (units === 'buckets' && hooks.tenants === undefined)
        throw invalid('moving buckets needs the hook tenants, which lists the tenants of a cell');
      return hooks;
    },
  };
}
