import type { Address } from '@quorate/env';
import type { ByteReader } from '@quorate/patterns/base';
import { ANY, Defined, FILTER, INTERNAL, rejects, throws } from '@quorate/patterns/base';
import { readResponse } from '../commands/responses.ts';
import type { Command } from '../commands/table.ts';
import type { Kv } from '../kv/kv.ts';
import { writeRange } from '../protocol/codec/key-requests.ts';
import { CoreError } from '../protocol/errors.ts';
import { Operation } from '../protocol/operations.ts';
import type {
  AddResponse,
  CompactResponse,
  DeleteRangeResponse,
  DrainRequest,
  KeyValue,
  LeaseGrantResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnResponse,
} from '../protocol/requests.ts';
import type { CallOptions } from '../protocol/statuses.ts';
import type { RangeAdministration } from '../ranges/client/range-administration.ts';
import { ClusterAdministration } from './administration.ts';
import { wholeNumber } from './arguments.ts';
import { Requester } from './calls/requester.ts';
import { ClientLeases } from './client-leases.ts';
import { earliestRead, withCompactRevision } from './compacted.ts';
import type { KeyCalls, ReadOptions, ScanOptions } from './key-calls.ts';
import { type Bytes, bytesOf, type Keys, toRange } from './keys.ts';
import { KvCalls } from './kv-calls.ts';
import type { Lease } from './lease.ts';
import {
  DELETE_OPTIONS,
  type DeleteOptions,
  get,
  PUT_OPTIONS,
  type PutOptions,
  put,
  RANGE_OPTIONS,
  type RangeOptions,
  remove,
  type Transaction,
  transaction,
} from './operations.ts';
import { type ClientOptions, resolveClientOptions } from './options.ts';
import { Barrier } from './recipes/barrier.ts';
import { DoubleBarrier } from './recipes/double-barrier.ts';
import { Election } from './recipes/election.ts';
import type { AcquireOptions } from './recipes/holding.ts';
import { type Lock, lock, tryLock } from './recipes/lock.ts';
import { Semaphore } from './recipes/semaphore.ts';
import { Sequence } from './recipes/sequence.ts';
import { Settings, type SettingsOptions } from './recipes/settings.ts';
import { ACQUIRE, CALL, checkCalls, READ } from './signatures.ts';
import type { Watcher, WatchOptions } from './watcher.ts';

const PAGE_SIZE = 1000;

/**
 * Connects to a cluster. Resolves when a member responds, or rejects with the reason if none does within `timeoutMs`.
 *
 * If the member knows no leader, this waits for one for at most a second. Such a member still serves `serializable`
 * reads.
 *
 * @example
 * const client = await connect({ env, endpoints: '10.0.0.1:7400,10.0.0.2:7400' });
 * await client.put('greeting', 'hello');
 */
export function connect(options: ClientOptions): Promise<Client> {
  return connected(new Client(options));
}

