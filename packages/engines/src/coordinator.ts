import type { Kv } from '@quorate/cluster/kv';
import { begin } from './api/begin.ts';
import { CoordinatorListings } from './api/listings.ts';
import { COORDINATOR } from './api/signatures.ts';
import { Admin } from './features/admin/admin.ts';
import { ADMIN } from './features/admin/signatures.ts';
import { Cache } from './features/cache/cache.ts';
import type { CacheLoader, CacheOptions } from './features/cache/options.ts';
import { CACHE } from './features/cache/signatures.ts';
import { Job, type JobHandler, type JobOptions } from './features/cron/job.ts';
import { CRON_JOB } from './features/cron/signatures.ts';
import { Ids, type IdsOptions } from './features/ids/ids.ts';
import { IDS } from './features/ids/signatures.ts';
import { SharedKv } from './features/kv/shared-kv.ts';
import { Election } from './features/lock/election.ts';
import { Lock, type LockOptions } from './features/lock/lock.ts';
import { MultiLock } from './features/lock/multi-lock.ts';
import { ELECTION, HANDLE, LOCK, MULTI_LOCK } from './features/lock/signatures.ts';
import { type OnceOptions, once } from './features/once/once.ts';
import { RequestKeys } from './features/once/request-keys.ts';
import { Outbox } from './features/outbox/outbox.ts';
import { OUTBOX } from './features/outbox/signatures.ts';
import type { QueueOptions } from './features/queue/options.ts';
import { Queue } from './features/queue/queue.ts';
import { QUEUE } from './features/queue/signatures.ts';
import type { RateLimiterOptions } from './features/rate-limit/options.ts';
import { RateLimiter } from './features/rate-limit/rate-limiter.ts';
import { RATE_LIMITER } from './features/rate-limit/signatures.ts';
import { ReadWriteLock, type ReadWriteLockOptions } from './features/read-write-lock/read-write-lock.ts';
import { Instances, type InstancesOptions } from './features/registry/instances.ts';
import { type RegisterOptions, Registration } from './features/registry/registration.ts';
import { Settings, type SettingsOptions } from './features/registry/settings.ts';
import { INSTANCES, REGISTRATION, SETTINGS } from './features/registry/signatures.ts';
import { type SagaOptions, Sagas } from './features/saga/sagas.ts';
import { SAGAS } from './features/saga/signatures.ts';
import type { Step } from './features/saga/steps.ts';
import { Semaphore, type SemaphoreOptions } from './features/semaphore/semaphore.ts';
import { SEMAPHORE } from './features/semaphore/signatures.ts';
import type { StreamOptions } from './features/stream/options.ts';
import { STREAM } from './features/stream/signatures.ts';
import { Stream } from './features/stream/stream.ts';
import { WITHIN } from './features/transactions/signatures.ts';
import { runTransaction } from './features/transactions/transaction.ts';
import { Within } from './features/transactions/within.ts';
import {
  openWorkflow,
  type WorkflowClientOf,
  type WorkflowFunctionOf,
  type WorkflowOf,
  type WorkflowOptionsOf,
} from './features/workflow/api/open.ts';
import type { Workflow } from './features/workflow/api/workflow.ts';
import type { AnyWorkflowContract } from './features/workflow/definition/contract.ts';
import type { WorkflowClientOptions, WorkflowOptions } from './features/workflow/definition/options.ts';
import type { WorkflowSignals } from './features/workflow/definition/schemas.ts';
import type { WorkflowFunction } from './features/workflow/definition/scope.ts';
import { EngineError } from './runtime/errors/engine-error.ts';
import { Startup } from './runtime/startup.ts';
import { checkCalls, checkName } from './runtime/validation/arguments.ts';
import type { StoredInput, StoredValue } from './runtime/values/stored.ts';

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
export class Coordinator<Tx = never> extends CoordinatorListings<Tx> {
  static {
    checkCalls(Coordinator, COORDINATOR);
  }

  /** Runs and pauses jobs, retries dead letters and resumes sagas by name, without the application's code. */
  get admin(): Admin<Tx> {
    return ADMIN.expose(this.context.state(Admin<Tx>));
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
    return LOCK.expose(Lock.open(this.context, checkName(name), options));
  }

  /**
   * Returns a lock on several names, which are acquired together without risk of deadlock.
   *
   * @example
   * await shared.lockAll([`account/${from}`, `account/${to}`]).run(() => transfer(from, to));
   */
  lockAll(names: readonly string[], options?: LockOptions): MultiLock<Tx> {
    return MULTI_LOCK.expose(new MultiLock(this.context, names, options));
  }

  /**
   * Returns a lock that admits either several readers or one writer.
   *
   * @example
   * await shared.readWriteLock('catalog').read.run(() => exportCatalog());
   */
  readWriteLock(name: string, options?: ReadWriteLockOptions): ReadWriteLock<Tx> {
    return HANDLE.expose(new ReadWriteLock(this.context, checkName(name), options));
  }

