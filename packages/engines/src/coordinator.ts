import { checkFrom, checkKnown, checkName, type Names, warnOfSurplus } from './arguments.ts';
import { Cache } from './cache/cache.ts';
import type { CacheLoader, CacheOptions } from './cache/options.ts';
import { quietWhenClosed } from './closing.ts';
import { type Engine, withCurrentNames, withFormerNames } from './deprecated-ports.ts';
import { EngineError } from './engine-error.ts';
import { Holdings } from './holdings.ts';
import { Ids, type IdsOptions } from './ids/ids.ts';
import { type JobStatus, listJobs } from './jobs/history.ts';
import { Job, type JobHandler, type JobOptions } from './jobs/job.ts';
import { Running } from './jobs/running.ts';
import { RateLimiter, type RateLimiterOptions } from './limit/limit.ts';
import type { LimitLine } from './limit/limit-line.ts';
import { Limits } from './limit/limits.ts';
import { Questions } from './limit/questions.ts';
import { Semaphore, type SemaphoreOptions } from './limit/semaphore.ts';
import { type HeldLock, heldLocks } from './lists/locks.ts';
import { type ListOptions, timeOfList } from './lists/options.ts';
import { listOutboxes } from './lists/outboxes.ts';
import { listSagas, type SagaStatus } from './lists/sagas.ts';
import { Election } from './lock/election.ts';
import type { LockHandle } from './lock/held.ts';
import { Holds } from './lock/holds.ts';
import { MultiLock } from './lock/joint-lock.ts';
import { Lines } from './lock/line.ts';
import { Lock, type LockOptions, type Place } from './lock/lock.ts';
import { settleOwed } from './lock/owed.ts';
import { ReadWriteLock, type ReadWriteLockOptions } from './lock/read-write-lock.ts';
import type { Claim } from './once/claims.ts';
import { beginOnce, type OnceOptions, once } from './once/once.ts';
import { OpenClaims } from './once/open-claims.ts';
import { checkOptions } from './options.ts';
import { tellingOutages } from './outages.ts';
import { Outbox } from './outbox/outbox.ts';
import type { OutboxStatus } from './outbox/outbox-store.ts';
import { Pace } from './pace.ts';
import { paceOfPool } from './pool-pace.ts';
import type { Backend, Guarantees } from './ports.ts';
import { Instances, type InstancesOptions } from './registry/instances.ts';
import { type RegisterOptions, Registration } from './registry/registration.ts';
import { Settings, type SettingsOptions } from './registry/settings.ts';
import { type SagaOptions, Sagas } from './saga/sagas.ts';
import type { Step } from './saga/steps.ts';
import { brakeIn, holdingsIn } from './termination.ts';
import { type EngineEnv, limited } from './world.ts';

export interface CloseOptions {
  /** Default 10,000. */
  readonly timeoutMs?: number;
  /** Before anything is stopped: how long requests with an `Idempotency-Key` get to end. Meanwhile no job begins, and all else works. `server.close` does not wait for those whose client has left. Default 0. */
  readonly requestsMs?: number | undefined;
  /** The same, at the same time, for jobs that are running: their `signal` does not abort for that long. Default 0. */
  readonly jobsMs?: number | undefined;
}

const CLOSE: Names<CloseOptions> = { timeoutMs: true, requestsMs: true, jobsMs: true };
/** How long `close` waits for the engine to hear that waiters have gone, and for releases that were owed. */
const LEAVING_MS = 1000;
/** And that leases are free, whatever their own `timeoutMs`. */
const RELEASING_MS = 5000;

/** What all instances of an application share through one engine. Make one per process and keep it. */
export class Coordinator<Tx = never> implements AsyncDisposable {
  /** The ports below, for what is not here. */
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

  /** `own`: what goes with it when it is closed. */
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

  /** What holds on this engine. */
  get guarantees(): Guarantees {
    return this.backend.guarantees;
  }

  /** What `prepare` does, as text, for those who change their database in their own way. Empty when the engine needs nothing. */
  get migration(): string {
    return this.backend.migration ?? '';
  }

  /** Creates what the engine needs, such as tables, unless it is there. To be called once when the application is deployed, or at each start. */
  async prepare(): Promise<void> {
    await this.#followed.prepare?.();
  }

