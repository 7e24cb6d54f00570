import { checkFrom, checkKnown, checkName, type Names, warnOfSurplus } from './runtime/validation/arguments.ts';
import { Cache } from './features/cache/cache.ts';
import type { CacheLoader, CacheOptions } from './features/cache/options.ts';
import { quietWhenClosed } from './runtime/shutdown.ts';
import { type Engine, withCurrentNames, withFormerNames } from './ports/deprecated.ts';
import { EngineError } from './runtime/errors/engine-error.ts';
import { Holdings } from './runtime/async/pending-set.ts';
import { Ids, type IdsOptions } from './features/ids/ids.ts';
import { type JobStatus, listJobs } from './features/cron/history.ts';
import { Job, type JobHandler, type JobOptions } from './features/cron/job.ts';
import { Running } from './features/cron/running.ts';
import { RateLimiter, type RateLimiterOptions } from './features/rate-limit/limit.ts';
import type { LimitLine } from './features/rate-limit/limit-line.ts';
import { Limits } from './features/rate-limit/limits.ts';
import { Questions } from './features/rate-limit/questions.ts';
import { Semaphore, type SemaphoreOptions } from './features/semaphore/semaphore.ts';
import { type HeldLock, heldLocks } from './features/inspection/locks.ts';
import { type ListOptions, timeOfList } from './features/inspection/options.ts';
import { listOutboxes } from './features/inspection/outboxes.ts';
import { listSagas, type SagaStatus } from './features/inspection/sagas.ts';
import { Election } from './features/lock/election.ts';
import type { LockHandle } from './features/lock/lock-handle.ts';
import { Holds } from './features/lock/holds.ts';
import { MultiLock } from './features/lock/multi-lock.ts';
import { Lines } from './features/lock/wait-queues.ts';
import { Lock, type LockOptions, type Place } from './features/lock/lock.ts';
import { settleOwed } from './features/lock/pending-releases.ts';
import { ReadWriteLock, type ReadWriteLockOptions } from './features/lock/read-write-lock.ts';
import type { Claim } from './features/once/claims.ts';
import { beginOnce, type OnceOptions, once } from './features/once/once.ts';
import { OpenClaims } from './features/once/open-claims.ts';
import { checkOptions } from './api/known-options.ts';
import { tellingOutages } from './runtime/health/health-monitor.ts';
import { Outbox } from './features/outbox/outbox.ts';
import type { OutboxStatus } from './ports/outbox-store.ts';
import { Pace } from './runtime/limiter/concurrency-limiter.ts';
import { paceOfPool } from './runtime/limiter/request-limiters.ts';
import type { Backend, Guarantees } from './ports/backend.ts';
import { Instances, type InstancesOptions } from './features/registry/instances.ts';
import { type RegisterOptions, Registration } from './features/registry/registration.ts';
import { Settings, type SettingsOptions } from './features/registry/settings.ts';
import { type SagaOptions, Sagas } from './features/saga/sagas.ts';
import type { Step } from './features/saga/steps.ts';
import { brakeIn, holdingsIn } from './runtime/process/signals.ts';
import { type EngineEnv, limited } from './runtime/async/time.ts';

/** Options of {@link Coordinator.close}. */
export interface CloseOptions {
  /** How long to wait for work to stop before its locks are released, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number;
  /**
   * Grace period for requests with an `Idempotency-Key`, in milliseconds, before anything is stopped. During it no job
   * starts, and everything else works. It covers requests whose client has disconnected, which `server.close()` does
   * not wait for. Default 0.
   */
  readonly requestsMs?: number | undefined;
  /**
   * Grace period for running jobs, in milliseconds, before their `signal` aborts. Concurrent with `requestsMs`. Default
   * 0.
   */
  readonly jobsMs?: number | undefined;
}

const CLOSE: Names<CloseOptions> = { timeoutMs: true, requestsMs: true, jobsMs: true };
/** How long `close` waits for the engine to hear that waiters have gone, and for releases that were owed. */
const LEAVING_MS = 1000;
/** And that leases are free, whatever their own `timeoutMs`. */
const RELEASING_MS = 5000;