  /**
   * Returns a leader election. The leader holds the lock with the same name.
   *
   * @example
   * await shared.election('indexer').run(({ signal }) => runIndexer(signal));
   */
  election(name: string, options?: LockOptions): Election<Tx> {
    return ELECTION.expose(new Election(this.lock(name, options), this.context.env, this.context.warnings));
  }

  /**
   * Returns a semaphore that admits up to `size` holders across all processes.
   *
   * @example
   * await shared.semaphore('exports', { size: 3 }).run(() => exportOrders());
   */
  semaphore(name: string, options: SemaphoreOptions): Semaphore<Tx> {
    return SEMAPHORE.expose(new Semaphore(this.context, checkName(name), options)).declare();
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
    return RATE_LIMITER.expose(new RateLimiter(this.context, checkName(name), options));
  }

  /**
   * Declares a cron job. Declare it in every instance at startup; each scheduled run happens on one of them. Resolves
   * when the job is registered, retrying while the backend is unreachable.
   *
   * @example
   * await shared.cron('cleanup', { cron: '0 3 * * *' }, ({ signal }) => deleteOldRows(signal));
   */
  cron(name: string, options: JobOptions, work: JobHandler<Tx>): Promise<Job<Tx>> {
    return begin(this.context, options, () => CRON_JOB.expose(Job.start(this.context, name, options, work)));
  }

  /**
   * Runs `fn` once per key across all instances. Later calls return the stored result. Every caller, also the first,
   * receives the stored copy. If `fn` rejects, nothing is stored and the next call runs it again.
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
  async once<T>(key: string, fn: (tx: Tx) => T | Promise<T>, options: OnceOptions<Tx> = {}): Promise<StoredValue<T>> {
    return once(this.context, key, fn, options) as Promise<StoredValue<T>>;
  }

  /**
   * Deletes the stored result of a `once()` key, so that the next call runs the work again. Returns whether there was
   * one. For the keys of the middleware, use `clearIdempotencyKey()`.
   */
  clearOnce(key: string): Promise<boolean> {
    return this.requestKeys.clear(key);
  }

  /** @internal */
  get requestKeys(): RequestKeys<Tx> {
    return this.context.state(RequestKeys<Tx>);
  }

  /**
   * Returns a cache shared by all instances. One at a time calls `load` for a key. If `load` is null, `get()` takes it.
   *
   * @example
   * const rates = shared.cache('rates', (currency) => fetchRate(currency), { freshMs: 60_000 });
   * const rate = await rates.get('EUR');
   */
  cache<V>(name: string, load: CacheLoader<V> | null, options: CacheOptions): Cache<StoredValue<V>, V> {
    return CACHE.expose(new Cache(this.context, name, load as CacheLoader<StoredValue<V>> | null, options));
  }

  /**
   * Opens dynamic configuration. Its `values` are the `defaults` with the changes that any instance has `set`.
   *
   * @example
   * const flags = await shared.settings('flags', { newCheckout: false });
   * await flags.set({ newCheckout: true });
   */
  settings<T extends object>(name: string, defaults: T, options?: SettingsOptions<T>): Promise<Settings<T>> {
    const open = (): Promise<Settings<T>> => SETTINGS.expose(Settings.open(this.context, name, defaults, options));
    return begin(this.context, options, () => this.context.state(Startup).run(`settings ${name}`, open, options));
  }

  /**
   * Opens a generator of 64-bit Snowflake ids that are unique among all processes using `name`.
   *
   * @example
   * const ids = await shared.ids('orders');
   * const orderId = ids.next();
   */
  ids(name: string, options?: IdsOptions): Promise<Ids> {
    const open = (): Promise<Ids> => IDS.expose(Ids.open(this.context, name, options));
    return begin(this.context, options, open, (ids) => void ids.close());
  }

  /**
   * Registers this instance for service discovery until it deregisters or exits. `value` is any storable value.
   *
   * @example
   * await shared.register('api', { url: 'http://10.0.0.7:3000' });
   */
  register<V>(service: string, value: V, options?: RegisterOptions): Promise<Registration<V>> {
    return begin(this.context, options, () =>
      REGISTRATION.expose(Registration.open(this.context, service, value, options)),
    );
  }

  /**
   * Watches the live instances of a service. `V` is the type of their registered values.
   *
   * @example
   * const api = await shared.instances<{ url: string }>('api');
   * const urls = api.all.map(({ value }) => value.url);
   */
  instances<V = unknown>(service: string, options?: InstancesOptions<V>): Promise<Instances<V>> {
    const open = (): Promise<Instances<V>> => INSTANCES.expose(Instances.open(this.context, service, options));
    return begin(this.context, options, () =>
      this.context.state(Startup).run(`instances of ${service}`, open, options),
    );
  }

