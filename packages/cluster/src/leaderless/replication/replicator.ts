/**
 * Replicates the fully replicated stores. Each change is sent to all connected peers immediately. Anti-entropy repairs
 * lost messages and network partitions. It runs on each new connection, and periodically.
 */

import type { Env } from '@quorate/env';
import { doubling, WakeableWait, waitAtMost } from '@quorate/env/async';
import { ByteReader, BytesError, ByteWriter, Instant, randomBelow, reasonOf } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { answerMerkle } from '@quorate/patterns/integrity';
import { Channels, type PeerTransport } from '../../transport/index.ts';
import { SIZE_BYTES_MAX, TIMEOUT_MS, transferTimeMs } from '../api/store-options.ts';
import { type Change, isBlock, type Records, type Update } from '../records/records.ts';
import type { PauseDetector } from '../recovery/pause-detector.ts';
import type { SyncHorizon } from '../recovery/sync-horizon.ts';
import { serveBuckets, settle } from './anti-entropy.ts';
import { Batch, type WriteConcern } from './batch.ts';
import {
  type DataSize,
  MergeResult,
  readChanges,
  readDataSize,
  SIZE_REQUEST,
  SyncRequest,
  sizeResponse,
  writeChanges,
} from './codec.ts';

/** The number of buckets per round of anti-entropy. */
const BUCKETS_PER_ROUND = 64;
/** About a thousand small writes. */
const TURN_BYTES = 256 * 1024;
/** A peer merges a batch without pausing, at about 20 µs per change. */
const BATCH_CHANGES_MAX = 2000;
const TURN_MS = 50;
const REQUEST_TIMEOUT_MS = 5000;
const RETRY_MS = 50;
const RETRY_MAX_MS = 5000;

export interface ReplicatorOptions {
  readonly env: Env;
  readonly transport: PeerTransport;
  readonly records: Records;
  readonly pauses: Pick<PauseDetector, 'over'>;
  readonly hasDisk?: boolean;
  /** Resolves when all records are durable. Returns undefined if they already are or there is no disk. */
  readonly written: () => Promise<void> | undefined;
  /** After anti-entropy, peers exchange how long they must retain expired values. */
  readonly horizon?: () => Pick<SyncHorizon, 'lacksPastMs' | 'lackPast'>;
  /** The mean interval between anti-entropy runs with a random peer. Default 5,000. */
  readonly compareMs?: number | undefined;
}

/**
 * Which peers count towards a write quorum. With `on disks`, diskless peers do not count if this process has a disk.
 */
export type CopyPlace = 'anywhere' | 'on disks';

/** Counts since this process started. */
export interface ReplicationCounts {
  /** Counted once per recipient. */
  changesSent: number;
  changesReceived: number;
  comparisons: number;
  /** Comparisons in which either side received new data. */
  differences: number;
}

/** The optional second byte of an acknowledgement: the responder is draining. */
const DRAINING = 1;
/** The same byte, if the request had changes: the responder has no disk. */
const IN_MEMORY = 2;
/** Limits the warnings about rejected changes, which every comparison sends again. */
const WARNING_INTERVAL_MS = 60_000;

