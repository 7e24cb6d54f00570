import { after } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import type { RecordStore, StoredRecord } from '../../ports/backend.ts';
import { retry } from '../../runtime/async/retry.ts';
import { sleepUnlessAborted, withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { StopOptions } from '../../runtime/stop-signal.ts';
import { checkName } from '../../runtime/validation/arguments.ts';
import { deserialise, serialise } from '../../runtime/values/format.ts';
import { RECORD_MAX_BYTES } from '../../runtime/values/size.ts';
import { type Values, WITHOUT_CODEC } from '../../runtime/values/values.ts';
import { Election } from '../lock/election.ts';
import { holderOf } from '../lock/holder.ts';
import { Lock } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { ttlOn } from '../lock/ttl.ts';
import { WaitQueues } from '../lock/wait-queues.ts';

/** Options of `shared.register()`. */
export interface RegisterOptions extends StopOptions {
  /** An id that is unique within the service. If another instance has it, `register()` waits. Random by default. */
  readonly id?: string;
  /** How long the instance stays listed after a crash, in milliseconds. Default 10,000. */
  readonly ttlMs?: number;
}

/** The content of an instance's value record. */
export interface Registered<V> {
  readonly value: V;
  readonly ttlMs: number;
}

/** Decodes a value record. One that the Consul gateway marked as permanent has no lease, and an infinite `ttlMs`. */
export function registeredIn<V>(values: Values, { value }: StoredRecord): Registered<V> | undefined {
  try {
    const found = values.unpack<Registered<V> & { readonly permanent?: boolean }>(
      JSON.parse(new TextDecoder().decode(value)),
      ['value'],
      'inspect',
    );
    if (found.ttlMs > 0) return found;
    return found.permanent === true ? { value: found.value, ttlMs: Number.POSITIVE_INFINITY } : undefined;
  } catch {
    return undefined;
  }
}

export const INSTANCES = 'instances/';

/**
 * Each instance has two records: its value, which observers read when it changes, and its heartbeat, of which only the
 * revision matters.
 */
export const valuesOf = (service: string): string => `${INSTANCES}${service}/value/`;
export const heartbeatsOf = (service: string): string => `${INSTANCES}${service}/sign/`;

/** The heartbeat interval as a fraction of the TTL, so three heartbeats may be lost. */
const HEARTBEAT_FRACTION = 0.25;
const RETRY_MS = 200;
/** The first write may find a predecessor's record, which the predecessor may delete before the second. */
const WRITES_MAX = 3;
/** The timeout of the final cleanup, during which the backend may still be unreachable. */
const CLEANUP_MS = 1000;
/** The delay after an error that needs an operator. */
const REFUSED_MS = 1000;
/** After this many missed heartbeats the backend may expire the records, if no observer has deleted them. */
const HEARTBEATS_KEPT = 200;

const ID_IN_USE =
  'another instance has this id, or a slow backend still holds an earlier attempt of this one. Stop the other instance, or use a unique id for each';

export function checkService(service: string): string {
  checkName(service, 'service');
  if (service.includes('/')) throw invalid(`service must not contain "/": ${service}`);
  return service;
}

const isLost = (error: unknown): boolean => error instanceof EngineError && error.code === 'lease-lost';

/** A record that this instance overwrites, whatever its revision. */
class OwnRecord {
  readonly key: string;
  /** Whether the last write has also set the expiry. */
  #hasNewExpiry = false;
  #revision = 0n;

  constructor(key: string) {
    this.key = key;
  }

  /** Returns false if the record was missing or had been changed by another process. */
  async write(
    records: RecordStore,
    term: LockHandle<unknown>,
    value: unknown,
    expiry: 'kept' | number,
  ): Promise<boolean> {
    const bytes = new TextEncoder().encode(JSON.stringify(value));
    const wasThere = this.#revision !== 0n;
    for (let attempt = 0; attempt < WRITES_MAX; attempt++) {
      const result = await records.put(this.key, bytes, this.#revision, term, expiry);
      this.#revision = result.revision;
      this.#hasNewExpiry = result.stored && result.ttlApplied === true;
      if (result.stored) return wasThere && attempt === 0;
    }
    return false;
  }

  /** Sends no request if the last write has just set the expiry. */
  async expire(records: RecordStore, afterMs: number): Promise<void> {
    if (!this.#hasNewExpiry) await records.expire?.(this.key, afterMs);
    this.#hasNewExpiry = false;
  }

  /** Works without the lease. */
  async removeUnlessChanged(records: RecordStore): Promise<boolean> {
    return this.#revision !== 0n && (await records.put(this.key, undefined, this.#revision)).stored;
  }

  async remove(records: RecordStore, term: LockHandle<unknown> | undefined): Promise<void> {
    const { stored, revision } = await records.put(this.key, undefined, this.#revision, term);
    // On etcd, setting an expiry changes the revision.
    if (!stored && revision !== 0n) await records.put(this.key, undefined, revision, term);
  }
}

/** This instance's entry in the service registry. Create it with `shared.register()`. */
export class Registration<V> implements AsyncDisposable {
  /** The name of the service. */
  readonly service: string;
  /** The id of this instance. */
  readonly id: string;
  /** A random id has no other holder. It can only wait for a late request of its own. */
  readonly #isIdGiven: boolean;
  readonly #context: Context<unknown>;
  readonly #ttlMs: number;
  readonly #ending = new AbortController();
  /** Kept as JSON, because the application may modify its object and pass it again. */
  #value: string;
  /** The last value that the backend accepted. */
  #accepted: string | undefined;
  #warning: string | undefined;
  /** The heartbeat and value records, which remain when the lease is lost. */
  #left: readonly OwnRecord[] = [];
  /** Aborts when the value has changed. */
  #change = new AbortController();
  #running: Promise<void> = Promise.resolve();

  /** Resolves when the entry is visible. Retries during an outage, and waits while the id is in use. @internal */
  static async open<Tx, V>(
    context: Context<Tx>,
    service: string,
    value: V,
    options: RegisterOptions = {},
  ): Promise<Registration<V>> {
    const registration = new Registration(context as unknown as Context<unknown>, service, value, options);
    const warning = registration.#warnIfTaken();
    await new Promise<void>((resolve, reject) => {
      // `close()` waits only for held locks, and this also continues after a loss, so it is tracked separately.
      registration.#running = context.shutdown.track(registration.#run(resolve).finally(() => registration.#tidy()));
      registration.#running.then(resolve, reject);
    }).finally(() => warning[Symbol.dispose]());
    return registration;
  }

  private constructor(context: Context<unknown>, service: string, value: V, { id, ttlMs }: RegisterOptions) {
    this.service = checkService(service);
    this.id = id === undefined ? randomId(context.env) : checkName(id, 'id');
    this.#isIdGiven = id !== undefined;
    checkName(`${service}/${this.id}`, 'the service name and id together');
    this.#value = serialise('value', value, { maxBytes: RECORD_MAX_BYTES });
    this.#context = context;
    this.#ttlMs = ttlOn(context.backend, ttlMs);
  }

  /**
   * Replaces the registered value. Other instances see it shortly afterwards. If the backend refuses it, a warning is
   * emitted and the previous value stays.
   */
  update(value: V): void {
    this.#value = serialise('value', value, { maxBytes: RECORD_MAX_BYTES });
    this.#change.abort();
  }

  /** Removes the instance from the registry. Idempotent. */
  async deregister(): Promise<void> {
    this.#ending.abort();
    await this.#running;
  }

  /** Calls `deregister()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.deregister();
  }

  async #run(seen: () => void): Promise<void> {
    const { env } = this.#context;
    const { signal } = this.#ending;
    // Overlap is harmless, because writes are fenced, and a live instance must not be locked out of its own id.
    const lock = new Lock(this.#context, this.#name, { ttlMs: this.#ttlMs }, { mayOverlap: true });
    let isRegistered = false;
    const publish = (term: LockHandle<unknown>): Promise<void> =>
      this.#publish(term, () => {
        isRegistered = true;
        seen();
      });
    const isStopped = (error: unknown): boolean =>
      signal.aborted || (error instanceof EngineError && error.code === 'closed');
    const retryIf = (error: unknown): boolean => {
      // Once registered there is no caller left to reject, and the instance is still alive.
      if (isStopped(error) || !isRegistered) return false;
      this.#warn('could not register and keeps retrying', error);
      return true;
    };
    const campaign = (): Promise<void> => new Election(lock, env).run(publish, { signal });
    try {
      await retry(env, campaign, { delayMs: REFUSED_MS, retryIf, signals: [signal, this.#context.shutdown.closing] });
    } catch (error) {
      if (!isStopped(error)) throw error;
    }
  }

  /** Deletes the remaining records, unless another instance has taken over the id. */
  async #tidy(): Promise<void> {
    const records = withTimeouts(this.#context.env, this.#context.backend.records, CLEANUP_MS);
    for (const each of this.#left) if (!(await each.removeUnlessChanged(records).catch(() => false))) return;
  }

  get #name(): string {
    return valuesOf(this.service) + this.id;
  }

  /** Warns once the lease of a crashed predecessor would have expired. */
  #warnIfTaken(): Disposable {
    const { env } = this.#context;
    const queues = this.#context.state(WaitQueues);
    return after(env, 1.5 * this.#ttlMs, () => {
      if (this.#isIdGiven && (queues.isHeldElsewhere(this.#name) || queues.hasWaiters(this.#name)))
        this.#warn('is waiting to register', ID_IN_USE);
    });
  }

  #warn(what: string, error: unknown): void {
    const warning = `instance ${this.id} of ${this.service} ${what}: ${reasonOf(error)}`;
    if (warning !== this.#warning) this.#context.warnings.emit('QUORATE_REGISTRY', warning);
    this.#warning = warning;
  }

  /**
   * Writes `present`, or the last accepted value if the backend refuses it. Returns the value that is stored
   * afterwards. `written` is the one stored now.
   */
  async #say(write: (value: string) => Promise<unknown>, present: string, written?: string): Promise<string> {
    try {
      await write(present);
      this.#accepted = present;
      this.#warning = undefined;
      return present;
    } catch (error) {
      const accepted = this.#accepted ?? present;
      if (accepted === present || !(error instanceof EngineError && error.code === 'refused')) throw error;
      this.#warn('is still listed with its previous value', error);
      if (written !== accepted) await write(accepted);
      return accepted;
    }
  }

  async #isOver({ name, token }: LockHandle<unknown>): Promise<boolean> {
    const { env, backend } = this.#context;
    const holder = await withTimeout(env, this.#ttlMs, `looking up the holder of ${name}`, () =>
      holderOf(backend.leases, name),
    );
    return holder !== token;
  }

  async #publish(term: LockHandle<unknown>, seen: () => void): Promise<void> {
    const { env, backend, shutdown } = this.#context;
    const records = withTimeouts(env, backend.records);
    const [value, heartbeat] = [valuesOf, heartbeatsOf].map((keysOf) => new OwnRecord(keysOf(this.service) + this.id));
    // The Consul and DNS gateways can only read plain text, so an application with a codec may register without it.
    const format = this.#context.values.hasCodec ? this.#context.values : WITHOUT_CODEC;
    const write = (text: string, expiry: 'kept' | number): Promise<boolean> =>
      value!.write(
        records,
        term,
        format.pack<Registered<unknown>>({ value: deserialise(text), ttlMs: this.#ttlMs }, ['value']),
        expiry,
      );
    const heartbeatMs = this.#ttlMs * HEARTBEAT_FRACTION;
    const keepMs = HEARTBEATS_KEPT * heartbeatMs;
    // The backend may keep a lease that this process considers lost: etcd restarts every TTL when it starts. No other
    // instance can get the id until then, so heartbeats continue for as long as the backend accepts them.
    const ends = (): AbortSignal[] =>
      isLost(term.signal.reason) ? [this.#ending.signal, shutdown.closing] : [term.signal];
    for (let count = 0, written: string | undefined; !ends().some(({ aborted }) => aborted);) {
      try {
        // Some backends accept fenced writes after an expiry, until there is a new holder. Acquire the lease again in
        // that case, and leave the records in place.
        if (isLost(term.signal.reason) && (await this.#isOver(term))) return;
        const present = this.#value;
        if (this.#change.signal.aborted) this.#change = new AbortController();
        const expiry = count % (HEARTBEATS_KEPT / 2) === 0 ? keepMs : 'kept';
        if (written !== present) written = await this.#say((text) => write(text, expiry), present, written);
        // An observer may have deleted the records. The value is then written again.
        if (!(await heartbeat!.write(records, term, {}, expiry))) written = undefined;
        this.#left = [heartbeat!, value!];
        if (expiry !== 'kept') for (const each of [value!, heartbeat!]) await each.expire(records, expiry);
        count += 1;
        seen();
        await sleepUnlessAborted(env, written === undefined ? 0 : heartbeatMs, ...ends(), this.#change.signal);
      } catch (error) {
        if (isLost(error) && term.signal.aborted) break;
        if (!(isLost(error) || isTransient(error))) throw error;
        // The lost response may have been the one that reported a deletion.
        written = undefined;
        await sleepUnlessAborted(env, RETRY_MS, ...ends());
      }
    }
    // After a loss, the next holder overwrites the records, or observers delete them. A random id has no next holder,
    // so no fence is needed.
    const isEnding = this.#ending.signal.aborted || shutdown.closing.aborted;
    const under = isEnding && !this.#isIdGiven ? undefined : term;
    let isRefused = false;
    for (const each of [value!, heartbeat!]) {
      const error = await each.remove(records, under).catch((thrown: unknown) => thrown);
      isRefused = isLost(error);
      // Each request to a silent backend would delay the exit by several seconds.
      if (shutdown.closing.aborted && Object(error).code === 'timed-out') break;
    }
    if (isEnding && !isRefused) this.#left = [];
  }
}
