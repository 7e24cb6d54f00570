import { Kv, type KvEnv } from '@quorate/cluster/kv';
import { Coordinator } from '../../coordinator.ts';
import type { QueueStore } from '../../ports/queue-store.ts';
import type { StreamStore } from '../../ports/stream-store.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { BACKEND_OPTIONS } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { checkFrom, checkKnown, type Names, refuseInherited } from '../../runtime/validation/arguments.ts';
import { KeyspaceEngine, type KeyspaceOptions } from '../keyspace/keyspace-engine.ts';
import { checkBeforeFirstUse } from '../support/newer-format.ts';
import { ClientKeyspace, type QuorateClient, translated } from './client.ts';
import { draining } from './draining.ts';
import { checkFormats, formatRecorded } from './formats.ts';
import { QuorateQueues } from './queues/queues.ts';
import { QuorateStreams } from './streams/streams.ts';

const OPTIONS: Names<QuorateOptions> = { prefix: true, queueBacklogMax: true, ...BACKEND_OPTIONS };

/** Options of {@link quorate}. */
export interface QuorateOptions extends KeyspaceOptions {
  /**
   * The most unfinished jobs and dead letters in one queue, because the cluster keeps all data in memory. Beyond it,
   * `add()` rejects with the reason `overloaded`. Workers keep at most as many completed jobs. Default 100,000.
   */
  readonly queueBacklogMax?: number;
}

/** Lease durations are whole seconds. */
const TTL_MIN_MS = 1000;

/** The backend behind {@link quorate}. */
export class QuorateBackend extends KeyspaceEngine {
  readonly queues: QueueStore;
  readonly streams: StreamStore;
  readonly #client: QuorateClient;
  readonly #prefix: string;
  readonly #hasPrefix: boolean;

  constructor(client: QuorateClient, options: QuorateOptions = {}) {
    checkKnown('quorate', options, OPTIONS);
    refuseInherited(options, 'prefix');
    const { prefix = 'quorate', queueBacklogMax = 100_000, env = processEnv() } = options;
    super('quorate', new ClientKeyspace(client), { prefix, env }, TTL_MIN_MS);
    const backlogMax = checkFrom('queueBacklogMax', queueBacklogMax, 1);
    this.queues = new QuorateQueues(env, draining(client), prefix, backlogMax);
    this.streams = new QuorateStreams(env, draining(client), prefix);
    // Only new jobs and events stop at the quota.
    const producer = new QuorateQueues(env, client, prefix, backlogMax);
    const appender = new QuorateStreams(env, client, prefix);
    const queueFormat = formatRecorded(draining(client), prefix, 'queue');
    this.queues.add = queueFormat.before(producer.add.bind(producer));
    this.queues.exchange = queueFormat.before(this.queues.exchange.bind(this.queues));
    this.streams.append = formatRecorded(draining(client), prefix, 'stream').before(appender.append.bind(appender));
    checkBeforeFirstUse(this, () => checkFormats(client, prefix));
    this.#client = client;
    this.#prefix = prefix;
    this.#hasPrefix = options.prefix !== undefined;
  }

  /** Creates nothing, but refuses queues and streams in a newer format. */
  prepare(): Promise<void> {
    return checkFormats(this.#client, this.#prefix);
  }

  /** An alarm concerns the whole cluster, so the connected member knows it. */
  async alarms(): Promise<{ readonly store: string; readonly message: string }[]> {
    const health = await this.#client.cluster.health?.().catch((error: unknown) => {
      // A server that runs only the core has no health report.
      if (Object(error).code !== 'invalid-request') throw translated(error);
    });
    return (health?.stores ?? []).flatMap(({ store, problems }) =>
      problems.filter(({ severity }) => severity === 'alarm').map(({ message }) => ({ store, message })),
    );
  }

  /** For the dashboard, which shows the cluster's members. @internal */
  get clusterClient(): QuorateClient {
    return this.#client;
  }

  /** Opens the cluster's transactional key-value store, which is the same as that of `client.kv()`. */
  kv({ env, signal }: { readonly env: KvEnv; readonly signal: AbortSignal }): Kv {
    const store = this.#client.kv?.().store;
    if (store === undefined)
      throw new EngineError('unsupported', 'kv() needs the result of connect() or node.client()');
    // Ignoring the prefix would let applications that rely on it overwrite each other's keys.
    if (this.#hasPrefix) {
      const advice = "use client.kv(), and start each key with the application's name";
      throw new EngineError('unsupported', `the option prefix does not apply to kv(): ${advice}`);
    }
    return new Kv(store, env, { signal });
  }
}

/**
 * Creates a coordinator on a Quorate cluster, from the result of `connect()`. Closing the coordinator leaves the client
 * open. In a process with an embedded node, use `node.shared()` instead.
 *
 * Leases last whole seconds. A restart or leader change restarts every lease, including the expiry set by `keepMs`.
 *
 * @example
 * const shared = quorate(await connect());
 */
export function quorate(client: QuorateClient, options: QuorateOptions = {}): Coordinator {
  return new Coordinator(new QuorateBackend(client, options), options.env ?? processEnv(), undefined, options);
}