/** Waits for an existing client to connect, as {@link connect} does. Closes the client on failure. */
export async function connected(client: Client): Promise<Client> {
  try {
    await client.reached();
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}

/**
 * A client of a Quorate cluster: keys, transactions, leases, watches, locks and leader election.
 *
 * The client reconnects and follows the leader by itself. Each write is applied at most once, however often it is
 * retried. Concurrent writes may be reordered by a leader change, so await a write to order the next one after it.
 *
 * Methods reject only with {@link CoreError}.
 *
 * @example
 * await using client = await connect({ endpoints: '127.0.0.1:7400' });
 * await client.put('greeting', 'hello');
 * const entry = await client.get('greeting');
 * console.log(entry && toText(entry.value));
 */
export class Client implements KeyCalls, AsyncDisposable {
  static {
    checkCalls(Client, {
      put: rejects(ANY, ANY, PUT_OPTIONS),
      get: rejects(ANY, { ...READ, revision: true }),
      range: rejects(ANY, { ...RANGE_OPTIONS, ...READ }),
      scan: throws(ANY, { ...READ, pageSize: true, keysOnly: true, revision: true }),
      delete: rejects(ANY, DELETE_OPTIONS),
      add: rejects(ANY, new Defined('the amount'), CALL),
      txn: rejects({ if: true, then: true, else: true }, CALL),
      compact: rejects(ANY, CALL),
      lease: rejects(ANY, { ...CALL, id: true }),
      watch: throws(ANY, {
        fromRevision: true,
        previous: true,
        without: FILTER,
        progress: true,
        bufferedMax: true,
        signal: true,
      }),
      lock: rejects(ANY, ACQUIRE),
      tryLock: rejects(ANY, ACQUIRE),
      election: throws(ANY),
      semaphore: throws(ANY, ANY),
      barrier: throws(ANY),
      doubleBarrier: throws(ANY, ANY),
      sequence: throws(ANY),
      settings: rejects(ANY, ANY, { ...CALL, onChange: true }),
      kv: throws(),
      unique: throws(),
      reached: rejects(),
      ready: rejects(),
      close: rejects(),
      to: INTERNAL,
      drain: INTERNAL,
    });
  }

  /** Operator commands: members, alarms, users and backups. */
  readonly cluster: ClusterAdministration;
  readonly #requester: Requester;
  readonly #leases: ClientLeases;
  readonly #kvCalls: KvCalls;
  /** The name plus a random suffix, because clients may share a name and a restarted process may reuse its name. */
  readonly #uniqueName: string;
  #unique = 0;
  #closing: Promise<void> | undefined;

  /** Starts connecting in the background. Use {@link connect} to wait for the connection. */
  constructor(options: ClientOptions, isTrusted?: (member: number) => boolean) {
    const resolved = { ...resolveClientOptions(options), isTrusted };
    const drawn = resolved.env.random.stream('client-unique').below(Number.MAX_SAFE_INTEGER);
    this.#uniqueName = `${resolved.name}-${drawn.toString(36)}`;
    this.#requester = new Requester(resolved);
    this.#leases = new ClientLeases(this, resolved.env, this.#requester);
    this.#kvCalls = new KvCalls(this.#requester);
    this.cluster = new ClusterAdministration(this.#requester);
  }

  /** Resolves once a member responds, preferably one that knows a leader. See {@link connect}. */
  reached(): Promise<void> {
    return this.#requester.reached();
  }

  /**
   * Returns a new client that starts at one member. It uses the same network and certificate, and does not log in.
   *
   * @internal
   */
  to(address: string): Client {
    const { env, dial, name } = this.#requester.options;
    return new Client({ env, dial, name, endpoints: [address], clusterId: this.clusterId });
  }

  /** Resolves when this client has been closed. */
  get closed(): Promise<void> {
    return this.#requester.closed;
  }

  /** Resolves once a leader responds, which means that the cluster accepts writes. */
  ready(): Promise<void> {
    return this.#requester.ready();
  }

  /** The address of the member that requests currently go to, or `undefined` while disconnected. */
  get server(): Address | undefined {
    return this.#requester.server;
  }

  /** The id of the cluster, or 0 while it is unknown. */
  get clusterId(): number {
    return this.#requester.clusterId;
  }

  /**
   * Sets a key's value. The key and value together may have at most 1.5 MiB.
   *
   * @example
   * await client.put('services/api/1', '10.0.0.5:8080', { lease });
   */
  put(key: Bytes, value: Bytes, options?: PutOptions & CallOptions): Promise<PutResponse> {
    let request: PutRequest;
    try {
      request = put(key, value, options);
    } catch (error) {
      return Promise.reject(error);
    }
    return this.#requester.write(request, options);
  }

  /** Reads one key. Resolves with `undefined` if it does not exist. Linearizable unless `serializable` is set. */
  async get(key: Bytes, options?: ReadOptions & { readonly revision?: number }): Promise<KeyValue | undefined> {
    const revision = wholeNumber('revision', options?.revision ?? 0);
    const request: RangeRequest = { kind: 'range', key: bytesOf('key', key), revision };
    return (await this.#range(request, options, 'get')).kvs[0];
  }

  /**
   * Reads a range of keys in one response. Rejects with `request-too-large` above 15 MiB; use {@link scan} for large
   * ranges.
   *
   * @example
   * const { kvs } = await client.range({ prefix: 'services/' }, { limit: 100 });
   */
  range(keys: Keys, options?: RangeOptions & ReadOptions): Promise<RangeResponse> {
    const { serializable: _, signal: __, timeoutMs: ___, ...rest } = options ?? {};
    try {
      return this.#range(get(keys, rest), options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Iterates over a range in key order, one page at a time. All pages are read at the same revision: `revision` if set,
   * otherwise that of the first page.
   *
   * @example
   * for await (const { key } of client.scan({ prefix: 'users/' })) console.log(toText(key));
   */
  async *scan(keys: Keys, options?: ScanOptions): AsyncGenerator<KeyValue, void> {
    const { rangeEnd, key: first } = toRange(keys);
    const keysOnly = options?.keysOnly;
    let limit = wholeNumber('pageSize', options?.pageSize ?? PAGE_SIZE);
    let key = first;
    let revision = wholeNumber('revision', options?.revision ?? 0);
    for (;;) {
      const request: RangeRequest = { kind: 'range', key, rangeEnd, limit, revision, keysOnly: keysOnly ?? false };
      const page = await this.#range(request, options).catch(tooLarge);
      if (page === undefined) {
        // The page was too large. Retry with fewer keys; a single key always fits.
        limit = Math.max(1, Math.floor((limit || PAGE_SIZE) / 4));
        continue;
      }
      yield* page.kvs;
      const last = page.kvs.at(-1);
      if (!page.more || last === undefined) return;
      // Read all later pages at the revision of the first.
      if (revision === 0) revision = page.revision;
      key = after(last.key);
    }
  }

  /** Deletes a key or a range of keys. `deleted` in the result is the number of keys removed. */
  delete(keys: Keys, options?: DeleteOptions & CallOptions): Promise<DeleteRangeResponse> {
    return this.#write(() => remove(keys, options), options);
  }

  /**
   * Atomically adds `by` (default 1) to the integer stored at `key`, and resolves with the sum as `value`. A missing
   * key counts as 0. The number is stored as decimal text, so `get` and `put` work on it.
   */
  add(key: Bytes, by = 1, options?: CallOptions): Promise<AddResponse> {
    return this.#write(() => ({ kind: 'add', key: bytesOf('key', key), by: wholeNumber('by', by) }), options);
  }

  /**
   * Runs an atomic transaction: the `then` operations if all `if` comparisons hold, otherwise the `else` operations.
   * `succeeded` in the result tells which branch ran. Each list may have at most 128 entries.
   *
   * @example
   * const { succeeded } = await client.txn({ if: [txn.absent('owner')], then: [txn.put('owner', 'me')] });
   */
  txn(parts: Transaction, options?: CallOptions): Promise<TxnResponse> {
    return this.#write(() => transaction(parts), options);
  }

  /** Applies a request even while the `no-space` alarm is active. For the writes that shrink a backlog. @internal */
  drain(request: DrainRequest['request']): Promise<TxnResponse | LeaseGrantResponse> {
    return this.#write(() => ({ kind: 'drain', request }), undefined);
  }

  /**
   * Discards the history before `revision`. Reads and watches of earlier revisions then fail with {@link
   * CompactedError}.
   */
  compact(revision: number, options?: CallOptions): Promise<CompactResponse> {
    return this.#write(() => ({ kind: 'compact', revision: wholeNumber('revision', revision, 0) }), options);
  }

  /**
   * Grants a lease, and renews it until it is revoked or lost or the client closes. Keys attached to the lease are
   * deleted when it ends. By default the cluster chooses the `id`.
   *
   * @example
   * await using lease = await client.lease(10);
   * await client.put('services/api/1', '10.0.0.5:8080', { lease });
   */
  async lease(ttlSeconds: number, options?: CallOptions & { readonly id?: number }): Promise<Lease> {
    return this.#leases.grant(ttlSeconds, options);
  }

  /**
   * Watches a key or a range for changes. See {@link Watcher}.
   *
   * @example
   * for await (const { events } of client.watch({ prefix: 'services/' })) {
   *   for (const { type, kv } of events) console.log(type, toText(kv.key));
   * }
   */
  watch(keys: Keys, options?: WatchOptions): Watcher {
    return this.#requester.watch(keys, options ?? {});
  }

  /**
   * Acquires a distributed lock, waiting in arrival order until it is free or `signal` aborts. A lock can be lost at
   * any time, so protect writes with its `guard` or `token`.
   *
   * @example
   * await using lock = await client.lock('reports');
   * await client.txn({ if: [lock.guard], then: [txn.put('report', 'done')] });
   */
  lock(name: string, options?: AcquireOptions): Promise<Lock> {
    return lock(this, name, options);
  }

  /** Acquires a lock without waiting for it. Resolves with `undefined` if another caller holds it. */
  tryLock(name: string, options?: AcquireOptions): Promise<Lock | undefined> {
    return tryLock(this, name, options);
  }

  /** Returns the leader election with this name, to campaign in or to observe. */
  election(name: string): Election {
    return new Election(this, name);
  }

  /** Returns a distributed semaphore. All users of a name must pass the same number of `permits`. */
  semaphore(name: string, permits: number): Semaphore {
    return new Semaphore(this, name, permits);
  }

  /** Returns a barrier, which blocks its waiters while it is raised. */
  barrier(name: string): Barrier {
    return new Barrier(this, name);
  }

  /** Returns a double barrier, at which `count` participants start and finish together. */
  doubleBarrier(name: string, count: number): DoubleBarrier {
    return new DoubleBarrier(this, name, count);
  }

  /** Returns a sequence, which generates the numbers 1, 2, 3 and so on. */
  sequence(name: string): Sequence {
    return new Sequence(this, name);
  }

  /**
   * Opens configuration shared by all clients that use the same name. `defaults` lists every setting with its default.
   * See {@link Settings}.
   */
  async settings<T extends object>(name: string, defaults: T, options?: SettingsOptions<T>): Promise<Settings<T>> {
    return Settings.open(this, name, defaults, options);
  }

  /**
   * Returns the cluster's transactional key-value store. Its keys are separate from those of {@link get} and
   * {@link put}, and are divided among many Raft groups. The cluster starts the store at its first use.
   *
   * @example
   * await client.kv().set(['accounts', 'ann'], 100);
   */
  kv(): Kv {
    return this.#kvCalls.kv;
  }

  /** Operator commands for the ranges of {@link kv}. */
  get ranges(): RangeAdministration {
    return this.#kvCalls.ranges;
  }

  /** Returns a string that is unique across all calls and all clients. */
  unique(): string {
    this.#unique += 1;
    return `${this.#uniqueName}-${this.#unique}`;
  }

  /**
   * Closes the client. Idempotent.
   *
   * Locks, leaderships and permits are released if a member responds within a second. Watches end, and pending calls
   * reject with `stopped`. Leases from {@link lease} are no longer renewed, and expire after their TTL.
   */
  close(): Promise<void> {
    this.#kvCalls.close();
    this.#closing ??= this.#requester.close(this.#leases.close());
    return this.#closing;
  }

  /** Calls {@link close}. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Builds and sends a write. Invalid arguments reject the promise instead of throwing. */
  #write<T>(request: () => Command, options: CallOptions | undefined): Promise<T> {
    try {
      const command = request();
      return this.#withCompactRevision(this.#requester.write(command, options), earliestNeeded(command), options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Adds the oldest available revision to a `compacted` error. Revision 0 is the latest, which is never compacted. */
  #withCompactRevision<T>(answer: Promise<T>, revision: number, options: CallOptions | undefined): Promise<T> {
    return revision === 0
      ? answer
      : withCompactRevision(answer, revision, () => this.cluster.status(callOptionsOf(options ?? {})));
  }

  #range(request: RangeRequest, options: ReadOptions | undefined, what = 'range'): Promise<RangeResponse> {
    const operation = options?.serializable === true ? Operation.serializableRange : Operation.range;
    const answer = this.#requester.ask(what, operation, decodeRange, options, (w) => writeRange(w, request));
    return this.#withCompactRevision(answer, request.revision ?? 0, options);
  }
}

/** Swallows `request-too-large` and rethrows any other error. */
function tooLarge(error: unknown): undefined {
  if (!(error instanceof CoreError && error.code === 'request-too-large')) throw error;
}

/** The earliest revision that the command refers to, or 0 if it refers to none. */
function earliestNeeded(command: Command): number {
  if (command.kind === 'compact') return command.revision;
  return command.kind === 'txn' ? earliestRead([command]) : 0;
}

/** The smallest key greater than `key`. */
function after(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

function decodeRange(reader: ByteReader): RangeResponse | CoreError {
  return readResponse(reader) as RangeResponse | CoreError;
}

const callOptionsOf = ({ signal, timeoutMs }: CallOptions): CallOptions => ({
  signal,
  ...(timeoutMs !== undefined && { timeoutMs }),
});
