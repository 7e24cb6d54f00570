/**
 * A lease is a key locked by a session, and its token is the key's modify index. `LockIndex` would not do, because it
 * restarts when the key is deleted. The key's value is the attempt id, which recovers a lost response.
 *
 * Consul also ends a session early when its agent leaves. The lock delay then keeps the name free for as long as the
 * holder could still believe that it has the lease. A release has no delay.
 */

import type { AcquireRequest, AcquireResult, HeldLease, LeaseStore } from '../../ports/backend.ts';
import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { RENEWAL_TIMEOUT_FRACTION } from '../support/leases/renewal-timeout.ts';
import { type ConsulClient, type ConsulKey, WAIT_MAX_MS } from './client.ts';

/** Each blocking query uses a connection. Further waiters poll. */
const LISTENING_MAX = 4;
/** The longest polling interval for a key that stays absent. */
const ABSENT_MS = 1000;
/** The polling interval during a lock delay. Its end is not a write, so no blocking query reports it. */
const DELAYED_MS = 500;
/** The delay after a blocking query that returned without a change, as it may behind a proxy. */
const UNCHANGED_MS = 100;

export class ConsulLeases implements LeaseStore {
  readonly isTimeFixed = true;
  readonly maxConcurrentAcquires = 24;
  readonly #client: ConsulClient;
  readonly #prefix: string;
  readonly #env: EngineEnv;
  /**
   * By attempt: a session kept for the next request during a lock delay. Creating and destroying one are writes, and a
   * refused lock is not.
   */
  readonly #spare = new Map<string, string>();
  /**
   * Unanswered blocking queries. A cancelled one still counts as a connection at the agent, until its key changes or it
   * times out.
   */
  readonly #blocked = new Set<{ readonly name: string; readonly signal: AbortSignal; readonly until: number }>();
  /** Attempts that are subscribed and have not acquired the lease yet. */
  readonly #waiting = new Set<string>();
  #listening = 0;

  constructor(client: ConsulClient, prefix: string, env: EngineEnv) {
    this.#env = env;
    this.#client = client;
    this.#prefix = prefix;
  }

  async acquire(request: AcquireRequest): Promise<AcquireResult> {
    const taken = await this.#acquire(request);
    if (taken.kind === 'taken') this.#waiting.delete(request.attempt);
    return taken;
  }

