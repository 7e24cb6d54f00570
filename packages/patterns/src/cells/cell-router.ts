/**
 * Routes requests to cells using the latest known table, and handles their redirects. The router is the only component
 * that all cells share, so it is kept minimal (AWS, "Reducing the Scope of Impact with Cell-Based Architecture"). It
 * keeps using its current table if no newer one is available (static stability). This is safe because cells check
 * ownership themselves.
 *
 *     route ──> send ── accept ──> served
 *                │ ├─── ask ────> send there, once
 *                │ ├─── moved, stale-table, not-here ──> refresh: get a newer table, install it, route again
 *                │ └─── try-later ──> wait
 *                └── the cell is down ──> unavailable, or fall-back if the request allows it
 *
 * Pure. O(length of the key).
 */
import { assert } from '../base/index.ts';
import type { Admission, CellRequest } from './cell-gate-types.ts';
import type { CellTable } from './cell-table.ts';

export interface CellRouterOptions {
  /** Maximum number of times one request is sent. Default 5. */
  readonly sendsMax?: number;
  /**
   * Maps a cell to another that holds a replica of it. Used for requests with `mayFallBack`, typically reads that
   * tolerate stale data. Default: none.
   */
  readonly fallbacks?: ReadonlyMap<string, string>;
}

export interface Sending {
  readonly kind: 'send';
  readonly cell: string;
  readonly request: CellRequest;
  /** How often this request has been sent, this time included. */
  readonly sends: number;
}

export type Route =
  | Sending
  /** The key's home cell is down and `cell` has a replica. Its data may be stale and must not be written. */
  | { readonly kind: 'fall-back'; readonly cell: string; readonly home: string; readonly key: string }
  /** The cell is down and no fallback applies. */
  | { readonly kind: 'unavailable'; readonly cell: string };

export type RouterStep =
  | Route
  | { readonly kind: 'served' }
  /** Fetch a table of at least this epoch, waiting if necessary. Then `install` it and call `route` with `sends`. */
  | { readonly kind: 'refresh'; readonly epoch: number; readonly sends: number }
  /** Send `again` after a short delay. */
  | { readonly kind: 'wait'; readonly again: Sending }
  /** `sendsMax` is reached, and no cell has accepted the request. */
  | { readonly kind: 'given-up' };

/** Routes requests to cells and handles their redirects. */
export class CellRouter {
  readonly #sendsMax: number;
  readonly #fallbacks: ReadonlyMap<string, string>;
  readonly #down = new Set<string>();
  #table: CellTable;
  #fellBack = 0;

  constructor(table: CellTable, options: CellRouterOptions = {}) {
    this.#table = table;
    this.#sendsMax = options.sendsMax ?? 5;
    this.#fallbacks = options.fallbacks ?? new Map();
    assert(this.#sendsMax >= 1, `sendsMax must be >= 1, not ${options.sendsMax}`);
  }

  get table(): CellTable {
    return this.#table;
  }

  /** Number of requests routed to a fallback cell. */
  get fellBack(): number {
    return this.#fellBack;
  }

  /**
   * Installs a table if it is newer than the current one, and returns whether it was. Tables may arrive in any order.
   */
  install(table: CellTable): boolean {
    if (table.epoch <= this.#table.epoch) return false;
    this.#table = table;
    // Drop the health state of cells that can no longer be routed to.
    for (const cell of this.#down) if (!this.#isKnown(cell)) this.#down.delete(cell);
    return true;
  }

  /** Records a cell's health. Cells are initially up. */
  mark(cell: string, health: 'up' | 'down'): void {
    if (health === 'up') this.#down.delete(cell);
    else if (this.#isKnown(cell)) this.#down.add(cell);
  }

  /** A fallback cell may own no buckets, in which case it is not in the table. */
  #isKnown(cell: string): boolean {
    return this.#table.cells.has(cell) || [...this.#fallbacks.values()].includes(cell);
  }

  /** Routes a key. `sends` is the number of earlier sends of this request. */
  route(key: string, options: { readonly sends?: number; readonly mayFallBack?: boolean } = {}): Route {
    const { cell } = this.#table.homeOf(key);
    const { sends = 0, mayFallBack = false } = options;
    if (!this.#down.has(cell))
      return { kind: 'send', cell, request: { key, epoch: this.#table.epoch }, sends: sends + 1 };
    const other = mayFallBack ? this.#fallbacks.get(cell) : undefined;
    if (other === undefined || this.#down.has(other)) return { kind: 'unavailable', cell };
    this.#fellBack += 1;
    return { kind: 'fall-back', cell: other, home: cell, key };
  }

  /** Returns the next step, given a cell's response. */
  next({ request, sends }: Sending, answer: Admission): RouterStep {
    if (answer.kind === 'accept') return { kind: 'served' };
    if (sends >= this.#sendsMax) return { kind: 'given-up' };
    const { key, epoch } = request;
    if (answer.kind === 'ask') {
      if (this.#down.has(answer.to)) return { kind: 'unavailable', cell: answer.to };
      return { kind: 'send', cell: answer.to, request: { key, epoch, asking: answer.move }, sends: sends + 1 };
    }
    if (answer.kind === 'try-later') {
      // The target cell is not ready, or the move was rolled back. Retry at the home cell.
      const again = this.route(key, { sends });
      return again.kind === 'send' ? { kind: 'wait', again } : again;
    }
    const needed = answer.kind === 'not-here' ? epoch + 1 : answer.epoch;
    return this.#table.epoch >= needed ? this.route(key, { sends }) : { kind: 'refresh', epoch: needed, sends };
  }
}
