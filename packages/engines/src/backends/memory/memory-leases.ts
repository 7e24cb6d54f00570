import type { Clock } from '@quorate/env';
import { LockTable, type LockTableEffect } from '@quorate/patterns/leases';
import type { AcquireRequest, AcquireResult, Fence, HeldLease, LeaseStore } from '../../ports/backend.ts';
import { Notifier } from '../../runtime/async/notifier.ts';
import { EngineError, leaseLost } from '../../runtime/errors/engine-error.ts';

interface Lease {
  readonly attempt: string;
  readonly token: bigint;
  readonly since: number;
  until: number;
}

/** Expired leases are swept only when there are at least this many leases. */
const SWEEP_MIN = 1024;

/** Leases within one process, timed by its clock. */
export class MemoryLeases implements LeaseStore {
  readonly #clock: Clock;
  readonly #notifier = new Notifier();
  readonly #leases = new Map<string, Lease>();
  #locks = new LockTable();
  #sweepAt = SWEEP_MIN;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async acquire({ name, attempt, ttlMs }: AcquireRequest): Promise<AcquireResult> {
    const now = this.#clock.monotonic();
    const present = this.#leases.get(name);
    if (present !== undefined && present.until > now) {
      if (present.attempt !== attempt)
        return { kind: 'busy', retryAfterMs: present.until - now, holder: present.token };
      present.until = now + ttlMs;
      return { kind: 'taken', token: present.token };
    }
    if (present !== undefined) this.#end(name, present);
    if (this.#leases.size >= this.#sweepAt) this.#sweep(now);
    const out: LockTableEffect[] = [];
    this.#locks.step({ kind: 'acquire', key: name, owner: attempt, mode: 'exclusive', waits: false }, out);
    const [answer] = out;
    if (answer?.kind !== 'granted')
      throw new EngineError('unavailable', `memory() has reached its maximum of ${this.#leases.size} held leases`);
    const token = BigInt(answer.token);
    this.#leases.set(name, { attempt, token, since: this.#clock.wall(), until: now + ttlMs });
    return { kind: 'taken', token };
  }

  async renew(name: string, token: bigint, ttlMs: number): Promise<boolean> {
    const lease = this.#held({ name, token });
    if (lease !== undefined) lease.until = this.#clock.monotonic() + ttlMs;
    return lease !== undefined;
  }

  async release(name: string, attempt: string): Promise<boolean> {
    const lease = this.#leases.get(name);
    if (lease?.attempt !== attempt) return false;
    const wasAlive = lease.until > this.#clock.monotonic();
    this.#end(name, lease);
    this.#notifier.notify(name);
    return wasAlive;
  }

  async held(prefix: string): Promise<readonly HeldLease[]> {
    const now = this.#clock.monotonic();
    const alive = [...this.#leases].filter(([name, { until }]) => name.startsWith(prefix) && until > now);
    return alive
      .map(([name, { token, since, until }]) => ({ name, token, since, leftMs: until - now }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  released(name: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#notifier.listen(name, signal);
  }

  /** Throws `lease-lost` unless the lease is held. It is synchronous, and so atomic with a write that follows. */
  check(fence: Fence | undefined): void {
    if (fence !== undefined && this.#held(fence) === undefined) throw leaseLost(fence);
  }

  /** Simulates the restart of a server without persistence: all leases are lost, but tokens keep increasing. */
  forget(): void {
    const { lastToken } = this.#locks.freeze();
    this.#locks = new LockTable();
    this.#locks.load({ lastToken, locks: [] });
    this.#leases.clear();
  }

  #held({ name, token }: Fence): Lease | undefined {
    const lease = this.#leases.get(name);
    return lease?.token === token && lease.until > this.#clock.monotonic() ? lease : undefined;
  }

  #end(name: string, { attempt }: Lease): void {
    this.#leases.delete(name);
    this.#locks.step({ kind: 'release', key: name, owner: attempt }, []);
  }

  #sweep(now: number): void {
    for (const [name, lease] of this.#leases) if (lease.until <= now) this.#end(name, lease);
    this.#sweepAt = Math.max(SWEEP_MIN, 2 * this.#leases.size);
  }
}