/**
 * Locks, jobs, rate limits and other features that the instances of an application share through one backend.
 *
 * Get one from `postgres()`, `redis()`, `memory()` or another backend function, once per process. `Tx` is the type of
 * the backend's transactions. Calls fail with an {@link EngineError}.
 *
 * @example
 * import { postgres } from 'quorate/engines/postgres';
 *
 * const shared = postgres(pool);
 * await shared.prepare();
 * await shared.lock('invoices').run(() => sendInvoices());
 */
export class Coordinator<Tx = never> implements AsyncDisposable {
  /** The underlying backend, for low-level access. */
  readonly backend: Backend<Tx>;
  /** The same, for all that asks again by itself. */
  readonly #followed: Backend<Tx>;
  readonly #env: EngineEnv;
  readonly #lines: Lines;
  readonly #limits: Limits<LimitLine>;
  readonly #running: Running;
  readonly #holdings: Holds<LockHandle<Tx>>;
  /** Calls of `once` that need no lease. */
  readonly #transactions = new Holdings<Promise<unknown>>();
  readonly #claims = new OpenClaims();
  /** The waits for those and for jobs, which later calls of `close` share. */
  #requests: Promise<void> | undefined;
  #jobs: Promise<void> | undefined;
  readonly #own: Disposable | undefined;

  /**
   * Creates a coordinator for a custom backend.
   *
   * @param env The clock, timers and random source, such as the result of `createNodeEnv()`.
   * @param own A resource to dispose of when the coordinator is closed.
   */
  constructor(backend: Backend<Tx> | Engine<Tx>, env: EngineEnv, own?: Disposable) {
    const engine = withCurrentNames(backend);
    this.backend = engine;
    this.#followed = engine.name === 'memory' ? engine : tellingOutages(env, engine);
    this.#env = env;
    this.#own = own;
    this.#running = new Running(new Pace(paceOfPool(env, engine, 'job')));
    this.#lines = new Lines(brakeIn(env));
    this.#limits = new Limits(this.#lines, Questions.to(env, engine.meters?.pool));
    // What is in memory ends with the process, and keeps nobody waiting.
    this.#holdings = engine.name === 'memory' ? new Holds() : holdingsIn(env, () => this.#stop());
  }

  /** @deprecated Use {@link Coordinator.backend}. This is the same backend with the former method names. */
  get engine(): Engine<Tx> {
    return withFormerNames(this.backend);
  }

