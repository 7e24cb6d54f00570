/** A lease is a hash with a TTL. */

import { readFileSync } from 'node:fs';
import { allHeld } from '../../ports/all-held.ts';
import type { AcquireRequest, AcquireResult, HeldLease, LeaseStore } from '../../ports/backend.ts';
import { Awaited } from '../support/leases/contended-leases.ts';
import { HANDOVER_MISSED_MS, HANDOVER_MS, type ReleaseSubscription } from '../support/leases/release-subscription.ts';
import type { RunFor } from './client.ts';
import type { Keys } from './keys.ts';
import { scriptOf } from './script.ts';

export const NEXT_TOKEN: string = readFileSync(new URL('./lua/leases/next-token.lua', import.meta.url), 'utf8');

const ACQUIRE = scriptOf(
  NEXT_TOKEN,
  { HANDOVER_MISSED_MS },
  readFileSync(new URL('./lua/leases/acquire.lua', import.meta.url), 'utf8'),
);

const RENEW = scriptOf(readFileSync(new URL('./lua/leases/renew.lua', import.meta.url), 'utf8'));

const RELEASE = scriptOf(
  NEXT_TOKEN,
  { HANDOVER_MS },
  readFileSync(new URL('./lua/leases/release.lua', import.meta.url), 'utf8'),
);

const HELD = scriptOf(readFileSync(new URL('./lua/leases/held.lua', import.meta.url), 'utf8'));

/** KEYS: lease. */
const HOLDER = scriptOf(`return redis.call('hget', KEYS[1], 'token') or ''`);

const whole = (ms: number): string => String(Math.ceil(ms));

export class RedisLeases implements LeaseStore {
  readonly maxConcurrentAcquires = 256;
  readonly #runFor: RunFor;
  readonly #keys: Keys;
  readonly #hadWaiters = new Awaited();
  /** Attempts that have been refused and are waiting. */
  readonly #standing = new Awaited();
  readonly #handovers: ReleaseSubscription | undefined;
  readonly released?: NonNullable<LeaseStore['released']>;

  constructor(runFor: RunFor, keys: Keys, handovers?: ReleaseSubscription) {
    this.#runFor = runFor;
    this.#keys = keys;
    this.#handovers = handovers;
    if (handovers !== undefined) this.released = (_name, signal, attempt) => handovers.of(attempt!, signal);
  }

  acquire(request: AcquireRequest): Promise<AcquireResult> {
    const { name, attempt, ttlMs, waits, isNewWork } = request;
    const keys = [this.#keys.lease(name), this.#keys.last, this.#keys.waiting(name)];
    const willNotify = this.#handovers !== undefined;
    const willHear = waits && this.#handovers?.isLive === true;
    const mode = waits ? (willNotify ? 'told' : 'asks') : '';
    const args = [attempt, whole(ttlMs), mode, isNewWork ? '' : '1'];
    return this.#runFor(name)(ACQUIRE, keys, args).then((answer) => this.#resultOf(request, answer, willHear));
  }

  #resultOf({ attempt, waits }: AcquireRequest, answer: unknown, willHear: boolean): AcquireResult {
    const [token, leftMs, holder, joined] = Array.isArray(answer) ? answer : [answer];
    if (Number(joined) === 1 && this.#standing.has(attempt)) this.#handovers?.missed();
    this.#standing.set(attempt, waits && token === null);
    if (token !== null) return { kind: 'taken', token: BigInt(String(token)) };
    // A caller that does not wait gets the whole remaining time, which the cache relies on.
    const mostMs = waits && this.#handovers !== undefined ? this.#handovers.pauseMaxMs : Number.POSITIVE_INFINITY;
    const retryAfterMs = Math.min(Math.max(0, Number(leftMs)), mostMs);
    return { kind: 'busy', retryAfterMs, holder: BigInt(String(holder)), willNotify: willHear };
  }

  async renew(name: string, token: bigint, ttlMs: number): Promise<boolean> {
    return Number(await this.#runFor(name)(RENEW, [this.#keys.lease(name)], [String(token), whole(ttlMs)])) === 1;
  }

  release(name: string, attempt: string): Promise<boolean> {
    this.#standing.set(attempt, false);
    const keys = [this.#keys.lease(name), this.#keys.waiting(name), this.#keys.last];
    return this.#runFor(name)(RELEASE, keys, [attempt, this.#keys.handovers]).then((released) => {
      this.#hadWaiters.set(name, Number(released) === 2);
      return Number(released) > 0;
    });
  }

  hadWaiters(name: string): boolean {
    return this.#hadWaiters.has(name);
  }

  async holder(name: string): Promise<bigint | undefined> {
    return BigInt(String(await this.#runFor(name)(HOLDER, [this.#keys.lease(name)]))) || undefined;
  }

  held(prefix: string): Promise<readonly HeldLease[]> {
    return allHeld(this, prefix);
  }

  async heldPart(prefix: string, from: string = '0'): Promise<{ held: HeldLease[]; next: string | undefined }> {
    const keys = [this.#keys.lease(''), this.#keys.last];
    const pattern = prefix.replace(/[\\*?[\]]/g, '\\$&');
    const [next, ...found] = ((await this.#runFor(prefix)(HELD, keys, [from, pattern])) as unknown[]).map(String);
    const held: HeldLease[] = [];
    for (let i = 0; i < found.length; i += 3) {
      const token = BigInt(found[i + 1]!);
      // A token is the time at which it was issued, in microseconds.
      held.push({ name: found[i]!, token, since: Number(token / 1000n), leftMs: Number(found[i + 2]) });
    }
    return { held, next: next === '0' ? undefined : next };
  }
}
