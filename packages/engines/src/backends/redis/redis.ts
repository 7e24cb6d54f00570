import type { Json } from '@quorate/patterns/crdt';
import { type CloseOptions, Coordinator } from '../../coordinator.ts';
import type { ActorStore } from '../../ports/actor-store.ts';
import type { Backend, Guarantees, LeaseStore, LogStore, RateLimitStore, RecordStore } from '../../ports/backend.ts';
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import type { QueueStore } from '../../ports/queue-store.ts';
import type { SharedChannel, SharedPresence, SharedSession, SharedTypes, Sharing } from '../../ports/sharing.ts';
import type { StreamStore } from '../../ports/stream-store.ts';
import { Precondition } from '../../runtime/async/precondition.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { BACKEND_OPTIONS, type BackendOptions } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { randomId } from '../../runtime/random-id.ts';
import { checkKnown, type Names } from '../../runtime/validation/arguments.ts';
import { Warnings } from '../../runtime/warnings.ts';
import { ShardRouter } from '../queue-shards/shard-router.ts';
import { routeWarnings } from '../support/client-warnings.ts';
import { listenForErrors } from '../support/error-listener.ts';
import { epochOf, type RedisClient, type Run, runOf, scriptOf } from './client.ts';
import { RedisDue } from './due.ts';
import { checkClusterEviction, checkEviction, type OnEviction } from './eviction.ts';
import { type Keys, keysIn } from './keys.ts';
import { checkOneServer } from './one-server.ts';
import { checkPersistence } from './persistence.ts';
import { RedisQueues } from './queues/queues.ts';
import { RedisShards } from './queues/shards.ts';
import { RedisActors } from './redis-actors.ts';
import { RedisLeases } from './redis-leases.ts';
import { RedisMeters } from './redis-meters.ts';
import { RedisLogs, RedisRecords, withSweepWhenFull } from './redis-store.ts';
import { RedisSharing } from './sharing/redis-sharing.ts';
import { RedisStreams } from './streams/streams.ts';
import { type RedisSubscriber, turnsOn } from './subscriber.ts';

const OPTIONS: Names<RedisOptions> = {
  prefix: true,
  eviction: true,
  persistence: true,
  subscriber: true,
  ...BACKEND_OPTIONS,
};

/** Options of {@link redis}. */
export interface RedisOptions extends BackendOptions {
  /**
   * Prefix of all keys. Default `quorate`. In Redis Cluster, all locks, records and logs of a prefix are on one node,
   * so use several prefixes to spread a large load.
   */
  readonly prefix?: string;
  /**
   * What to do if the server's `maxmemory-policy` can evict keys: `refuse`, `warn` or `accept`. Checked once, before
   * the first call. Default `refuse`.
   */
  readonly eviction?: OnEviction;
  /**
   * What to do if the server has neither an append-only file nor a replica when an empty prefix is first used: `refuse`
   * jobs, events, workflows, sagas, actors and idempotency keys, or `accept` that a crash loses them. Default `refuse`.
   */
  readonly persistence?: 'refuse' | 'accept';
  /**
   * A dedicated pub/sub connection, such as `client.duplicate()`, so that lock waiters and queue workers are notified
   * instead of polling. Its user needs access to the channels `{<prefix>}:turns` and `{<prefix>}:queues`. None by
   * default.
   */
  readonly subscriber?: RedisSubscriber;
}

/** Returns the server's time in milliseconds. KEYS: any key, which selects the node in a cluster. */
const NOW = scriptOf(`
local time = redis.call('time')
return string.format('%.0f', time[1] * 1000 + time[2] / 1000)`);

/** The backend behind {@link redis}. */
export class RedisBackend implements Backend {
  readonly name = 'redis';
  readonly guarantees: Guarantees = {
    guard: 'same-store',
    // A promoted replica has only the writes that reached it.
    afterFailover: 'may-forget',
    waiters: 'unfair',
    watch: 'hint',
    ttlMinMs: 10,
  };
  readonly leases: LeaseStore;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly meters: RateLimitStore;
  readonly queues: QueueStore;
  readonly streams: StreamStore;
  readonly actors: ActorStore;
  readonly #usable: Precondition;
  readonly #durable: Precondition;
  readonly #asksInfo: boolean;
  readonly #run: Run;
  readonly #shards: ShardRouter;
  readonly #keys: Keys;
  /** The implementation of shared data, presence and pub/sub. */
  readonly sharing: RedisSharing;