export class Replicator implements Disposable {
  readonly #options: ReplicatorOptions;
  readonly #reachable: Set<NodeId> = new Set();
  readonly #comparing: Map<NodeId, Promise<boolean>> = new Map();
  readonly #heard: Set<NodeId> = new Set();
  /** Peers that rejected data in the last comparison, because they have a store with another type. */
  readonly #refusing: Set<NodeId> = new Set();
  /** By store, the time of the last warning about rejected changes. */
  readonly #warnedAt: Map<string, number> = new Map();
  /** Peers whose last batch timed out. `waitForPeers` skips them, so that one stuck peer does not slow every write. */
  readonly #lagging: Set<NodeId> = new Set();
  readonly #syncListeners: Set<() => void> = new Set();
  readonly #started: Disposable;
  readonly counts: ReplicationCounts = { changesSent: 0, changesReceived: 0, comparisons: 0, differences: 0 };
  #timer: Disposable | undefined;
  /** Ends the backoff in `catchUp`. */
  #catchUpPause: WakeableWait | undefined;
  /** When the current batch was started. */
  /** When the first write of this event-loop iteration was made. An iteration can fill several batches. */
  #turnSince: number | undefined;
  #batch: Batch | undefined;
  /** The pending acknowledgements that writes are waiting for. */
  readonly #awaited: Set<Promise<void>> = new Set();
  #closed = false;
  /**
   * The number of drains that are in progress or have succeeded. If there are any, peers must not rely on this process.
   */
  drains = 0;
  /** Provides the response to a peer's `dataSizeOf`. */
  stock: (() => DataSize) | undefined;

  constructor(options: ReplicatorOptions) {
    this.#options = options;
    const { transport } = options;
    transport.receive(Channels.store, (_from, payload) => this.#receive(payload));
    transport.answer(Channels.store, (from, payload, reply) => this.#answer(from, payload, reply));
    this.#started = transport.onReachable((peer, isReachable) => {
      this.#heard.delete(peer);
      this.#refusing.delete(peer);
      this.#lagging.delete(peer);
      if (!isReachable) return void this.#reachable.delete(peer);
      this.#reachable.add(peer);
      // One initiator per pair is enough.
      if (transport.self < peer) void this.#compare(peer);
    });
    this.#compareLater();
  }

  /** The connected peers. */
  get reachable(): ReadonlySet<NodeId> {
    return this.#reachable;
  }

