/**
 * Sends a request to its tenant's cell, and holds and replays it while cells refuse it. It knows nothing of HTTP.
 *
 * Only a refusal leads to another attempt, because it proves that the request has had no effect. A cell that fails is
 * never replaced by another, which would lack the tenant's data.
 */
import type { EngineEnv } from '@quorate/engines';
import { sleep } from '@quorate/engines/internal';
import { formatMetrics, type Metric } from '@quorate/env';
import type { Sending } from '@quorate/patterns/cells';
import { Backoff } from '@quorate/patterns/resilience';
import type { DeclaredCell } from '../control/layout.ts';
import type { CellRefusal } from '../protocol.ts';
import type { TableSource } from './table-source.ts';

export type Attempt<T> =
  | { readonly kind: 'served' | 'failed'; readonly value: T }
  | { readonly kind: 'refused'; readonly refusal: CellRefusal; readonly canReplay: boolean };

export interface DispatcherOptions {
  readonly set: string;
  readonly holdMaxMs: number;
  readonly heldMax: number;
  readonly heldMaxBytes: number;
}

/** `served`: a cell responded. `refused`: the request could be held no longer. `failed`: no cell responded. */
type Outcome = 'served' | 'refused' | 'failed';

/** The cell that a request goes to, and the epoch of the table that says so. */
export interface Target {
  readonly cell: DeclaredCell;
  readonly epoch: number;
}

const BACKOFF = { baseMs: 20, capMs: 200, jitter: { kind: 'around', part: 0.25 } } as const;

export class Dispatcher {
  readonly #env: EngineEnv;
  readonly #source: TableSource;
  readonly #options: DispatcherOptions;
  readonly #backoff = new Backoff(BACKOFF);
  readonly #requests = new Map<string, Record<Outcome, number>>();
  readonly #held = { now: 0, nowBytes: 0, total: 0, totalMs: 0 };

  constructor(env: EngineEnv, source: TableSource, options: DispatcherOptions) {
    this.#env = env;
    this.#source = source;
    this.#options = options;
  }

  /**
   * Resolves with undefined if the request was refused and can be held no longer. Rejects if `send` does.
   *
   * @param sizeBytes The memory that the request occupies while it is held.
   */
  async dispatch<T>(
    tenant: string,
    send: (target: Target) => Promise<Attempt<T>>,
    sizeBytes = 0,
  ): Promise<T | undefined> {
    const { clock, random } = this.#env;
    const { holdMaxMs, heldMax, heldMaxBytes } = this.#options;
    const held = this.#held;
    let target = this.#home(tenant);
    let outcome: Outcome = 'failed';
    let heldSince: number | undefined;
    let heldMs = 0;
    try {
      for (let waits = 0; ;) {
        const attempt = await send(target);
        if (attempt.kind !== 'refused') {
          outcome = attempt.kind;
          return attempt.value;
        }
        this.#source.refresh();
        const isFull = heldSince === undefined && (held.now >= heldMax || held.nowBytes + sizeBytes > heldMaxBytes);
        if (!attempt.canReplay || isFull || heldMs >= holdMaxMs) {
          outcome = 'refused';
          return undefined;
        }
        if (heldSince === undefined) {
          heldSince = clock.monotonic();
          held.now += 1;
          held.nowBytes += sizeBytes;
        }
        const redirected = this.#redirect(tenant, target, attempt.refusal);
        if (redirected === undefined) {
          const delayMs = this.#backoff.delayMs(++waits, 0, () => random.stream('cell router').float());
          await sleep(this.#env, delayMs);
        }
        target = redirected ?? this.#home(tenant);
        heldMs = clock.monotonic() - heldSince;
      }
    } finally {
      if (heldSince !== undefined) {
        held.now -= 1;
        held.nowBytes -= sizeBytes;
        held.total += 1;
        held.totalMs += heldMs;
      }
      this.#count(target.cell.name, outcome);
    }
  }

  metrics(): string {
    const { set } = this.#options;
    const { now, total, totalMs } = this.#held;
    const requests = [...this.#requests].flatMap(([cell, counts]) =>
      Object.entries(counts).map(([outcome, value]) => ({ labels: { set, cell, outcome }, value })),
    );
    const one = (name: string, type: 'counter' | 'gauge', help: string, value: number): Metric => ({
      name: `quorate_cell_router_${name}`,
      type,
      help,
      samples: [{ labels: { set }, value }],
    });
    return formatMetrics([
      {
        name: 'quorate_cell_router_requests_total',
        type: 'counter',
        help: 'Requests, by their last cell and outcome.',
        samples: requests,
      },
      one('held_requests', 'gauge', 'Requests that are held now.', now),
      one('holds_total', 'counter', 'Requests that were held or redirected.', total),
      one('hold_seconds_total', 'counter', 'The time for which they were held.', totalMs / 1000),
      one('epoch', 'gauge', 'The version of the routing table.', this.#source.routing.kernel.table.epoch),
      one('control_plane_up', 'gauge', '1 if the last read of the table succeeded.', Number(this.#source.isReachable)),
    ]);
  }

  #count(cell: string, outcome: Outcome): void {
    if (!this.#requests.has(cell)) this.#requests.set(cell, { served: 0, refused: 0, failed: 0 });
    this.#requests.get(cell)![outcome] += 1;
  }

  #home(tenant: string): Target {
    const { kernel, cells } = this.#source.routing;
    // No cell is ever marked as down, so the route is always `send`.
    const { cell, request } = kernel.route(tenant) as Sending;
    return { cell: cells.get(cell)!, epoch: request.epoch };
  }

  /**
   * Returns where to go without waiting. Each redirect must come from a newer table than the last, so they cannot loop.
   */
  #redirect(tenant: string, from: Target, refusal: CellRefusal): Target | undefined {
    if (refusal.kind === 'moving' || refusal.epoch <= from.epoch) return undefined;
    const { kernel, cells } = this.#source.routing;
    const sent: Sending = { kind: 'send', cell: from.cell.name, request: { key: tenant, epoch: from.epoch }, sends: 1 };
    if (kernel.next(sent, refusal).kind === 'send') return this.#home(tenant);
    // The cell knows more than this router. Believe it, because the control plane may be unreachable.
    const cell = cells.get(refusal.to);
    return cell && { cell, epoch: refusal.epoch };
  }
}