  constructor(client: RedisClient, options: RedisOptions = {}) {
    checkKnown('redis', options, OPTIONS);
    const { prefix = 'quorate', eviction, persistence = 'refuse', subscriber, env = processEnv() } = options;
    if (eviction !== undefined && !['refuse', 'warn', 'accept'].includes(eviction))
      throw invalid(`eviction must be 'refuse', 'warn' or 'accept', not ${shown(eviction)}`);
    if (persistence !== 'refuse' && persistence !== 'accept')
      throw invalid(`persistence must be 'refuse' or 'accept', not ${shown(persistence)}`);
    const keys = keysIn(prefix);
    const warnings = new Warnings(options);
    routeWarnings(options, client, subscriber);
    const ask = runOf(client);
    this.#usable = new Precondition(async () => {
      // A user that only shares data may have access to the keys of stores alone.
      await checkEviction(ask, [keys.last, `{${prefix}/0}`], eviction, warnings);
      await checkClusterEviction(env, client, eviction, warnings);
      if (persistence === 'refuse') await checkPersistence(ask, prefix, 'other');
    });
    const run: Run = this.#usable.before(ask);
    this.#durable = new Precondition(async () => {
      if (persistence === 'refuse') await checkPersistence(run, prefix, 'work');
    });
    this.#asksInfo = eviction !== 'accept';
    this.#run = run;
    this.#keys = keys;
    const draw = (): string => randomId(env);
    const write = withSweepWhenFull(run, keys);
    this.leases = new RedisLeases(write, keys, subscriber && turnsOn(subscriber, keys.turns));
    this.records = new RedisRecords(write, keys, draw);
    this.logs = new RedisLogs(write, keys, draw);
    this.actors = new RedisActors(run, prefix);
    this.meters = new RedisMeters(write, keys);
    const queues = new RedisQueues(env, run, prefix, subscriber);
    this.streams = new RedisStreams(env, run, prefix, subscriber);
    queues.add = this.#durable.before(queues.add.bind(queues));
    this.streams.append = this.#durable.before(this.streams.append.bind(this.streams));
    const due = new RedisDue({ run, prefix, keys, queues, asksInfo: this.#asksInfo });
    this.#shards = new ShardRouter(env, new RedisShards({ run, prefix, queues, due, subscriber }));
    this.queues = this.#shards.queues;
    this.sharing = new RedisSharing(env, run, prefix, subscriber, epochOf(client), warnings);
  }

  due(queries: readonly DueQuery[]): Promise<(DueAnswer | undefined)[]> {
    return this.#shards.due(queries);
  }

  async now(): Promise<number> {
    return Number(await this.#run(NOW, [this.#keys.last]));
  }

  checkDurable(): Promise<void> | undefined {
    return this.#durable.isMet ? undefined : this.#durable.before(async () => {})();
  }

  /** Checks the server. Rejects if its eviction policy is refused, or a proxy ignores hash tags. */
  async prepare(): Promise<void> {
    await this.#usable.check();
    if (this.#asksInfo) await checkOneServer(this.#run, this.#keys);
  }
}

/** A coordinator that also offers the shared data, presence and pub/sub of `startNode({ core: false })`, on Redis. */
export class RedisCoordinator extends Coordinator implements Sharing {
  readonly #sharing: RedisSharing;

  constructor(engine: RedisBackend, env: EngineEnv, own?: Disposable, options?: BackendOptions) {
    super(engine, env, own, options);
    this.#sharing = engine.sharing;
  }

  /** Returns a named key-value store. `type` selects the kind of value, and defaults to `register`. */
  store<K extends keyof SharedTypes = 'register', T = Json>(
    name: string,
    options?: { readonly type?: K | undefined },
  ): SharedTypes<T>[K] {
    return this.#sharing.store(name, options);
  }

  /** Returns a session that has no effect, because one server sees all writes. It exists so that code is portable. */
  session(_token?: string | null): SharedSession {
    return this.#sharing.session();
  }

  /** Returns the members of a room across all processes. */
  presence<T = Json>(room: string): SharedPresence<T> {
    return this.#sharing.presence(room);
  }

  /** Returns a pub/sub channel. Listening requires the `subscriber` option. */
  channel<T = Json>(name: string): SharedChannel<T> {
    return this.#sharing.channel(name);
  }

  /** Shuts down gracefully. See {@link Coordinator.close}. */
  override async close(options?: CloseOptions): Promise<void> {
    const closed = super.close(options);
    const closeSharing = (): Promise<void> => this.#sharing.close(options?.timeoutMs);
    await Promise.all([closed, this.grace?.then(closeSharing) ?? closeSharing()]);
  }
}

/**
 * Creates a coordinator on Redis or Valkey, using your ioredis or `redis` client, which may be a cluster client. It
 * opens no connections of its own, and blocks none while waiting for a lock.
 *
 * @example
 * const shared = redis(new Redis());
 */
export function redis(client: RedisClient, options: RedisOptions = {}): RedisCoordinator {
  const engine = new RedisBackend(client, options);
  // An unhandled error event of ioredis does not end the process, and ioredis prints it itself.
  const clients = [client, options.subscriber].filter((each) => each && !('call' in each));
  return new RedisCoordinator(engine, options.env ?? processEnv(), listenForErrors(...clients), options);
}