  /**
   * Whether the current batch is so large, or this iteration so old, that the writer should yield to the event loop.
   */
  get isTurnLong(): boolean {
    if (this.#batch === undefined || this.#turnSince === undefined) return false;
    return this.#batch.sizeBytes > TURN_BYTES || this.#options.env.clock.monotonic() - this.#turnSince > TURN_MS;
  }

  /** The connected peers with which anti-entropy has completed since they connected. */
  get heard(): ReadonlySet<NodeId> {
    return this.#heard;
  }

  onHeard(listener: () => void): Disposable {
    this.#syncListeners.add(listener);
    return { [Symbol.dispose]: () => void this.#syncListeners.delete(listener) };
  }

  /**
   * Sends a local change to all peers. Resolves when the write concern is met, or returns undefined if it already is.
   * If it rejects, the change is still kept and replicated later.
   *
   * The default timeout allows for the size of the batch and of the data queued before it.
   */
  spread(
    change: Change,
    concern: WriteConcern,
    timeoutMs: number | undefined,
    where: CopyPlace = 'anywhere',
  ): Promise<void> | undefined {
    const isFull =
      this.#batch?.changes.length === BATCH_CHANGES_MAX ||
      (this.#batch?.sizeBytes ?? 0) + change.state.length > SIZE_BYTES_MAX;
    if (isFull || this.#batch?.timeoutMs !== timeoutMs) this.#send();
    if (this.#batch === undefined) {
      this.#batch = new Batch(timeoutMs);
      this.#turnSince ??= this.#options.env.clock.monotonic();
      this.#options.env.tasks.defer(() => {
        this.#turnSince = undefined;
        this.#send();
      });
    }
    this.#batch.needsDisks ||= where === 'on disks' && concern.copies > 1 && this.#options.hasDisk === true;
    const copied = this.#batch.add(change, concern);
    if (copied !== undefined && !this.#awaited.has(copied)) {
      const forget = (): boolean => this.#awaited.delete(copied);
      this.#awaited.add(copied);
      copied.then(forget, forget);
    }
    return copied;
  }

  /** Resolves when every write so far has been acknowledged or has failed. */
  answered(): Promise<unknown> {
    return Promise.allSettled(this.#awaited);
  }

  /**
   * Retries until this process has the data of all connected peers, and there is at least one. Resolves with false if
   * it is closed first.
   */
  async catchUp(): Promise<boolean> {
    for (let failures = 1; !this.#closed; failures++) {
      if (this.#reachable.size > 0 && (await this.compareWithAll())) return true;
      this.#catchUpPause ??= new WakeableWait(this.#options.env);
      await this.#catchUpPause.sleep(doubling(RETRY_MS, RETRY_MAX_MS)(failures));
    }
    return false;
  }

  /** Runs anti-entropy with all connected peers. Resolves with whether every run succeeded. */
  async compareWithAll(): Promise<boolean> {
    return (await Promise.all(this.compareWithEach())).every(Boolean);
  }

  /** Like {@link compareWithAll}, with one result per peer. */
  compareWithEach(): Promise<boolean>[] {
    this.#send();
    return [...this.#reachable].map((peer) => this.#compareAgain(peer));
  }

  /** Resolves with undefined if the peer does not report its size. */
  dataSizeOf(peer: NodeId): Promise<DataSize | undefined> {
    return this.#ask(peer, SyncRequest.changes, SIZE_REQUEST)
      .then(readDataSize)
      .catch(() => undefined);
  }

  /**
   * Sends all data to the connected peers. Resolves with how many have stored it durably, split into those that stay
   * and those that are also draining.
   */
  async giveAll(): Promise<{ readonly staying: number; readonly going: number }> {
    this.#send();
    const nothing = new ByteWriter(8);
    writeChanges([], nothing);
    const payload = nothing.take();
    const given = [...this.#reachable].map(async (peer) => {
      if (!(await this.#compareAgain(peer)) || this.#refusing.has(peer)) return undefined;
      // An empty write is acknowledged once everything before it is durable.
      return this.#ask(peer, SyncRequest.changes, payload).catch(() => undefined);
    });
    const answers = (await Promise.all(given)).filter((answer) => answer !== undefined);
    const going = answers.filter((answer) => answer[1] === DRAINING).length;
    return { staying: answers.length - going, going };
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#timer?.[Symbol.dispose]();
    this.#catchUpPause?.wake();
    this.#started[Symbol.dispose]();
  }

  /** Sends the current batch to each peer in one message. */
  #send(): void {
    const batch = this.#batch;
    this.#batch = undefined;
    if (batch === undefined) return;
    const over = batch.isAwaited ? this.#options.pauses.over() : undefined;
    if (over === undefined) this.#sendNow(batch);
    else void waitAtMost(this.#options.env, batch.timeoutMs ?? TIMEOUT_MS, over).then(() => this.#sendNow(batch));
  }

  #sendNow(batch: Batch): void {
    const { transport } = this.#options;
    const { isAwaited } = batch;
    const counts = ([result, how]: Uint8Array): boolean =>
      result !== MergeResult.refused && !(how === IN_MEMORY && batch.needsDisks);
    const writer = new ByteWriter(1024);
    if (isAwaited) writer.u8(SyncRequest.changes);
    writeChanges(batch.changes, writer);
    const payload = writer.take();
    let asked = this.#reachable.size;
    let responsive = asked - this.#lagging.size;
    batch.sentTo(asked, responsive);
    this.counts.changesSent += batch.changes.length * asked;
    for (const peer of this.#reachable) {
      const timeoutMs = batch.timeoutMs ?? TIMEOUT_MS + transferTimeMs(payload.length + transport.queuedBytes(peer));
      const isResponsive = !this.#lagging.has(peer);
      if (!isAwaited) transport.send(peer, Channels.store, 'bulk', payload);
      else
        transport.request(peer, Channels.store, payload, timeoutMs, (_error, reply) => {
          asked -= 1;
          if (isResponsive) responsive -= 1;
          if (reply !== undefined) this.#lagging.delete(peer);
          else if (this.#reachable.has(peer)) this.#lagging.add(peer);
          if (reply !== undefined && counts(reply)) batch.acks += 1;
          batch.settle(asked, responsive);
        });
    }
  }

  #receive(payload: Uint8Array): void {
    this.#guarded('a replicated change was rejected', () => {
      const reader = new ByteReader(payload);
      this.#merge(readChanges(reader));
      reader.expectEnd();
    });
  }

  /** Merges each update. A rejected one does not affect the others. */
  #merge(changes: readonly Update[]): number {
    const { records } = this.#options;
    let result: number = MergeResult.known;
    for (const change of changes) this.counts.changesReceived += isBlock(change) ? change.count : 1;
    for (const change of changes)
      try {
        if (records.receive(change) && result === MergeResult.known) result = MergeResult.new;
      } catch (error) {
        if (!(error instanceof TypeError)) throw error;
        result = MergeResult.refused;
        this.#warnRejected(change, error.message);
      }
    const corrections = records.takeCorrections();
    for (const correction of corrections) void this.spread(correction, { copies: 1 }, REQUEST_TIMEOUT_MS);
    // Send them before the message that ends the comparison.
    if (corrections.length > 0) this.#send();
    return result;
  }

  #warnRejected(update: Update, reason: string): void {
    const { namespace } = update;
    const { clock, log } = this.#options.env;
    if (clock.monotonic() - (this.#warnedAt.get(namespace) ?? Number.NEGATIVE_INFINITY) < WARNING_INTERVAL_MS) return;
    this.#warnedAt.set(namespace, clock.monotonic());
    log.warn('a replicated change was rejected', {
      ...(isBlock(update) ? { store: namespace } : { key: update.key }),
      reason,
    });
  }

  /** Updates the Merkle tree over several event-loop iterations. Returns undefined if there is little to do. */
  #refreshing(): Promise<void> | undefined {
    const { env, records } = this.#options;
    const slices = records.slicesOfTree();
    if (slices.next().done === true) return undefined;
    return new Promise((resolve) => {
      const step = (): void => (this.#closed || slices.next().done === true ? resolve() : env.tasks.defer(step));
      env.tasks.defer(step);
    });
  }

  #answer(from: NodeId, payload: Uint8Array, reply: (payload: Uint8Array) => void): void {
    const refreshing = payload[0] === SyncRequest.hashes ? this.#refreshing() : undefined;
    if (refreshing === undefined) return this.#answerNow(from, payload, reply);
    const kept = new Uint8Array(payload);
    void refreshing.then(() => this.#closed || this.#answerNow(from, kept, reply));
  }

  #answerNow(from: NodeId, payload: Uint8Array, reply: (payload: Uint8Array) => void): void {
    this.#guarded(`a request from node ${from} failed`, () => {
      const reader = new ByteReader(payload);
      switch (reader.u8()) {
        case SyncRequest.changes: {
          const changes = readChanges(reader);
          const result = this.#merge(changes);
          const stock = reader.remaining > 0 ? this.stock?.() : undefined;
          return stock === undefined ? this.#acknowledge(changes, result, reply) : reply(sizeResponse(stock));
        }
        case SyncRequest.hashes:
          return reply(answerMerkle(this.#options.records.tree, reader.rest()));
        case SyncRequest.buckets:
          return reply(serveBuckets(this.#options.records, reader, (updates) => this.#merge(updates)));
        case SyncRequest.settled:
          reply(this.#encodeHorizon());
          this.#adoptHorizon(reader);
          return this.#markSynced(from);
        default:
          throw new BytesError('unknown request type', 0);
      }
    });
  }

  /** Replies once the changes are durable. If the disk has failed, it never replies. */
  #acknowledge(changes: readonly Change[], result: number, reply: (payload: Uint8Array) => void): void {
    const written = this.#options.written();
    const isInMemory = this.#options.hasDisk === false && changes.length > 0;
    const answer = (): void =>
      reply(Uint8Array.of(result, ...(isInMemory ? [IN_MEMORY] : this.drains > 0 ? [DRAINING] : [])));
    if (written === undefined) answer();
    else written.then(answer).catch(() => {});
  }

  #compareLater(): void {
    if (this.#closed) return;
    const { env, compareMs = 5000 } = this.#options;
    const random = env.random.stream('store/compare');
    const at = Instant.add(env.clock.monotonic(), compareMs * (0.5 + random.float()));
    this.#timer = env.timers.at(at, () => {
      const unheard = [...this.#reachable].filter((peer) => !this.#heard.has(peer));
      const peers = unheard.length > 0 ? unheard : [...this.#reachable];
      if (peers.length > 0) void this.#compare(peers[randomBelow(() => random.float(), peers.length)]!);
      this.#compareLater();
    });
  }

  async #compareAgain(peer: NodeId): Promise<boolean> {
    // A run in progress may already have passed the buckets of recent writes.
    await this.#comparing.get(peer);
    return this.#compare(peer);
  }

  /** Resolves with whether both sides now have the same data, apart from concurrent writes. */
  #compare(peer: NodeId): Promise<boolean> {
    return this.#comparing.getOrInsertComputed(peer, () =>
      this.#settle(peer).finally(() => this.#comparing.delete(peer)),
    );
  }

  async #settle(peer: NodeId): Promise<boolean> {
    let hasRefused = false;
    const other = {
      refused() {
        hasRefused = true;
      },
      name: `${this.#options.transport.self} ${peer}`,
      ask: (type: number, payload: Uint8Array) => this.#ask(peer, type, payload),
    };
    try {
      const refreshing = this.#refreshing();
      if (refreshing !== undefined) await refreshing;
      const isNew = await settle(this.#options.records, other, (changes) => this.#merge(changes), BUCKETS_PER_ROUND);
      if (hasRefused) this.#refusing.add(peer);
      else this.#refusing.delete(peer);
      this.counts.comparisons += 1;
      if (isNew) this.counts.differences += 1;
      if (!this.#heard.has(peer))
        this.#adoptHorizon(new ByteReader(await other.ask(SyncRequest.settled, this.#encodeHorizon())));
      this.#markSynced(peer);
      return true;
    } catch (error) {
      this.#options.env.log.debug('anti-entropy failed', { peer, reason: reasonOf(error) });
      return false;
    }
  }

  #encodeHorizon(): Uint8Array {
    const writer = new ByteWriter(8);
    writer.uint(Math.floor(this.#options.horizon?.().lacksPastMs ?? 0));
    return writer.take();
  }

  #adoptHorizon(reader: ByteReader): void {
    if (reader.remaining > 0) this.#options.horizon?.().lackPast(reader.uint());
  }

  #markSynced(peer: NodeId): void {
    if (this.#heard.has(peer) || !this.#reachable.has(peer)) return;
    this.#heard.add(peer);
    for (const listener of [...this.#syncListeners]) listener();
  }

  #ask(peer: NodeId, type: number, payload: Uint8Array): Promise<Uint8Array> {
    const asked = new Uint8Array(1 + payload.length);
    asked[0] = type;
    asked.set(payload, 1);
    return new Promise((resolve, reject) =>
      this.#options.transport.request(
        peer,
        Channels.store,
        asked,
        REQUEST_TIMEOUT_MS + transferTimeMs(asked.length),
        (error, reply) => (reply === undefined ? reject(error) : resolve(reply)),
        true,
      ),
    );
  }

  #guarded(what: string, merge: () => void): void {
    try {
      merge();
    } catch (error) {
      if (!(error instanceof BytesError || error instanceof RangeError || error instanceof TypeError)) throw error;
      this.#options.env.log.warn(what, { reason: error.message });
    }
  }
}
