import { setTimeout as pause } from 'node:timers/promises';
import { renewalIntervalMs } from '@quorate/env/async';
import { withRetries } from './retry.ts';
import type { Side } from './side.ts';

/** Interval at which leases are checked for renewal. */
const POLL_MS = 500;
/**
 * Concurrency of `renewAll`. It is below the number of connections, so that renewals that are due are not queued behind
 * it.
 */
const RENEWING_MAX = 16;

interface LeaseCopy {
  readonly source: bigint;
  readonly own: bigint;
  readonly seconds: number;
  renewAt: number;
}

/**
 * Mirrors the source's leases in the target.
 *
 * A copy is created when the first key needs it. It is renewed for as long as the original exists, because the lease's
 * owner still renews only at the source. After the transfer each copy has its full TTL left, which gives the owner time
 * to switch to the target.
 */
export class LeaseCopies implements Disposable {
  readonly #source: Side;
  readonly #target: Side;
  readonly #ownId: (id: bigint) => bigint;
  readonly #signal: AbortSignal;
  readonly #copies = new Map<bigint, Promise<LeaseCopy | undefined>>();
  readonly #live = new Set<LeaseCopy>();
  readonly #timer: NodeJS.Timeout;
  #loss = new AbortController();

  /** `ownId` maps a source lease ID to a target lease ID. It is called once per lease. */
  constructor(source: Side, target: Side, ownId: (id: bigint) => bigint, signal: AbortSignal) {
    this.#source = source;
    this.#target = target;
    this.#ownId = ownId;
    this.#signal = signal;
    this.#timer = setInterval(() => this.#look(), POLL_MS);
  }

  /**
   * Returns the target's ID for a source lease, or 0 for no lease. Returns undefined if the lease has expired, along
   * with its keys.
   */
  async idOf(id: bigint): Promise<bigint | undefined> {
    if (id === 0n) return 0n;
    let copy = this.#copies.get(id);
    if (copy === undefined) {
      copy = this.#make(id);
      this.#copies.set(id, copy);
      copy.catch(() => this.#copies.delete(id));
    }
    return (await copy)?.own;
  }

  async #make(source: bigint): Promise<LeaseCopy | undefined> {
    const seconds = await withRetries(this.#signal, () => this.#source.leaseSeconds(source));
    if (seconds === 0) {
      this.#copies.delete(source);
      return undefined;
    }
    const copy: LeaseCopy = { source, own: this.#ownId(source), seconds, renewAt: 0 };
    await withRetries(this.#signal, () => this.#target.grant(copy.own, seconds));
    this.#live.add(copy);
    return copy;
  }

  #look(): void {
    const now = performance.now();
    for (const copy of this.#live) {
      if (copy.renewAt > now) continue;
      copy.renewAt = now + renewalIntervalMs(copy.seconds * 1000);
      void this.#renew(copy);
    }
  }

  /** Renews every copy, the shortest TTL last. Resolves with false if a renewal failed. */
  async renewAll(): Promise<boolean> {
    const copies = [...this.#live].sort((a, b) => b.seconds - a.seconds).values();
    const work = async (): Promise<boolean> => {
      for (const copy of copies) if (!(await this.#renew(copy))) return false;
      return true;
    };
    return (await Promise.all(Array.from({ length: RENEWING_MAX }, work))).every(Boolean);
  }

  /**
   * Returns a signal that aborts the next time a copy is found to have expired before its original. The copy has then
   * been recreated, but without its keys.
   */
  nextLoss(): AbortSignal {
    this.#loss = new AbortController();
    return this.#loss.signal;
  }

  async #renew(copy: LeaseCopy): Promise<boolean> {
    // If the source does not respond quickly, assume that the lease still exists.
    await Promise.race([this.#forgetIfEnded(copy).catch(() => {}), pause(POLL_MS, undefined, { ref: false })]);
    try {
      if (this.#live.has(copy) && (await this.#target.keepAlive(copy.own)) === 0)
        await this.#target.grant(copy.own, copy.seconds).finally(() => this.#loss.abort());
      return true;
    } catch {
      // Retry at the next check.
      copy.renewAt = 0;
      return false;
    }
  }

  async #forgetIfEnded(copy: LeaseCopy): Promise<void> {
    const isEnded = (await this.#source.leaseSeconds(copy.source)) === 0;
    if (isEnded && this.#live.delete(copy)) this.#copies.delete(copy.source);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}