  /**
   * Returns a transactional outbox. `M` is the type of the message bodies, and `name` defaults to `outbox`. Throws
   * `unsupported` unless the backend is PostgreSQL, MySQL, SQLite or memory.
   *
   * @example
   * const outbox = shared.outbox('events');
   * await outbox.send(tx, { key: order.id, body: order });
   * void outbox.relay(({ body }) => publish(body));
   */
  outbox<M = unknown>(name: string = 'outbox'): Outbox<Tx, M> {
    return OUTBOX.expose(new Outbox(this.context, name));
  }

  /**
   * Returns a job queue. `D` is the type of the payloads, and `R` that of the results. With a `schema`, the type of
   * the payloads is inferred. Throws `unsupported` on etcd, Consul and ZooKeeper.
   *
   * @example
   * const emails = shared.queue<{ to: string }>('emails');
   * await emails.add({ to: 'ann@example.com' });
   * emails.work((job) => send(job.data));
   */
  queue<D = unknown, R = unknown, In = D>(name: string, options?: QueueOptions<In, D, R>): Queue<D, R, Tx, Tx, In> {
    return QUEUE.expose(new Queue(this.context, name, options));
  }

  /**
   * Returns an event stream: a partitioned log that several groups consume independently. `E` is the type of the
   * bodies, which a `schema` can supply. Throws `unsupported` on etcd, Consul and ZooKeeper.
   *
   * @example
   * const orders = shared.stream<{ type: string }>('orders');
   * await orders.append([{ key: order.id, body: { type: 'paid' } }]);
   * orders.consume('mail', (event) => sendMail(event.body));
   */
  stream<E = unknown, In = E>(name: string, options?: StreamOptions<In, E>): Stream<E, Tx, Tx, In> {
    return STREAM.expose(Stream.open(this.context, name, options));
  }

  /**
   * Returns the transactional key-value store, which has the API of Deno KV plus `transaction()`. Throws `unsupported`
   * unless the backend is PostgreSQL, SQLite, Quorate or memory.
   */
  kv(): Kv {
    return this.context.state(SharedKv<Tx>).get();
  }

  /**
   * Runs `work` in a SQL transaction, which commits unless `work` throws. On SQLite, `work` must be synchronous, and
   * the wait for the write lock does not block the event loop. Rejects with `unsupported` on other than SQL backends.
   */
  transaction<T>(work: (tx: Tx) => T | Promise<T>): Promise<T> {
    return runTransaction(this.context, work);
  }

  /**
   * Returns the synchronous operations that take part in an open SQLite transaction.
   *
   * @example
   * await shared.transaction((db) => shared.within(db).add(emails, { to: order.email }));
   */
  within(tx: Tx): Within<Tx> {
    return WITHIN.expose(new Within(this.context, tx));
  }

  /**
   * Defines a durable saga. If a step is refused, the earlier steps are compensated in reverse order. If this process
   * crashes, another instance with the same definition resumes its sagas.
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
    // Steps return different types, so only the caller can declare `R`.
    steps: readonly Step<Tx, I, NoInfer<R>>[],
    options: SagaOptions<Tx, I, NoInfer<R>> = {},
  ): Sagas<Tx, I, R> {
    return SAGAS.expose(new Sagas(this.context, name, steps, options));
  }

  /** Returns the runs of a contract from `defineWorkflow()`, for a process without the function. */
  workflow<C extends AnyWorkflowContract>(contract: C, options?: WorkflowClientOptions): WorkflowClientOf<C, Tx>;
  /** Defines the function of a contract from `defineWorkflow()`. */
  workflow<C extends AnyWorkflowContract, I = unknown, R = unknown>(
    contract: C,
    run: WorkflowFunctionOf<NoInfer<C>, Tx, I, R>,
    options?: NoInfer<WorkflowOptionsOf<C, Tx, I>>,
  ): WorkflowOf<C, Tx, I, R>;
  /**
   * Defines a durable workflow: a function that continues after crashes, and can wait for signals, timers and other
   * workflows. Throws `unsupported` on etcd, Consul and ZooKeeper.
   *
   * @example
   * const orders = shared.workflow('orders', async (wf, order: Order) => {
   *   await wf.step('reserve', ({ key }) => reserve(order, key));
   *   return wf.receive<Payment>('payment', { timeoutMs: 86_400_000 });
   * });
   * orders.work();
   * await orders.start(order.id, order);
   */
  workflow<I = void, R = unknown, S extends WorkflowSignals = WorkflowSignals, In = I>(
    name: string,
    run: WorkflowFunction<I, R, Tx, NoInfer<S>, NoInfer<In>> & NoInfer<StoredInput<I>>,
    options?: WorkflowOptions<Tx, S, In, I>,
  ): Workflow<In, StoredValue<R>, Tx, S>;
  workflow(named: string | AnyWorkflowContract, run?: unknown, options?: object): unknown {
    return openWorkflow(this.context, named, run, options);
  }
}
