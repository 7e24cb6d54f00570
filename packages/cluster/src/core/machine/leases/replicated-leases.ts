import type { KeyCell } from '../keys/stored-version.ts';

/** The replicated part of a lease. Only the leader knows its remaining time. */
export interface Lease {
  readonly id: number;
  readonly ttlSeconds: number;
  readonly keys: Set<KeyCell>;
}

/** Notified as grants and revocations are applied. Only the leader acts on them. */
export interface LeaseListener {
  granted(id: number, ttlSeconds: number): void;
  revoked(id: number): void;
}

/** The replicated leases, and the keys attached to each. */
export class ReplicatedLeases {
  readonly #leases = new Map<number, Lease>();
  /** The term whose leader is responsible for lease expiry. */
  epoch = 0;
  listener: LeaseListener | undefined = undefined;

  get size(): number {
    return this.#leases.size;
  }

  get(id: number): Lease | undefined {
    return this.#leases.get(id);
  }

  has(id: number): boolean {
    return this.#leases.has(id);
  }

  /** Iterates in the order in which the leases were granted. */
  all(): IterableIterator<Lease> {
    return this.#leases.values();
  }

  /** The ids, in the same order. Much faster than iterating over `all`. */
  ids(): number[] {
    return [...this.#leases.keys()];
  }

  add(id: number, ttlSeconds: number): void {
    this.#leases.set(id, { id, ttlSeconds, keys: new Set() });
    this.listener?.granted(id, ttlSeconds);
  }

  remove(id: number): void {
    this.#leases.delete(id);
    this.listener?.revoked(id);
  }

  attach(id: number, cell: KeyCell): void {
    this.#leases.get(id)?.keys.add(cell);
  }

  detach(id: number, cell: KeyCell): void {
    this.#leases.get(id)?.keys.delete(cell);
  }
}