  async #acquire({ name, attempt, ttlMs, waits, mayOverlap = false }: AcquireRequest): Promise<AcquireResult> {
    const key = this.keyOf(name);
    const busy = { kind: 'busy', retryAfterMs: ttlMs } as const;
    /** Returns undefined if the lease is free. */
    const look = async (): Promise<AcquireResult | undefined> => {
      const present = await this.#client.read(key);
      if (present?.Session === undefined) return undefined;
      if (attemptIn(present) !== attempt) return busy;
      if (!(await this.#renew(present.Session, ttlMs))) return { ...busy, retryAfterMs: 0 };
      return { kind: 'taken', token: BigInt(present.ModifyIndex) };
    };
    const found = await look();
    if (found !== undefined) return found;
    const Session =
      (await this.#spareOf(attempt, ttlMs)) ??
      (await this.#client.createSession(Math.ceil(ttlMs), mayOverlap ? 0 : Math.ceil(ttlMs)));
    const Value = Buffer.from(attempt).toString('base64');
    // If a proxy sends the lock twice, the second changes nothing but returns an index that the key does not have. So
    // read the key back.
    const outcome = await this.#client.transact({ Verb: 'lock', Key: key, Value, Session }, { Verb: 'get', Key: key });
    if ('keys' in outcome) return { kind: 'taken', token: BigInt(outcome.keys.at(-1)!.ModifyIndex) };
    const isDelayed = waits && outcome.why.endsWith('due to lock delay');
    if (isDelayed) this.#spare.set(attempt, Session);
    else await this.#client.destroySession(Session);
    // The winner may be an earlier request of this attempt whose connection broke.
    return (await look()) ?? (isDelayed ? { ...busy, retryAfterMs: DELAYED_MS } : busy);
  }

  async renew(name: string, token: bigint, ttlMs: number, _mayShorten?: boolean, attempt?: string): Promise<boolean> {
    const present = await this.#client.read(this.keyOf(name), ttlMs * RENEWAL_TIMEOUT_FRACTION);
    if (present?.Session === undefined || BigInt(present.ModifyIndex) !== token) return false;
    if (attempt !== undefined && attemptIn(present) !== attempt) return false;
    return this.#renew(present.Session, ttlMs);
  }

  async release(name: string, attempt: string): Promise<boolean> {
    this.#spare.delete(attempt);
    const present = await this.#client.read(this.keyOf(name));
    if (present?.Session === undefined || attemptIn(present) !== attempt) return false;
    // Delete the key first, because a key that ends with its session gets the lock delay. A session without keys is
    // harmless and expires.
    await this.#client.transact({ Verb: 'delete-cas', Key: present.Key, Index: present.ModifyIndex });
    for (const each of this.#blocked) if (each.name === name) this.#blocked.delete(each);
    await this.#client.destroySession(present.Session).catch(() => {});
    return true;
  }

  async *released(name: string, signal: AbortSignal, attempt?: string): AsyncGenerator<void, void> {
    if (this.#listening + this.#countGivenUp() >= LISTENING_MAX) return;
    this.#listening += 1;
    if (attempt !== undefined) this.#waiting.add(attempt);
    const waits = (): boolean => !signal.aborted && (attempt === undefined || this.#waiting.has(attempt));
    try {
      for (let index = '0', absences = 0; waits();) {
        const now = await this.#change(name, index, signal);
        if (!now.isThere) yield;
        else if (now.index === index) await sleepUnlessAborted(this.#env, UNCHANGED_MS, signal);
        index = now.index;
        // A blocking query for a missing key returns on every write to any key, so back off.
        absences = now.isThere ? 0 : absences + 1;
        if (absences > 1) await sleepUnlessAborted(this.#env, Math.min(4 ** absences, ABSENT_MS), signal);
      }
    } finally {
      this.#listening -= 1;
      if (attempt !== undefined) this.#waiting.delete(attempt);
    }
  }

  async #change(name: string, index: string, signal: AbortSignal): ReturnType<ConsulClient['change']> {
    const request = { name, signal, until: this.#env.clock.monotonic() + WAIT_MAX_MS };
    if (index !== '0') this.#blocked.add(request);
    const answer = await this.#client.change(this.keyOf(name), index, signal);
    this.#blocked.delete(request);
    return answer;
  }

  #countGivenUp(): number {
    const now = this.#env.clock.monotonic();
    for (const each of this.#blocked) if (each.until < now) this.#blocked.delete(each);
    return [...this.#blocked].filter(({ signal }) => signal.aborted).length;
  }

  async holder(name: string): Promise<bigint | undefined> {
    const present = await this.#client.read(this.keyOf(name));
    return present?.Session === undefined ? undefined : BigInt(present.ModifyIndex);
  }

  async held(prefix: string): Promise<readonly HeldLease[]> {
    const start = this.keyOf('');
    const present = (await this.#client.readAll(this.keyOf(prefix))).filter(({ Session }) => Session !== undefined);
    return present
      .map(({ Key, ModifyIndex }) => ({
        name: decodeURIComponent(Key.slice(start.length)),
        token: BigInt(ModifyIndex),
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Dots are escaped, because `..` in a path would lead elsewhere. */
  keyOf(name: string): string {
    return `${this.#prefix}/lock/${encodeURIComponent(name).replaceAll('.', '%2E')}`;
  }

  /** Takes the attempt's spare session, renewed to its full TTL. */
  async #spareOf(attempt: string, ttlMs: number): Promise<string | undefined> {
    const session = this.#spare.get(attempt);
    this.#spare.delete(attempt);
    return session !== undefined && (await this.#renew(session, ttlMs)) ? session : undefined;
  }

  async #renew(session: string, ttlMs: number): Promise<boolean> {
    const grantedMs = await this.#client.renewSession(session, ttlMs * RENEWAL_TIMEOUT_FRACTION);
    if (grantedMs === undefined || grantedMs >= ttlMs) return grantedMs !== undefined;
    throw new EngineError(
      'unsupported',
      `the duration of a ${grantedMs} ms lease cannot be increased: use the same ttlMs each time`,
    );
  }
}

const attemptIn = ({ Value }: ConsulKey): string => Buffer.from(Value ?? '', 'base64').toString();
