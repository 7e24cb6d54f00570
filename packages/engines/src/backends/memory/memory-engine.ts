import { Kv, type KvEnv, MemoryKvStore } from '@quorate/cluster/kv';
import type { Clock } from '@quorate/env';
import type { ActorStore } from '../../ports/actor-store.ts';
import type { Backend, Fence, Guarantees, LogStore, RateLimitStore, RecordStore } from '../../ports/backend.ts';
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import type { OutboxStore } from '../../ports/outbox-store.ts';
import type { QueueStore } from '../../ports/queue-store.ts';
import type { StreamStore } from '../../ports/stream-store.ts';
import { dueThroughStores } from '../support/due-through-stores.ts';
import { MemoryActors } from './memory-actors.ts';
import { MemoryLeases } from './memory-leases.ts';
import { MemoryMeters } from './memory-meters.ts';
import { MemoryOutboxes } from './memory-outboxes.ts';
import { MemoryQueues } from './memory-queues.ts';
import { MemoryRecords } from './memory-records.ts';
import { MemoryStreams } from './memory-streams.ts';
import { MemoryWrites } from './memory-writes.ts';

class MemoryLogs implements LogStore {
  readonly #leases: MemoryLeases;
  readonly #logs = new Map<string, Uint8Array[]>();

  constructor(leases: MemoryLeases) {
    this.#leases = leases;
  }

  async append(log: string, position: bigint, entry: Uint8Array, under?: Fence): Promise<boolean> {
    this.#leases.check(under);
    const entries = this.#logs.get(log) ?? [];
    if (BigInt(entries.length) !== position) return false;
    entries.push(new Uint8Array(entry));
    this.#logs.set(log, entries);
    return true;
  }

  async read(log: string, from: bigint, limit: number): Promise<readonly Uint8Array[]> {
    const start = Number(from);
    return (this.#logs.get(log) ?? []).slice(start, start + limit).map((entry) => entry.slice());
  }

  readEach(logs: readonly string[], limit: number): Promise<(readonly Uint8Array[])[]> {
    return Promise.all(logs.map((log) => this.read(log, 0n, limit)));
  }

  async remove(log: string, under?: Fence): Promise<void> {
    this.#leases.check(under);
    this.#logs.delete(log);
  }
}

/** The backend behind `memory()`. Its data lives in this process and is lost when it exits. */
export class MemoryBackend implements Backend {
  readonly name = 'memory';
  readonly isInProcess: boolean = true;
  readonly guarantees: Guarantees = {
    guard: 'same-store',
    afterFailover: 'may-forget',
    waiters: 'unfair',
    watch: 'hint',
    ttlMinMs: 10,
  };
  readonly leases: MemoryLeases;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly meters: RateLimitStore;
  readonly actors: ActorStore;
  readonly outboxes: OutboxStore<never>;
  readonly queues: QueueStore;
  readonly #queues: MemoryQueues;
  readonly streams: StreamStore;

  readonly #clock: Clock;
  readonly #writes = new MemoryWrites();
  #kvStore: MemoryKvStore | undefined;

  constructor(env: { readonly clock: Clock }) {
    this.#clock = env.clock;
    this.leases = this.#writes.observe(new MemoryLeases(env.clock));
    this.records = this.#writes.observe(new MemoryRecords(env.clock, this.leases));
    this.logs = new MemoryLogs(this.leases);
    this.actors = this.#writes.observe(new MemoryActors());
    this.meters = new MemoryMeters(env.clock);
    this.#queues = this.#writes.observe(new MemoryQueues(env.clock));
    this.queues = this.#queues;
    this.streams = this.#writes.observe(new MemoryStreams(env.clock));
    this.outboxes = this.#writes.observe(new MemoryOutboxes(this.leases));
  }

  /** Opens the transactional key-value API. */
  kv({ env, signal }: { readonly env: KvEnv; readonly signal: AbortSignal }): Kv {
    this.#kvStore ??= new MemoryKvStore(env);
    return new Kv(this.#kvStore, env, { signal });
  }

  due(queries: readonly DueQuery[]): Promise<(DueAnswer | undefined)[]> {
    return this.#writes.reading(() => dueThroughStores(this, this.#queues, this.#clock.wall(), queries));
  }

  onWrite(listener: () => void): Disposable {
    return this.#writes.subscribe(listener);
  }

  async now(): Promise<number> {
    return this.#clock.wall();
  }
}