  /** One holder at a time. */
  lock(name: string, options?: LockOptions): Lock<Tx> {
    checkOptions('lock', options);
    return new Lock(this.#place, checkName(name), options);
  }

  /** What anybody holds now, on any machine, under names that begin so: also what is beneath semaphores, jobs, outboxes and sagas. */
  async locks(prefix: string = '', options?: ListOptions): Promise<readonly HeldLock[]> {
    return heldLocks(this.#env, this.backend, checkName(prefix, 'prefix'), timeOfList('locks', options));
  }

  /** One holder at a time of all these names, and of each. */
  lockAll(names: readonly string[], options?: LockOptions): MultiLock<Tx> {
    checkOptions('lockAll', options);
    return new MultiLock(this.#place, names, options);
  }

  /** Many readers, or one writer. */
  readWriteLock(name: string, options?: ReadWriteLockOptions): ReadWriteLock<Tx> {
    checkOptions('readWriteLock', options);
    return new ReadWriteLock(this.#place, checkName(name), options);
  }

  /** One leader at a time, for as long as it lives. It has the lock of that name. */
  election(name: string, options?: LockOptions): Election<Tx> {
    return new Election(this.lock(name, options), this.#env);
  }

  /** As many holders at a time as its `size`. */
  semaphore(name: string, options: SemaphoreOptions): Semaphore<Tx> {
    checkOptions('semaphore', options);
    return new Semaphore(this.#place, checkName(name), options);
  }

  /** What all instances together may do in a time: `{ perSecond, burst }`, or strictly, `{ max, windowMs }`. */
  limit(name: string, options: RateLimiterOptions): RateLimiter {
    checkOptions('limit', options);
    return new RateLimiter(this.#followed, this.#env, this.#limits, checkName(name), options);
  }

  /**
   * Does `work` once for each time of a schedule, on one of all instances that ask for it, which each does when it starts. Resolves when the engine knows of the job;
   * goes on trying while it is away.
   */
  job(name: string, options: JobOptions, work: JobHandler<Tx>): Promise<Job<Tx>> {
    // biome-ignore lint/complexity/noArguments: the types are to go on refusing it
    warnOfSurplus(arguments[3], 'job() takes its options with its schedule, before the work');
    return this.#begin('job', options, () => Job.start(this.#place, name, options, work));
  }

  /** All jobs that any instance has ever asked for, and their last runs. */
  async jobs(options?: ListOptions): Promise<readonly JobStatus[]> {
    return listJobs(this.#env, this.backend, timeOfList('jobs', options));
  }

  /**
   * Does the work for a key once, on any machine: who comes later gets the first one's answer. All get it as JSON keeps it, a `Date` as text. Rejects with `in-progress` while it is being done,
   * and with `mismatch` when the key came with another `body`. When `fn` rejects, nothing is kept and the next one does it. On an engine with transactions, what
   * `fn` writes through `tx` and the answer are committed together or not at all; on others a process that dies in the middle leaves the work to be done again.
   */
  async once<T>(key: string, fn: (tx: Tx) => T | Promise<T>, options: OnceOptions<Tx> = {}): Promise<T> {
    checkOptions('once', options);
    const answer = once(this.#place, key, fn, options);
    if (this.backend.joined === undefined) return answer;
    this.#transactions.add(answer);
    return answer.finally(() => this.#transactions.delete(answer));
  }

  /** What one instance fetches for all: see `CacheOptions`. `load` gets the key, and a signal that aborts when it has taken too long, and at `close`. */
  cache<V>(name: string, load: CacheLoader<V>, options: CacheOptions): Cache<V> {
    checkOptions('cache', options);
    return new Cache(this.#place, name, load, options);
  }

  /** Configuration that follows: `values` are the `defaults` with what anybody has `set`, and change in all instances. */
  settings<T extends object>(name: string, defaults: T, options?: SettingsOptions<T>): Promise<Settings<T>> {
    return this.#begin('settings', options, () => Settings.open(this.#place, name, defaults, options));
  }

  /** Makes ids of 64 bits that no other process makes under this name: each has a number of its own in them, for as long as it lives. */
  ids(name: string, options?: IdsOptions): Promise<Ids> {
    return this.#begin(
      'ids',
      options,
      () => Ids.open(this.#place, name, options),
      (ids) => void ids.close(),
    );
  }

  /** Lets others know of this instance, and what it says of itself, for as long as it lives. */
  register<V>(service: string, value: V, options?: RegisterOptions): Promise<Registration<V>> {
    return this.#begin('register', options, () => Registration.open(this.#place, service, value, options));
  }

  /** Those who have registered for a service, and live. `V`: what they say of themselves. */
  instances<V = unknown>(service: string, options?: InstancesOptions<V>): Promise<Instances<V>> {
    return this.#begin('instances', options, () => Instances.open(this.#place, service, options));
  }

  /** Messages that are written in a transaction of the application and delivered once that has committed. `M`: their bodies. */
  outbox<M = unknown>(name: string = 'outbox'): Outbox<Tx, M> {
    // biome-ignore lint/complexity/noArguments: the types are to go on refusing it
    warnOfSurplus(arguments[1], 'outbox() takes a name only, and relay() the options');
    return new Outbox(this.#place, name);
  }

  /** All outboxes that are not empty. */
  async outboxes(options?: ListOptions): Promise<readonly OutboxStatus[]> {
    return listOutboxes(this.#env, this.backend, timeOfList('outboxes', options));
  }

  /**
   * Work in several steps, in several systems, each `compensate`d in reverse when a later one is refused. What has begun is gone on with by another instance should this one
   * die.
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

  /** Sagas of all names, or of one, that have not ended: those that are under way, and those that are stuck. */
  async openSagas(name?: string, options?: ListOptions): Promise<readonly SagaStatus[]> {
    return listSagas(
      this.#env,
      this.backend,
      name === undefined ? undefined : checkName(name),
      timeOfList('openSagas', options),
    );
  }

  /** The answer of before, or the right to find one: `once` for work that does not end in the function that began it. @internal */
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
   * For the end of the process, as in a handler of SIGTERM: who waits is sent away, who holds something is asked to stop by its signal, and what is still held after `timeoutMs`
   * is given back, for which a silent engine gets 5 seconds more. After an outage, or with hardly any time, a lease or an instance may be left to expire.
   * The application's client stays open. Work that calls it, as a job or a delivery, must not await it: it waits for that work. A second call does not shorten the `jobsMs` and `requestsMs` of the first.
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

  /** What `close` waits for before it stops anything. @internal */
  protected get grace(): Promise<unknown> | undefined {
    const waits = [this.#requests, this.#jobs].filter((each) => each !== undefined);
    return waits.length === 0 ? undefined : Promise.allSettled(waits);
  }

  #stop(): void {
    const reason = new EngineError('closed', 'everything that is shared is being closed');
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

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
