import { readFileSync } from 'node:fs';
import type { Json } from '@quorate/patterns/crdt';
import type { CloseOptions } from '../../api/close-options.ts';
import { Coordinator } from '../../coordinator.ts';
import type { ActorStore } from '../../ports/actor-store.ts';
import type {
  Backend,
  BackendUse,
  Guarantees,
  LeaseStore,
  LogStore,
  RateLimitStore,
  RecordStore,
} from '../../ports/backend.ts';
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import type { QueueStore } from '../../ports/queue-store.ts';
import type { SharedChannel, SharedPresence, SharedSession, SharedTypes, Sharing } from '../../ports/sharing.ts';
import type { StreamStore } from '../../ports/stream-store.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { type EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { BACKEND_OPTIONS, type BackendOptions } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { randomId } from '../../runtime/random-id.ts';
import { checkCalls, checkKnown, type Names } from '../../runtime/validation/arguments.ts';
import { Values } from '../../runtime/values/values.ts';
import { Warnings } from '../../runtime/warnings.ts';
import { ShardRouter } from '../queue-shards/shard-router.ts';
import { routeWarnings } from '../support/drivers/client-warnings.ts';
import { listenForErrors } from '../support/drivers/error-listener.ts';
import { checkClient, epochOf, isCluster, type RedisClient, type Run, runOf } from './client.ts';
import { Database } from './database.ts';
import { RedisDue } from './due.ts';
import type { OnEviction } from './eviction.ts';
import { type Keys, keysIn } from './keys.ts';
import { checkOneServer } from './one-server.ts';
import { RedisQueues } from './queues/queues.ts';
import { RedisShards } from './queues/shards.ts';
import { RedisActors } from './redis-actors.ts';
import { RedisLeases } from './redis-leases.ts';
import { RedisMeters } from './redis-meters.ts';
import { RedisLogs, RedisRecords, withSweepWhenFull } from './redis-store.ts';
import { scriptOf } from './script.ts';
import { ServerChecks } from './server-checks.ts';
import { RedisSharing } from './sharing/redis-sharing.ts';
import { SHARING } from './sharing/signatures.ts';
import { RedisStreams } from './streams/streams.ts';
import { type RedisSubscriber, subscriptionOn } from './subscriber.ts';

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
   * What to do if the server's `maxmemory-policy` can evict keys: `refuse`, `warn` or `accept`. Caches and
   * channels are never refused. Default `refuse`.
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

/** The leases and records of caches begin with this. Whatever is evicted of them is loaded again. */
const CACHE_NAMES = 'cache/';