  get #place(): Place<Tx> {
    const [lines, running, holdings] = [this.#lines, this.#running, this.#holdings];
    return { engine: this.#followed, env: this.#env, lines, running, holdings };
  }

  /** What the backend guarantees about fencing, failover and fairness. */
  get guarantees(): Guarantees {
    return this.backend.guarantees;
  }

  /** The SQL that `prepare()` runs, for use with your own migration tool. Empty if the backend needs no schema. */
  get migration(): string {
    return this.backend.migration ?? '';
  }

  /** Creates missing tables or other resources. Idempotent: call it on deployment or on every start. */
  async prepare(): Promise<void> {
    await this.#followed.prepare?.();
  }

  /**
   * Returns a distributed lock. Nothing is acquired until you call one of its methods.
   *
   * @example
   * await shared.lock('invoices').run(async ({ signal }) => {
   *   await sendInvoices({ signal });
   * });
   */
  lock(name: string, options?: LockOptions): Lock<Tx> {
    checkOptions('lock', options);
    return new Lock(this.#place, checkName(name), options);
  }

  /**
   * Lists the locks that any process holds, filtered by name prefix. Includes those that semaphores, jobs, outboxes and
   * sagas use internally.
   */
  async locks(prefix: string = '', options?: ListOptions): Promise<readonly HeldLock[]> {
    return heldLocks(this.#env, this.backend, checkName(prefix, 'prefix'), timeOfList('locks', options));
  }

  /**
   * Returns a lock on several names, which are acquired together without risk of deadlock.
   *
   * @example
   * await shared.lockAll([`account/${from}`, `account/${to}`]).run(() => transfer(from, to));
   */
  lockAll(names: readonly string[], options?: LockOptions): MultiLock<Tx> {
    checkOptions('lockAll', options);
    return new MultiLock(this.#place, names, options);
  }

  /**
   * Returns a lock that admits either several readers or one writer.
   *
   * @example
   * await shared.readWriteLock('catalog').read.run(() => exportCatalog());
   */
  readWriteLock(name: string, options?: ReadWriteLockOptions): ReadWriteLock<Tx> {
    checkOptions('readWriteLock', options);
    return new ReadWriteLock(this.#place, checkName(name), options);
  }

  /**
   * Returns a leader election. The leader holds the lock with the same name.
   *
   * @example
   * await shared.election('indexer').run(({ signal }) => runIndexer(signal));
   */
  election(name: string, options?: LockOptions): Election<Tx> {
    return new Election(this.lock(name, options), this.#env);
  }

  /**
   * Returns a semaphore that admits up to `size` holders across all processes.
   *
   * @example
   * await shared.semaphore('exports', { size: 3 }).run(() => exportOrders());
   */
  semaphore(name: string, options: SemaphoreOptions): Semaphore<Tx> {
    checkOptions('semaphore', options);
    return new Semaphore(this.#place, checkName(name), options);
  }

  /**
   * Returns a rate limiter shared by all instances: a token bucket with `{ perSecond, burst }`, or a sliding window
   * with `{ max, windowMs }`.
   *
   * @example
   * const limit = shared.limit('mail', { max: 100, windowMs: 60_000 });
   * await limit.run(() => sendMail(message));
   */
  limit(name: string, options: RateLimiterOptions): RateLimiter {
    checkOptions('limit', options);
    return new RateLimiter(this.#followed, this.#env, this.#limits, checkName(name), options);
  }

  /**
   * Declares a scheduled job. Declare it in every instance at startup; each scheduled run happens on one of them.
   * Resolves when the job is registered, retrying while the backend is unreachable.
   *
   * @example
   * await shared.job('cleanup', { cron: '0 3 * * *' }, ({ signal }) => deleteOldRows(signal));
   */
  job(name: string, options: JobOptions, work: JobHandler<Tx>): Promise<Job<Tx>> {
    // biome-ignore lint/complexity/noArguments: the types are to go on refusing it
    warnOfSurplus(arguments[3], 'job() takes its options together with the schedule, before the handler');
    return this.#begin('job', options, () => Job.start(this.#place, name, options, work));
  }

  /** Lists every job that any instance has declared, with its recent runs. */
  async jobs(options?: ListOptions): Promise<readonly JobStatus[]> {
    return listJobs(this.#env, this.backend, timeOfList('jobs', options));
  }

  /**
   * Runs `fn` once per key across all instances. Later calls return the stored result. Every caller receives it after a
   * JSON round trip, so a `Date` becomes a string. If `fn` rejects, nothing is stored and the next call runs it again.
   *
   * On a backend with transactions, writes through `tx` commit atomically with the result. On others, the work runs
   * again if the process crashes before the result is stored.
   *
   * Rejects with `in-progress` while another call runs the work, and with `mismatch` if the key was used with another
   * `body`.
   *
   * @example
   * const orderId = await shared.once(`order/${requestId}`, (tx) => insertOrder(tx, order));
   */
  async once<T>(key: string, fn: (tx: Tx) => T | Promise<T>, options: OnceOptions<Tx> = {}): Promise<T> {
    checkOptions('once', options);
    const answer = once(this.#place, key, fn, options);
    if (this.backend.joined === undefined) return answer;
    this.#transactions.add(answer);
    return answer.finally(() => this.#transactions.delete(answer));
  }

  /**
   * Returns a read-through cache shared by all instances. One instance at a time calls `load` for a key.
   *
   * @example
   * const rates = shared.cache('rates', (currency) => fetchRate(currency), { freshMs: 60_000 });
   * const rate = await rates.get('EUR');
   */
  cache<V>(name: string, load: CacheLoader<V>, options: CacheOptions): Cache<V> {
    checkOptions('cache', options);
    return new Cache(this.#place, name, load, options);
  }

  /**
   * Opens dynamic configuration. Its `values` are the `defaults` with the changes that any instance has `set`.
   *
   * @example
   * const flags = await shared.settings('flags', { newCheckout: false });
   * await flags.set({ newCheckout: true });
   */
  settings<T extends object>(name: string, defaults: T, options?: SettingsOptions<T>): Promise<Settings<T>> {
    return this.#begin('settings', options, () => Settings.open(this.#place, name, defaults, options));
  }

  /**
   * Opens a generator of 64-bit Snowflake ids that are unique among all processes using `name`.
   *
   * @example
   * const ids = await shared.ids('orders');
   * const orderId = ids.next();
   */
  ids(name: string, options?: IdsOptions): Promise<Ids> {
    return this.#begin(
      'ids',
      options,
      () => Ids.open(this.#place, name, options),
      (ids) => void ids.close(),
    );
  }

  /**
   * Registers this instance for service discovery until it deregisters or exits. `value` is any JSON value.
   *
   * @example
   * await shared.register('api', { url: 'http://10.0.0.7:3000' });
   */
  register<V>(service: string, value: V, options?: RegisterOptions): Promise<Registration<V>> {
    return this.#begin('register', options, () => Registration.open(this.#place, service, value, options));
  }

  /**
   * Watches the live instances of a service. `V` is the type of their registered values.
   *
   * @example
   * const api = await shared.instances<{ url: string }>('api');
   * const urls = api.all.map(({ value }) => value.url);
   */
  instances<V = unknown>(service: string, options?: InstancesOptions<V>): Promise<Instances<V>> {
    return this.#begin('instances', options, () => Instances.open(this.#place, service, options));
  }

  /**
   * Returns a transactional outbox. `M` is the type of the message bodies, and `name` defaults to `outbox`. Throws
   * `unsupported` unless the backend is PostgreSQL, MySQL or memory.
   *
   * @example
   * const outbox = shared.outbox('events');
   * await outbox.send(tx, { key: order.id, body: order });
   * void outbox.relay(({ body }) => publish(body));
   */
  outbox<M = unknown>(name: string = 'outbox'): Outbox<Tx, M> {
    // biome-ignore lint/complexity/noArguments: the types are to go on refusing it
    warnOfSurplus(arguments[1], 'outbox() takes only a name; pass options to relay()');
    return new Outbox(this.#place, name);
  }

  /** Lists the outboxes that contain messages. */
  async outboxes(options?: ListOptions): Promise<readonly OutboxStatus[]> {
    return listOutboxes(this.#env, this.backend, timeOfList('outboxes', options));
  }

  /**
   * Defines a durable saga. If a step is refused, the earlier steps are compensated in reverse order. If this process
   * crashes, an instance that calls `recover()` resumes its sagas.
   *
   * @example
   * const orders = shared.sagas('orders', [
   *   { name: 'reserve', run: reserveStock, compensate: releaseStock },
   *   { name: 'charge', run: chargeCard },
   * ]);
   * const result = await orders.run(order.id, order);
   */
  sagas<I = unknown, R = unknown>(
    name: string,
    // Steps give different things: what `R` is, only the caller knows.
    steps: readonly Step<Tx, I, NoInfer<R>>[],
    options: SagaOptions<Tx, I, NoInfer<R>> = {},
  ): Sagas<Tx, I, R> {
    checkOptions('sagas', options);
    return new Sagas(this.#place, name, steps, options);
  }

  /** Lists the sagas that are running or stuck, optionally only those defined under `name`. */
  async openSagas(name?: string, options?: ListOptions): Promise<readonly SagaStatus[]> {
    return listSagas(
      this.#env,
      this.backend,
      name === undefined ? undefined : checkName(name),
      timeOfList('openSagas', options),
    );
  }

  /**
   * Returns the stored result for `key`, or a claim to produce it. This is `once` for work that outlives one function
   * call.
   * @internal
   */
  async claim(
    key: string,
    fingerprint: string,
    ttlMs?: number,
    keepMs?: number,
    unfinished?: string,
  ): Promise<string | Claim> {
    const request = { key, fingerprint, keepMs, unfinished };
    return this.#claims.follow(beginOnce(this.#place, request, ttlMs === undefined ? {} : { ttlMs }));
  }

  /**
   * Shuts down gracefully, for example on SIGTERM. Waiting calls reject with `closed`, and the signals of lock holders
   * abort. Locks still held after `timeoutMs` are released, which may take up to 5 more seconds. During an outage, or
   * with a very short timeout, leases and registrations may be left to expire.
   *
   * Your database client stays open. Do not await `close()` inside a job or a delivery, because it waits for them. A
   * second call does not shorten the `jobsMs` and `requestsMs` of the first.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    checkKnown('close', options, CLOSE);
    const { timeoutMs = 10_000, requestsMs = 0, jobsMs = 0 } = options;
    checkFrom('timeoutMs', timeoutMs, 0);
    checkFrom('requestsMs', requestsMs, 0);
    checkFrom('jobsMs', jobsMs, 0);
    this.#running.isEnding = true;
    if (requestsMs > 0) this.#requests ??= limited(this.#env, requestsMs, 'requests', () => this.#claims.emptied());
    if (jobsMs > 0) this.#jobs ??= limited(this.#env, jobsMs, 'jobs', () => this.#running.runs.emptied());
    const { grace } = this;
    if (grace !== undefined) await grace;
    this.#stop();
    const open = [this.#holdings, this.#transactions, this.#running.runs];
    const isBusy = (): boolean => open.some(({ size }) => size > 0);
    const ended = async (): Promise<void> => {
      // A `once` may begin meanwhile.
      while (isBusy()) await Promise.all(open.map((each) => each.emptied()));
    };
    if (isBusy()) await limited(this.#env, timeoutMs, 'closing', ended).catch(() => {});
    // The process may end right after this, and a waiter's place would keep those behind it waiting for a lease.
    const left = limited(this.#env, LEAVING_MS, 'leaving', () => this.#lines.left());
    const release = async (): Promise<void> => {
      await Promise.allSettled([left, ...[...this.#holdings].map((held) => held.release())]);
      const owed = settleOwed(this.#followed.leases);
      if (owed !== undefined) await limited(this.#env, LEAVING_MS, 'releasing', () => owed);
    };
    await Promise.allSettled([left, limited(this.#env, RELEASING_MS, 'releasing', release)]);
    this.#lines.endClosing();
    this.backend.disconnect?.();
    this.#own?.[Symbol.dispose]();
  }

  /**
   * Settles when the grace periods of `close` have ended.
   * @internal
   */
  protected get grace(): Promise<unknown> | undefined {
    const waits = [this.#requests, this.#jobs].filter((each) => each !== undefined);
    return waits.length === 0 ? undefined : Promise.allSettled(waits);
  }

  #stop(): void {
    const reason = new EngineError('closed', 'the coordinator is closing or has been closed');
    this.#lines.close(reason);
    for (const held of this.#holdings) held.interrupt(reason);
  }

  /** What lasts until `close` cannot begin after it. `end`: for what `close` would leave, and its caller does not get. */
  #begin<T>(
    call: Parameters<typeof checkOptions>[0],
    options: object | undefined,
    open: () => Promise<T>,
    end?: (begun: T) => void,
  ): Promise<T> {
    const { closing } = this.#lines;
    const begin = async (): Promise<T> => {
      checkOptions(call, options);
      if (closing.aborted) await this.#lines.refuse();
      let begun: T | undefined;
      try {
        begun = await open();
        return begun;
      } finally {
        if (closing.aborted && begun !== undefined) end?.(begun);
        // Whatever else went wrong meanwhile.
        closing.throwIfAborted();
      }
    };
    return quietWhenClosed(begin());
  }

  /** Calls `close()` with the default options. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
