import type { Json } from '@quorate/patterns/crdt';
import { checkKnown, type Names } from '../arguments.ts';
import { type CloseOptions, Coordinator } from '../coordinator.ts';
import { invalid, shown } from '../engine-error.ts';
import { ownEnv } from '../own-env.ts';
import type { Backend, Guarantees, LeaseStore, LogStore, RateLimitStore, RecordStore } from '../ports.ts';
import type { SharedChannel, SharedPresence, SharedSession, SharedTypes, Sharing } from '../sharing.ts';
import { hearErrors } from '../unheard-errors.ts';
import { drawId, type EngineEnv } from '../world.ts';
import { type RedisClient, type Run, runOf, scriptOf, stretchOf } from './client.ts';
import { checkEviction, type OnEviction } from './eviction.ts';
import { type Keys, keysIn } from './keys.ts';
import { checkOneServer } from './one-server.ts';
import { RedisLeases } from './redis-leases.ts';
import { RedisMeters } from './redis-meters.ts';
import { makingRoom, RedisLogs, RedisRecords } from './redis-store.ts';
import { RedisSharing } from './sharing/redis-sharing.ts';
import { type RedisSubscriber, turnsOn } from './subscriber.ts';

const OPTIONS: Names<RedisOptions> = { prefix: true, eviction: true, subscriber: true, env: true };

export interface RedisOptions {
  /**
   * How all keys begin. Default `quorate`. In a cluster one node has all locks, records and logs of a prefix: give large parts of an application prefixes of their own.
   */
  readonly prefix?: string;
  /**
   * What to do with a server that deletes keys when its memory is full. Default: `refuse` if it may delete any key, `warn` if only those that have an end, as locks
   * do. Asked once, before the first call.
   */
  readonly eviction?: OnEviction;
  /**
   * A connection that only listens, such as `client.duplicate()`: so that who waits for a lock hears at once when it is free and its turn, rather than ask now and then.
   * Its user needs the right to the channel `{quorate}:turns`, or how else the keys begin.
   */
  readonly subscriber?: RedisSubscriber;
  readonly env?: EngineEnv;
}

/** In milliseconds. KEYS any: in a cluster, the node that has it. */
const NOW = scriptOf(`
local time = redis.call('time')
return string.format('%.0f', time[1] * 1000 + time[2] / 1000)`);

export class RedisBackend implements Backend {
  readonly name = 'redis';
  readonly guarantees: Guarantees = {
    guard: 'same-store',
    // A replica takes over with what has reached it.
    afterFailover: 'may-forget',
    waiters: 'unfair',
    watch: 'hint',
    ttlMinMs: 10,
  };
  readonly leases: LeaseStore;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly meters: RateLimitStore;
  readonly #check: () => Promise<void>;
  readonly #asksInfo: boolean;
  readonly #run: Run;
  readonly #keys: Keys;
  /** What processes share here besides. */
  readonly sharing: RedisSharing;

  constructor(client: RedisClient, options: RedisOptions = {}) {
    checkKnown('redis', options, OPTIONS);
    const { prefix = 'quorate', eviction, subscriber, env = ownEnv() } = options;
    if (eviction !== undefined && !['refuse', 'warn', 'accept'].includes(eviction))
      throw invalid(`eviction must be 'refuse', 'warn' or 'accept', not ${shown(eviction)}`);
    const keys = keysIn(prefix);
    const ask = runOf(client);
    // Who only shares data may have rights for the keys of stores alone.
    this.#check = onceDone(() => checkEviction(ask, [keys.last, `{${prefix}/0}`], eviction));
    const run: Run = async (...question) => {
      await this.#check();
      return ask(...question);
    };
    this.#asksInfo = eviction !== 'accept';
    this.#run = run;
    this.#keys = keys;
    const draw = (): string => drawId(env);
    const write = makingRoom(run, keys);
    this.leases = new RedisLeases(write, keys, subscriber && turnsOn(subscriber, keys.turns));
    this.records = new RedisRecords(write, keys, draw);
    this.logs = new RedisLogs(write, keys, draw);
    this.meters = new RedisMeters(write, keys);
    this.sharing = new RedisSharing(env, run, prefix, subscriber, stretchOf(client));
  }

  async now(): Promise<number> {
    return Number(await this.#run(NOW, [this.#keys.last]));
  }

  /** Creates nothing. Rejects when the server cannot keep what it is given, which otherwise the first call does, and when a proxy spreads its keys. */
  async prepare(): Promise<void> {
    await this.#check();
    if (this.#asksInfo) await checkOneServer(this.#run, this.#keys);
  }
}

/** What several ask for at once is done once; after a failure the next one tries again. */
function onceDone(work: () => Promise<void>): () => Promise<void> {
  let done: Promise<void> | undefined;
  return () => {
    done ??= work().catch((error: unknown) => {
      done = undefined;
      throw error;
    });
    return done;
  };
}

/** What all engines offer, and the data, rooms and channels of `startNode({ core: false })`, kept in Redis. */
export class RedisCoordinator extends Coordinator implements Sharing {
  readonly #sharing: RedisSharing;

  constructor(engine: RedisBackend, env: EngineEnv, own?: Disposable) {
    super(engine, env, own);
    this.#sharing = engine.sharing;
  }

  /** Data that all processes find on the server. */
  store<K extends keyof SharedTypes = 'register', T = Json>(
    name: string,
    options?: { readonly type?: K | undefined },
  ): SharedTypes<T>[K] {
    return this.#sharing.store(name, options);
  }

  /** One server sees all writes, so it has nothing to do: it is here for code that also runs on `startNode({ core: false })`. */
  session(_token?: string | null): SharedSession {
    return this.#sharing.session();
  }

  /** Who is in a room, in whichever process. */
  presence<T = Json>(room: string): SharedPresence<T> {
    return this.#sharing.presence(room);
  }

  /** Messages to all processes that listen, which takes a `subscriber`. */
  channel<T = Json>(name: string): SharedChannel<T> {
    return this.#sharing.channel(name);
  }

  override async close(options?: CloseOptions): Promise<void> {
    const closed = super.close(options);
    const closeSharing = (): Promise<void> => this.#sharing.close(options?.timeoutMs);
    await Promise.all([closed, this.grace?.then(closeSharing) ?? closeSharing()]);
  }
}

/**
 * Shared by all who use that Redis or Valkey. `client`: the one that the application has, of ioredis or `redis`, also for a cluster. Opens no connection, and keeps
 * none busy while it waits.
 */
export function redis(client: RedisClient, options: RedisOptions = {}): RedisCoordinator {
  const engine = new RedisBackend(client, options);
  // Errors of ioredis that nobody hears end no process, and it prints them itself.
  const clients = [client, options.subscriber].filter((each) => each && !('call' in each));
  return new RedisCoordinator(engine, options.env ?? ownEnv(), hearErrors(...clients));
}
