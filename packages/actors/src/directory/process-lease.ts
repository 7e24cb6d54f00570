/**
 * The lease of a process is a record that it rewrites regularly. Another process that sees the same revision for a
 * whole lease duration deletes the record at that revision, which ends the lease permanently. One listing covers
 * all leases of a group, and each renewal carries the statistics for `inspectActors`.
 *
 * If the backend has a clock, a lease that is seen for the first time counts from the renewal that its record states.
 */
import { randomId } from '@quorate/engines/internal';
import { Instant } from '@quorate/patterns/base';
import type { Scope } from '../runtime/scope.ts';
import { leaseKey } from './record-keys.ts';

/** The load of a process since its previous renewal. */
export interface Load {
  readonly activeActors: number;
  readonly callsPerSecond: number;
  readonly subscriptions?: number;
  readonly hot: readonly { readonly actor: string; readonly callsPerSecond: number; readonly queued: number }[];
}

export interface LeaseRecord extends Load {
  readonly renewedAt: number;
  /** Earlier releases state it only in the directory. */
  readonly leaseMs?: number;
}

export const decodeLease = (bytes: Uint8Array): LeaseRecord => JSON.parse(new TextDecoder().decode(bytes));

/** `ended`: another process has ended the lease. `failed`: the backend has not confirmed the renewal. */
export type RenewalResult = 'renewed' | 'ended' | 'failed';

/** Only overlapping renewals of this process can conflict. */
const CONFLICTS_MAX = 3;

export class ProcessLease {
  readonly #scope: Scope;
  #current: { readonly id: string; revision: bigint } | undefined;

  constructor(scope: Scope) {
    this.#scope = scope;
    scope.afterCrash?.(async (records) => {
      if (this.#current === undefined) return;
      const key = leaseKey(scope.settings.group, this.#current.id);
      await records.put(key, undefined, (await records.get(key))?.revision ?? 0n);
    });
  }

  /** Undefined before the first renewal, and after the lease has ended. */
  get id(): string | undefined {
    return this.#current?.id;
  }

  /** Renews the lease, or acquires a new one if there is none. Rejects if the backend fails. */
  async renew(load: Load): Promise<RenewalResult> {
    const record: LeaseRecord = { renewedAt: this.#scope.now(), leaseMs: this.#scope.settings.leaseMs, ...load };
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
  /** The renewal was sent before this. Usually it is when this revision was first seen. */
  readonly since: Instant;
  readonly leaseMs: number | undefined;
  /** The number of renewals seen so far. */
  readonly renewals: number;
}

/** What the record of a lease says. */
export interface LeaseReading {
  /** The time since its renewal, or 0 if that is unknown. */
  readonly ageMs: number;
  readonly leaseMs: number | undefined;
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

  /** Whether this lease has been observed without a gap. After an outage, its holder has had no chance to renew. */
  isKnown(id: string, now: Instant): boolean {
    return now - this.#observedAt < this.#gapMaxMs && this.#leases.has(id);
  }

  /**
   * @param revisions The revision of each lease, by member id.
   * @param readings For the leases that were not known.
   */
  observe(revisions: ReadonlyMap<string, bigint>, readings: ReadonlyMap<string, LeaseReading>, now: Instant): void {
    const leases = new Map<string, ObservedLease>();
    for (const [id, revision] of revisions) {
      const last = this.isKnown(id, now) ? this.#leases.get(id) : undefined;
      const { ageMs = 0, leaseMs = this.#leases.get(id)?.leaseMs } = readings.get(id) ?? {};
      const renewals = last === undefined ? 0 : last.renewals + 1;
      const since = Instant.of(now - ageMs);
      leases.set(id, last?.revision === revision ? last : { revision, since, leaseMs, renewals });
    }
    this.#observedAt = now;
    this.#leases = leases;
  }
}