const NOW = scriptOf(readFileSync(new URL('./lua/now.lua', import.meta.url), 'utf8'));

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
  readonly #checks: ServerChecks;
  readonly #asksInfo: boolean;
  readonly #run: Run;
  readonly #shards: ShardRouter;
  readonly #keys: Keys;
  /** The implementation of shared data, presence and pub/sub. */
  /** Encodes the values of stores, presence and channels. @internal */
  readonly values: Values;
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
    checkClient(client);
    const database = new Database(client, subscriber);
    const ask = runOf(client, database);
    const checks = new ServerChecks({ env, warnings, client, database, run: ask, prefix, eviction, persistence });
    const run: Run = checks.keepsKeys.before(ask);
    const runEvictable: Run = checks.inspected.before(ask);
    this.#checks = checks;
    this.#asksInfo = eviction !== 'accept';
    this.#run = runEvictable;
    this.#keys = keys;
    const draw = (): string => randomId(env);
    const write = withSweepWhenFull(run, keys);
    const writeEvictable = withSweepWhenFull(checks.allowing('cache').before(ask), keys);
    const writeFor = (name: string): Run => (name.startsWith(CACHE_NAMES) ? writeEvictable : write);
    this.leases = new RedisLeases(writeFor, keys, subscriber && subscriptionOn(subscriber, keys.handovers));
    this.records = new RedisRecords(writeFor, keys, draw);
    this.logs = new RedisLogs(write, keys, draw);
    this.actors = new RedisActors(run, prefix);
    this.meters = new RedisMeters(write, keys);
    const runQueues: Run = checks.allowing('queues').before(ask);
    const queues = new RedisQueues({ env, client, database }, runQueues, prefix, subscriber);
    this.streams = new RedisStreams(env, checks.allowing('streams').before(ask), prefix, subscriber);
    queues.add = checks.keepsWork.before(queues.add.bind(queues));
    queues.exchange = checks.keepsWork.before(queues.exchange.bind(queues));
    this.streams.append = checks.keepsWork.before(this.streams.append.bind(this.streams));
    // An ioredis cluster would refuse a script with several tags together with the rest of its automatic pipeline.
    const due = new RedisDue({ run, prefix, keys, queues, mayCombineTags: this.#asksInfo && !isCluster(client) });
    this.#shards = new ShardRouter(env, new RedisShards({ run: runQueues, prefix, queues, due, subscriber }));
    this.queues = this.#shards.queues;
    const publishing: Run = async (...request) => {
      database.expectKnownScope();
      return ask(...request);
    };
    this.values = new Values(options.codec);
    this.sharing = new RedisSharing({
      env,
      warnings,
      values: this.values,
      run: checks.keepsKeys.before(publishing),
      runEvictable: checks.inspected.before(publishing),
      prefix,
      channelScope: database.channelScope,
      subscriber,
      epoch: epochOf(client),
    });
  }

  due(queries: readonly DueQuery[]): Promise<(DueAnswer | undefined)[]> {
    return this.#shards.due(queries);
  }

  async now(): Promise<number> {
    return Number(await this.#run(NOW, [this.#keys.last]));
  }

  checkDurable(): Promise<void> | undefined {
    const { keepsWork } = this.#checks;
    return keepsWork.isMet ? undefined : keepsWork.before(async () => {})();
  }

  declareUse(use: BackendUse): EngineError | undefined {
    this.#checks.declare(use);
    return this.#checks.refusalOf(use);
  }

  /** Checks the server. Rejects if it cannot hold a feature that has been declared, or a proxy ignores hash tags. */
  async prepare(): Promise<void> {
    await this.#checks.prepare();
    if (this.#asksInfo) await checkOneServer(this.#run, this.#keys);
  }
}

/** A coordinator that also offers the shared data, presence and pub/sub of `startNode({ core: false })`, on Redis. */
export class RedisCoordinator extends Coordinator implements Sharing {
  static {
    checkCalls(RedisCoordinator, SHARING);
  }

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
    this.backend.declareUse?.('state');
    return this.#sharing.store(name, options);
  }

  /** Returns a session that has no effect, because one server sees all writes. It exists so that code is portable. */
  session(_token?: string | null): SharedSession {
    return this.#sharing.session();
  }

  /** Returns the members of a room across all processes. */
  presence<T = Json>(room: string): SharedPresence<T> {
    this.backend.declareUse?.('state');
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
 * never blocks that client. An idle queue worker waits for jobs on a copy of it, which closes when the worker stops.
 *
 * After a broken connection, ioredis resends commands. Locks and records tolerate that, but a rate limit can count a
 * call twice, and `settings.set()`, `pause()` or `resume()` can take effect twice. Prefer ioredis for a busy cluster.
 * Quorate's own Redis gateway is refused: use `quorate()` there.
 *
 * @example
 * const shared = redis(new Redis());
 */
export function redis(client: RedisClient, options: RedisOptions = {}): RedisCoordinator {
  const engine = new RedisBackend(client, options);
  // An unhandled error event of ioredis does not end the process, and ioredis prints it itself.
  const clients = [client, options.subscriber].filter((each) => each && !('call' in each));
  const shared = new RedisCoordinator(engine, options.env ?? processEnv(), listenForErrors(...clients), options);
  engine.values.observer = shared.context.values.observer;
  return shared;
}
