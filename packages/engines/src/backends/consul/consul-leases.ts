/**
 * A name is a key that a session has locked, and the index of that change is the token. `LockIndex` would be none: it begins again when the key was deleted. The
 * key's value is the attempt, by which a lost answer is found.
 *
 * Consul also ends a session before its time, when its agent leaves. So the name stays empty for as long as the holder could still believe in it (the lock delay), unless that gave it back.
 */

import type { AcquireRequest, AcquireResult, HeldLease, LeaseStore } from '../../ports/backend.ts';
import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { RENEWAL_PATIENCE } from '../support/renewal-timeout.ts';
import { type ConsulClient, type ConsulKey, WAIT_MAX_MS } from './client.ts';

/** Each takes a connection of its own. Further waiters ask now and then. */
const LISTENING_MAX = 4;
/** Between two looks at a key that has long been absent. */
const ABSENT_MS = 1000;
/** The end of a lock delay is no write, so nobody is told of it. */
const DELAYED_MS = 500;
/** Behind a proxy a question that is to block may not. */
const UNCHANGED_MS = 100;

export class ConsulLeases implements LeaseStore {
  readonly isTimeFixed = true;
  readonly maxConcurrentAcquires = 24;
  readonly #client: ConsulClient;
  readonly #prefix: string;
  readonly #env: EngineEnv;
  /** By attempt: the session of who has met a lock delay, and asks again. To make and end one are writes; a lock that is refused so is none. */
  readonly #spare = new Map<string, string>();
  /** Blocking questions without an answer. One that was given up counts at the agent as a connection, until its key changes or its time is over. */
  readonly #blocked = new Set<{ readonly name: string; readonly signal: AbortSignal; readonly until: number }>();
  /** Attempts that listen, and have not won yet. */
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
    /** Undefined when nobody has it. */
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
    // Sent twice, as by a proxy, the lock changes nothing, and answers with an index that the key does not have.
    const outcome = await this.#client.transact({ Verb: 'lock', Key: key, Value, Session }, { Verb: 'get', Key: key });
    if ('keys' in outcome) return { kind: 'taken', token: BigInt(outcome.keys.at(-1)!.ModifyIndex) };
    const isDelayed = waits && outcome.why.endsWith('due to lock delay');
    if (isDelayed) this.#spare.set(attempt, Session);
    else await this.#client.destroySession(Session);
    // Who was first may be a request of this attempt whose connection broke.
    return (await look()) ?? (isDelayed ? { ...busy, retryAfterMs: DELAYED_MS } : busy);
  }

  async renew(name: string, token: bigint, ttlMs: number, _mayShorten?: boolean, attempt?: string): Promise<boolean> {
    const present = await this.#client.read(this.keyOf(name), ttlMs * RENEWAL_PATIENCE);
    if (present?.Session === undefined || BigInt(present.ModifyIndex) !== token) return false;
    if (attempt !== undefined && attemptIn(present) !== attempt) return false;
    return this.#renew(present.Session, ttlMs);
  }

  async release(name: string, attempt: string): Promise<boolean> {
    this.#spare.delete(attempt);
    const present = await this.#client.read(this.keyOf(name));
    if (present?.Session === undefined || attemptIn(present) !== attempt) return false;
    // The key first: one that ends with its session has the delay. A session without keys harms nobody, and ends by itself.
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
      for (let index = '0', absences = 0; waits(); ) {
        const now = await this.#change(name, index, signal);
        if (!now.isThere) yield;
        else if (now.index === index) await sleepUnlessAborted(this.#env, UNCHANGED_MS, signal);
        index = now.index;
        // Who waits for a key that is not there is answered at each write to any other.
        absences = now.isThere ? 0 : absences + 1;
        if (absences > 1) await sleepUnlessAborted(this.#env, Math.min(4 ** absences, ABSENT_MS), signal);
      }
    } finally {
      this.#listening -= 1;
      if (attempt !== undefined) this.#waiting.delete(attempt);
    }
  }

  async #change(name: string, index: string, signal: AbortSignal): ReturnType<ConsulClient['change']> {
    const question = { name, signal, until: this.#env.clock.monotonic() + WAIT_MAX_MS };
    if (index !== '0') this.#blocked.add(question);
    const answer = await this.#client.change(this.keyOf(name), index, signal);
    this.#blocked.delete(question);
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
    const present = (await this.#client.readAll(start)).filter(({ Session }) => Session !== undefined);
    return present
      .map(({ Key, ModifyIndex }) => ({
        name: decodeURIComponent(Key.slice(start.length)),
        token: BigInt(ModifyIndex),
      }))
      .filter(({ name }) => name.startsWith(prefix))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** No dot: a path with `..` in it leads elsewhere. */
  keyOf(name: string): string {
    return `${this.#prefix}/lock/${encodeURIComponent(name).replaceAll('.', '%2E')}`;
  }

  /** With all of its time, for one request. */
  async #spareOf(attempt: string, ttlMs: number): Promise<string | undefined> {
    const session = this.#spare.get(attempt);
    this.#spare.delete(attempt);
    return session !== undefined && (await this.#renew(session, ttlMs)) ? session : undefined;
  }

  async #renew(session: string, ttlMs: number): Promise<boolean> {
    const grantedMs = await this.#client.renewSession(session, ttlMs * RENEWAL_PATIENCE);
    if (grantedMs === undefined || grantedMs >= ttlMs) return grantedMs !== undefined;
    throw new EngineError(
      'unsupported',
      `the duration of a ${grantedMs} ms lease cannot be increased: use the same ttlMs each time`,
    );
  }
}

const attemptIn = ({ Value }: ConsulKey): string => Buffer.from(Value ?? '', 'base64').toString();
