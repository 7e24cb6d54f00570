import { Instant, reasonOf } from '@quorate/patterns/base';
import type { RecordStore } from '../../ports/backend.ts';
import { sleepUnlessAborted, withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { randomId } from '../../runtime/random-id.ts';
import { checkJson, checkName } from '../../runtime/validation/arguments.ts';
import { Election } from '../lock/election.ts';
import { holderOf } from '../lock/holder.ts';
import { Lock } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { ttlOn } from '../lock/ttl.ts';
import { WaitQueues } from '../lock/wait-queues.ts';

/** Options of `shared.register()`. */
export interface RegisterOptions {
  /** An id that is unique within the service. If another instance has it, `register()` waits. Random by default. */
  readonly id?: string;
  /** How long the instance stays listed after a crash, in milliseconds. Default 10,000. */
  readonly ttlMs?: number;
}

/** What others read of an instance. */
export interface Registered<V> {
  readonly value: V;
  readonly ttlMs: number;
}

/** Two records for each instance: what it says of itself, which is read when it changes, and a sign of life, of which only the revision counts. */
export const valuesOf = (service: string): string => `instances/${service}/value/`;
export const signsOf = (service: string): string => `instances/${service}/sign/`;

/** A part of the lease: three signs may be lost. */
const SIGN = 0.25;
const AGAIN_MS = 200;
/** One finds what another has left, which that may remove before the second. */
const WRITES_MAX = 3;
/** The engine may still be away. */
const TIDY_MS = 1000;
/** After an error that takes somebody to mend it. */
const REFUSED_MS = 1000;
/** So many signs later the records of who has vanished may be removed by the engine, should nobody have done it. */
const SIGNS_KEPT = 200;

const TAKEN =
  'another instance has this id, or a slow backend still holds an earlier attempt of this one. Stop the other instance, or use a unique id for each';

export function checkService(service: string): string {
  checkName(service, 'service');
  if (service.includes('/')) throw invalid(`service must not contain "/": ${service}`);
  return service;
}

const isLost = (error: unknown): boolean => error instanceof EngineError && error.code === 'lease-lost';

/** A record that this instance writes, whatever its last revision was. */
class Shown {
  readonly key: string;
  #revision = 0n;

  constructor(key: string) {
    this.key = key;
  }

  /** False when it was not there as this instance had left it. */
  async write(records: RecordStore, term: LockHandle<unknown>, value: unknown): Promise<boolean> {
    const bytes = new TextEncoder().encode(JSON.stringify(value));
    const wasThere = this.#revision !== 0n;
    for (let attempt = 0; attempt < WRITES_MAX; attempt++) {
      const answer = await records.put(this.key, bytes, this.#revision, term, 'kept');
      this.#revision = answer.revision;
      if (answer.stored) return wasThere && attempt === 0;
    }
    return false;
  }

  /** Needs no lease. */
  async removeUnlessChanged(records: RecordStore): Promise<boolean> {
    return this.#revision !== 0n && (await records.put(this.key, undefined, this.#revision)).stored;
  }

  async remove(records: RecordStore, term: LockHandle<unknown> | undefined): Promise<void> {
    const { stored, revision } = await records.put(this.key, undefined, this.#revision, term);
    // On etcd a record gets another revision when it is told to expire.
    if (!stored && revision !== 0n) await records.put(this.key, undefined, revision, term);
  }
}

/** This instance's entry in the service registry. Create it with `shared.register()`. */
export class Registration<V> implements AsyncDisposable {
  /** The name of the service. */
  readonly service: string;
  /** The id of this instance. */
  readonly id: string;
  /** One that was drawn nobody else has: it waits at most for an attempt of its own that came late. */
  readonly #isIdGiven: boolean;
  readonly #context: Context<unknown>;
  readonly #ttlMs: number;
  readonly #ending = new AbortController();
  /** As JSON: the application may change its object, and give it again. */
  #value: string;
  /** The last one that the engine took. */
  #taken: string | undefined;
  #warning: string | undefined;
  /** Its sign and its value, which stay when a lease is lost. */
  #left: readonly Shown[] = [];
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
      // `close` waits for what is held; this goes on under a lease that counts as lost, too.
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
    this.#value = checkJson('value', value);
    this.#context = context;
    this.#ttlMs = ttlOn(context.backend, ttlMs);
  }

  /**
   * Replaces the registered value. Other instances see it shortly afterwards. If the backend refuses it, a warning is
   * emitted and the previous value stays.
   */
  update(value: V): void {
    this.#value = checkJson('value', value);
    this.#change.abort();
  }

  /** Removes the instance from the registry. Idempotent. */
  async deregister(): Promise<void> {
    this.#ending.abort();
    await this.#running;
  }

  /** @deprecated Use {@link Registration.deregister}. */
  end(): Promise<void> {
    return this.deregister();
  }

  /** Calls `deregister()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.deregister();
  }

  async #run(seen: () => void): Promise<void> {
    const { env } = this.#context;
    const { signal } = this.#ending;
    // Only one can write under it in any case, and an instance that lives must not be kept from its own id.
    const lock = new Lock(this.#context, this.#name, { ttlMs: this.#ttlMs }, { mayOverlap: true });
    let isSeen = false;
    const show = (term: LockHandle<unknown>): Promise<void> =>
      this.#show(term, () => {
        isSeen = true;
        seen();
      });
    for (;;) {
      try {
        return await new Election(lock, env).run(show, { signal });
      } catch (error) {
        if (signal.aborted || (error instanceof EngineError && error.code === 'closed')) return;
        // From then on no caller waits who could be told, and the instance lives.
        if (!isSeen) throw error;
        this.#warn('could not register and keeps retrying', error);
        await sleepUnlessAborted(env, REFUSED_MS, signal, this.#context.shutdown.closing);
      }
    }
  }

  /** Unless another has its id by now. */
  async #tidy(): Promise<void> {
    const records = withTimeouts(this.#context.env, this.#context.backend.records, TIDY_MS);
    for (const each of this.#left) if (!(await each.removeUnlessChanged(records).catch(() => false))) return;
  }

  get #name(): string {
    return valuesOf(this.service) + this.id;
  }

  /** Once the lease of one that has died would be over. */
  #warnIfTaken(): Disposable {
    const { env } = this.#context;
    const queues = this.#context.state(WaitQueues);
    return env.timers.at(Instant.add(env.clock.monotonic(), 1.5 * this.#ttlMs), () => {
      if (this.#isIdGiven && (queues.isHeldElsewhere(this.#name) || queues.hasWaiters(this.#name)))
        this.#warn('is waiting to register', TAKEN);
    });
  }

  #warn(what: string, error: unknown): void {
    const warning = `instance ${this.id} of ${this.service} ${what}: ${reasonOf(error)}`;
    if (warning !== this.#warning) globalThis.process?.emitWarning?.(warning, { code: 'QUORATE_REGISTRY' });
    this.#warning = warning;
  }

  /** Gives what the engine has afterwards: `present`, or else what it took last. `written`: what it has now. */
  async #say(write: (value: string) => Promise<unknown>, present: string, written?: string): Promise<string> {
    try {
      await write(present);
      this.#taken = present;
      this.#warning = undefined;
      return present;
    } catch (error) {
      const taken = this.#taken ?? present;
      if (taken === present || !(error instanceof EngineError && error.code === 'refused')) throw error;
      this.#warn('is still listed with its previous value', error);
      if (written !== taken) await write(taken);
      return taken;
    }
  }

  async #isOver({ name, token }: LockHandle<unknown>): Promise<boolean> {
    const { env, backend } = this.#context;
    const holder = await withTimeout(env, this.#ttlMs, `looking up the holder of ${name}`, () =>
      holderOf(backend.leases, name),
    );
    return holder !== 'unknown' && holder !== token;
  }

  async #show(term: LockHandle<unknown>, seen: () => void): Promise<void> {
    const { env, backend, shutdown } = this.#context;
    const records = withTimeouts(env, backend.records);
    const [value, sign] = [valuesOf, signsOf].map((keysOf) => new Shown(keysOf(this.service) + this.id));
    const write = (text: string): Promise<boolean> =>
      value!.write(records, term, { value: JSON.parse(text), ttlMs: this.#ttlMs } satisfies Registered<V>);
    const signMs = this.#ttlMs * SIGN;
    // The engine may have a lease still that is lost by this process's count: etcd gives each its full time when it starts. Nobody gets the id until then, so signs go on
    // for as long as the engine takes them.
    const ends = (): AbortSignal[] =>
      isLost(term.signal.reason) ? [this.#ending.signal, shutdown.closing] : [term.signal];
    for (let count = 0, written: string | undefined; !ends().some(({ aborted }) => aborted); ) {
      try {
        // PostgreSQL takes them under a lease that is over, too, until somebody else has the id. So it is taken again, and what is shown stays meanwhile.
        if (isLost(term.signal.reason) && (await this.#isOver(term))) return;
        const present = this.#value;
        if (this.#change.signal.aborted) this.#change = new AbortController();
        if (written !== present) written = await this.#say(write, present, written);
        // Others remove what they count as gone; then all of it is written again.
        if (!(await sign!.write(records, term, {}))) written = undefined;
        this.#left = [sign!, value!];
        if (count % (SIGNS_KEPT / 2) === 0)
          for (const each of [value!, sign!]) await records.expire?.(each.key, SIGNS_KEPT * signMs);
        count += 1;
        seen();
        await sleepUnlessAborted(env, written === undefined ? 0 : signMs, ...ends(), this.#change.signal);
      } catch (error) {
        if (isLost(error) && term.signal.aborted) break;
        if (!(isLost(error) || (error instanceof EngineError && error.retryable))) throw error;
        // The lost answer may be the one that said so.
        written = undefined;
        await sleepUnlessAborted(env, AGAIN_MS, ...ends());
      }
    }
    // When the lease is lost, whoever has it next writes there, or others remove it. An id that was drawn has no next but this instance.
    const isEnding = this.#ending.signal.aborted || shutdown.closing.aborted;
    const under = isEnding && !this.#isIdGiven ? undefined : term;
    let isRefused = false;
    for (const each of [value!, sign!]) {
      const error = await each.remove(records, under).catch((thrown: unknown) => thrown);
      isRefused = isLost(error);
      // Each question to a silent engine keeps the process for seconds more.
      if (shutdown.closing.aborted && Object(error).code === 'timed-out') break;
    }
    if (isEnding && !isRefused) this.#left = [];
  }
}
