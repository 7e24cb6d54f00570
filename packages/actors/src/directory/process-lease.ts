/**
 * The lease of a process is a record that it rewrites regularly. Another process that sees the same revision for a
 * whole lease duration deletes the record at that revision, which ends the lease permanently. No clocks are compared,
 * one listing covers all leases of a group, and each renewal carries the statistics for `inspectActors`.
 */
import { randomId } from '@quorate/engines/internal';
import type { Instant } from '@quorate/patterns/base';
import type { Scope } from '../runtime/scope.ts';
import { leaseKey } from './record-keys.ts';

/** The load of a process since its previous renewal. */
export interface Load {
  readonly activeActors: number;
  readonly callsPerSecond: number;
  readonly hot: readonly { readonly actor: string; readonly callsPerSecond: number; readonly queued: number }[];
}

export interface LeaseRecord extends Load {
  readonly renewedAt: number;
}

/** `ended`: another process has ended the lease. `failed`: the backend has not confirmed the renewal. */
export type RenewalResult = 'renewed' | 'ended' | 'failed';

/** Only overlapping renewals of this process can conflict. */
const CONFLICTS_MAX = 3;

export class ProcessLease {
  readonly #scope: Scope;
  #current: { readonly id: string; revision: bigint } | undefined;

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  /** Undefined before the first renewal, and after the lease has ended. */
  get id(): string | undefined {
    return this.#current?.id;
  }

  /** Renews the lease, or acquires a new one if there is none. Rejects if the backend fails. */
  async renew(load: Load): Promise<RenewalResult> {
    const record: LeaseRecord = { renewedAt: this.#scope.now(), ...load };
    const value = new TextEncoder().encode(JSON.stringify(record));
    const lease = this.#current;
    if (lease === undefined) return this.#acquire(value);
    for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
      const { stored, revision } = await this.#put(lease.id, value, lease.revision);
      if (this.#current !== lease) return 'failed';
      if (revision === 0n) {
        this.#current = undefined;
        return 'ended';
      }
      lease.revision = revision;
      if (stored) return 'renewed';
    }
    return 'failed';
  }

  async release(): Promise<void> {
    const lease = this.#current;
    this.#current = undefined;
    if (lease === undefined) return;
    const { stored, revision } = await this.#put(lease.id, undefined, lease.revision);
    if (!stored && revision !== 0n) await this.#put(lease.id, undefined, revision);
  }

  /** Each attempt has its own id, so that a delayed request cannot recreate a lease that has ended. */
  async #acquire(value: Uint8Array): Promise<RenewalResult> {
    const id = randomId(this.#scope.env).slice(0, 16);
    const { stored, revision } = await this.#put(id, value, 0n);
    if (!stored || this.#current !== undefined) return 'failed';
    this.#current = { id, revision };
    return 'renewed';
  }

  #put(id: string, value: Uint8Array | undefined, ifRevision: bigint): Promise<{ stored: boolean; revision: bigint }> {
    const { records, settings, request } = this.#scope;
    return request('renewing the lease of the actors', () =>
      records.put(leaseKey(settings.group, id), value, ifRevision),
    );
  }
}

export interface ObservedLease {
  readonly revision: bigint;
  /** When this revision was first seen. The renewal was sent before that. */
  readonly since: Instant;
  /** The number of renewals seen so far. */
  readonly renewals: number;
}

/** Tracks how long the leases of the other processes have gone without a renewal. */
export class LeaseObserver {
  readonly #gapMaxMs: number;
  #leases = new Map<string, ObservedLease>();
  #observedAt = Number.NEGATIVE_INFINITY;

  constructor(leaseMs: number) {
    this.#gapMaxMs = leaseMs;
  }

  get leases(): ReadonlyMap<string, ObservedLease> {
    return this.#leases;
  }

  /** @param revisions The revision of each lease, by member id. */
  observe(revisions: ReadonlyMap<string, bigint>, now: Instant): void {
    // After an outage of the backend, the others have had no chance to renew.
    const known = now - this.#observedAt < this.#gapMaxMs ? this.#leases : undefined;
    this.#observedAt = now;
    this.#leases = new Map();
    for (const [id, revision] of revisions) {
      const last = known?.get(id);
      const renewals = last === undefined ? 0 : last.renewals + 1;
      this.#leases.set(id, last?.revision === revision ? last : { revision, since: now, renewals });
    }
  }
}
