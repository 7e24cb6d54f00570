/**
 * Keeps the replicas of the data that needs no leader alike. A change goes to all others at once; what got lost, and what happened while processes could not
 * reach each other, is found by comparing hash trees, whenever a connection comes about and from time to time.
 */
import type { Env } from '@quorate/env';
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
import { within } from './within.ts';

/** Of one round of a comparison. */
const BUCKETS_AT_ONCE = 64;
/** Some thousand small writes. */
const TURN_BYTES = 256 * 1024;
/** A peer merges a batch without pausing, at about 20 µs per change. */
const BATCH_CHANGES_MAX = 2000;
const TURN_MS = 50;
const ASK_MS = 5000;
const RETRY_MS = 50;
const RETRY_MAX_MS = 5000;

export interface ReplicatorOptions {
  readonly env: Env;
  readonly transport: PeerTransport;
  readonly records: Records;
  readonly pauses: Pick<PauseDetector, 'over'>;
  readonly hasDisk?: boolean;
  /** Resolves when all that the records hold is on the disk; undefined when it is there already, or there is none. */
  readonly written: () => Promise<void> | undefined;
  /** Processes that have compared their data share their reasons to keep what has expired. */
  readonly horizon?: () => Pick<SyncHorizon, 'lacksPastMs' | 'lackPast'>;
  /** Between comparisons with somebody drawn by lot. Default 5,000. */
  readonly compareMs?: number | undefined;
}

/** `on disks`: where this process has one, those without are no copies. */
export type CopyPlace = 'anywhere' | 'on disks';

/** Since this process started. */
export interface ReplicationCounts {
  /** Each change for each process that it was sent to. */
  changesSent: number;
  changesReceived: number;
  comparisons: number;
  /** Comparisons by which somebody learned something. */
  differences: number;
}

/** Behind an acknowledgement, where earlier builds do not look: this process drains. */
const GOING = 1;
/** In its place, unless no changes were sent: they are in memory only. */
const IN_MEMORY = 2;
/** Each comparison brings again all that was refused. */
const COMPLAIN_MS = 60_000;

export class Replicator implements Disposable {
  readonly #options: ReplicatorOptions;
  readonly #reachable: Set<NodeId> = new Set();
  readonly #comparing: Map<NodeId, Promise<boolean>> = new Map();
  readonly #heard: Set<NodeId> = new Set();
  /** In the last comparison with them: they have a store under another type. */
  readonly #refusing: Set<NodeId> = new Set();
  /** By store, when it was last said that its changes are refused here. */
  readonly #complaints: Map<string, number> = new Map();
  /** Peers whose last batch timed out. `waitForPeers` skips them, so that one stuck peer does not slow every write. */
  readonly #lagging: Set<NodeId> = new Set();
  readonly #hearing: Set<() => void> = new Set();
  readonly #started: Disposable;
  readonly counts: ReplicationCounts = { changesSent: 0, changesReceived: 0, comparisons: 0, differences: 0 };
  #timer: Disposable | undefined;
  /** Ends the wait of `catchUp`. */
  #wake: (() => void) | undefined;
  /** What was changed in this turn. */
  #batchSince = 0;
  #batch: Batch | undefined;
  /** What writes wait for that want copies. */
  readonly #awaited: Set<Promise<void>> = new Set();
  #closed = false;
  /** Under way, or ended well: this process is not to be counted on. */
  drains = 0;
  /** What this process answers to `dataSizeOf`. */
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
      // One of the two is enough.
      if (transport.self < peer) void this.#compare(peer);
    });
    this.#compareLater();
  }

  /** The others that there is a connection with. */
  get reachable(): ReadonlySet<NodeId> {
    return this.#reachable;
  }

  /** So much has been changed in this turn, or so long ago, that it should end. */
  get isTurnLong(): boolean {
    if (this.#batch === undefined) return false;
    return this.#batch.sizeBytes > TURN_BYTES || this.#options.env.clock.monotonic() - this.#batchSince > TURN_MS;
  }

  /** Those of them whose data has come here since there is one. */
  get heard(): ReadonlySet<NodeId> {
    return this.#heard;
  }

  onHeard(listener: () => void): Disposable {
    this.#hearing.add(listener);
    return { [Symbol.dispose]: () => void this.#hearing.delete(listener) };
  }

  /**
   * Sends a change that was made here to all others. Resolves when `copies` processes have it, this one included; undefined when that is so already. Rejects when that cannot be known: the change stays, and spreads
   * as far as it can. Without `timeoutMs` it waits as long as it takes to carry all that goes with it, or before it.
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
      this.#batchSince = this.#options.env.clock.monotonic();
      this.#options.env.tasks.defer(() => this.#send());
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

  /** Resolves when each write so far has its copies, or has failed. */
  answered(): Promise<unknown> {
    return Promise.allSettled(this.#awaited);
  }

  /** Resolves when this process has all that those have whom it reaches; with false when it ended before it reached anybody. */
  async catchUp(): Promise<boolean> {
    const { env } = this.#options;
    for (let waitMs = RETRY_MS; !this.#closed; waitMs = Math.min(2 * waitMs, RETRY_MAX_MS)) {
      if (this.#reachable.size > 0 && (await this.compareWithAll())) return true;
      await new Promise<void>((resolve) => {
        const timer = env.timers.at(Instant.add(env.clock.monotonic(), waitMs), resolve);
        this.#wake = () => {
          timer[Symbol.dispose]();
          resolve();
        };
      });
    }
    return false;
  }

  /** Whether all that those had who can be reached is here now, and they have all that was here. */
  async compareWithAll(): Promise<boolean> {
    return (await Promise.all(this.compareWithEach())).every(Boolean);
  }

  /** The same for each of them. */
  compareWithEach(): Promise<boolean>[] {
    this.#send();
    return [...this.#reachable].map((peer) => this.#compareAnew(peer));
  }

  /** Undefined when it does not say. */
  dataSizeOf(peer: NodeId): Promise<DataSize | undefined> {
    return this.#ask(peer, SyncRequest.changes, SIZE_REQUEST)
      .then(readDataSize)
      .catch(() => undefined);
  }

  /** Gives all that is here to those who can be reached. How many have it now, on their disks if they have one: of those who stay, and of those who drain too. */
  async giveAll(): Promise<{ readonly staying: number; readonly going: number }> {
    this.#send();
    const nothing = new ByteWriter(8);
    writeChanges([], nothing);
    const payload = nothing.take();
    const given = [...this.#reachable].map(async (peer) => {
      if (!(await this.#compareAnew(peer)) || this.#refusing.has(peer)) return undefined;
      // Changes are acknowledged once all before them is written.
      return this.#ask(peer, SyncRequest.changes, payload).catch(() => undefined);
    });
    const answers = (await Promise.all(given)).filter((answer) => answer !== undefined);
    const going = answers.filter((answer) => answer[1] === GOING).length;
    return { staying: answers.length - going, going };
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#timer?.[Symbol.dispose]();
    this.#wake?.();
    this.#started[Symbol.dispose]();
  }

  /** All changes of one turn leave in one message to each. */
  #send(): void {
    const batch = this.#batch;
    this.#batch = undefined;
    if (batch === undefined) return;
    const over = batch.isAwaited ? this.#options.pauses.over() : undefined;
    if (over === undefined) this.#sendNow(batch);
    else void within(this.#options.env, batch.timeoutMs ?? TIMEOUT_MS, over).then(() => this.#sendNow(batch));
  }

  #sendNow(batch: Batch): void {
    const { transport } = this.#options;
    const { isAwaited } = batch;
    const counts = ([taken, how]: Uint8Array): boolean =>
      taken !== MergeResult.refused && !(how === IN_MEMORY && batch.needsDisks);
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
      this.#take(readChanges(reader));
      reader.expectEnd();
    });
  }

  /** One that cannot be taken holds up no other. */
  #take(changes: readonly Update[]): number {
    const { records } = this.#options;
    let taken: number = MergeResult.known;
    for (const change of changes) this.counts.changesReceived += isBlock(change) ? change.count : 1;
    for (const change of changes)
      try {
        if (records.receive(change) && taken === MergeResult.known) taken = MergeResult.new;
      } catch (error) {
        if (!(error instanceof TypeError)) throw error;
        taken = MergeResult.refused;
        this.#complain(change, error.message);
      }
    const corrections = records.takeCorrections();
    for (const correction of corrections) void this.spread(correction, { copies: 1 }, ASK_MS);
    // Before whatever ends the comparison.
    if (corrections.length > 0) this.#send();
    return taken;
  }

  #complain(update: Update, reason: string): void {
    const { namespace } = update;
    const { clock, log } = this.#options.env;
    if (clock.monotonic() - (this.#complaints.get(namespace) ?? Number.NEGATIVE_INFINITY) < COMPLAIN_MS) return;
    this.#complaints.set(namespace, clock.monotonic());
    log.warn('a replicated change was rejected', {
      ...(isBlock(update) ? { store: namespace } : { key: update.key }),
      reason,
    });
  }

  /** Lets the process do other things while its tree is brought up to date. Undefined when there is little to do. */
  #freshened(): Promise<void> | undefined {
    const { env, records } = this.#options;
    const slices = records.slicesOfTree();
    if (slices.next().done === true) return undefined;
    return new Promise((resolve) => {
      const step = (): void => (this.#closed || slices.next().done === true ? resolve() : env.tasks.defer(step));
      env.tasks.defer(step);
    });
  }

  #answer(from: NodeId, payload: Uint8Array, reply: (payload: Uint8Array) => void): void {
    const freshened = payload[0] === SyncRequest.hashes ? this.#freshened() : undefined;
    if (freshened === undefined) return this.#answerNow(from, payload, reply);
    const kept = new Uint8Array(payload);
    void freshened.then(() => this.#closed || this.#answerNow(from, kept, reply));
  }

  #answerNow(from: NodeId, payload: Uint8Array, reply: (payload: Uint8Array) => void): void {
    this.#guarded(`a request from node ${from} failed`, () => {
      const reader = new ByteReader(payload);
      switch (reader.u8()) {
        case SyncRequest.changes: {
          const changes = readChanges(reader);
          const taken = this.#take(changes);
          const stock = reader.remaining > 0 ? this.stock?.() : undefined;
          return stock === undefined ? this.#acknowledge(changes, taken, reply) : reply(sizeResponse(stock));
        }
        case SyncRequest.hashes:
          return reply(answerMerkle(this.#options.records.tree, reader.rest()));
        case SyncRequest.buckets:
          return reply(serveBuckets(this.#options.records, reader, (updates) => this.#take(updates)));
        case SyncRequest.settled:
          reply(this.#doubt());
          this.#shareDoubt(reader);
          return this.#hear(from);
        default:
          throw new BytesError('a request that this release does not know', 0);
      }
    });
  }

  /** Who asked counts on it that they are kept here. Unanswered when the disk has failed. */
  #acknowledge(changes: readonly Change[], taken: number, reply: (payload: Uint8Array) => void): void {
    const written = this.#options.written();
    const isInMemory = this.#options.hasDisk === false && changes.length > 0;
    const answer = (): void =>
      reply(Uint8Array.of(taken, ...(isInMemory ? [IN_MEMORY] : this.drains > 0 ? [GOING] : [])));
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

  async #compareAnew(peer: NodeId): Promise<boolean> {
    // One that is under way may have passed what was written since.
    await this.#comparing.get(peer);
    return this.#compare(peer);
  }

  /** Whether both have the same now, but for what was written meanwhile. */
  #compare(peer: NodeId): Promise<boolean> {
    const compared = this.#comparing.get(peer) ?? this.#settle(peer).finally(() => this.#comparing.delete(peer));
    this.#comparing.set(peer, compared);
    return compared;
  }

  async #settle(peer: NodeId): Promise<boolean> {
    let hasRefused = false;
    const other = {
      refused() {
        hasRefused = true;
      },
      name: `${this.#options.transport.self} ${peer}`,
      ask: (question: number, payload: Uint8Array) => this.#ask(peer, question, payload),
    };
    try {
      const freshened = this.#freshened();
      if (freshened !== undefined) await freshened;
      const isNew = await settle(this.#options.records, other, (changes) => this.#take(changes), BUCKETS_AT_ONCE);
      if (hasRefused) this.#refusing.add(peer);
      else this.#refusing.delete(peer);
      this.counts.comparisons += 1;
      if (isNew) this.counts.differences += 1;
      if (!this.#heard.has(peer)) this.#shareDoubt(new ByteReader(await other.ask(SyncRequest.settled, this.#doubt())));
      this.#hear(peer);
      return true;
    } catch (error) {
      this.#options.env.log.debug('data was not compared', { peer, reason: reasonOf(error) });
      return false;
    }
  }

  #doubt(): Uint8Array {
    const writer = new ByteWriter(8);
    writer.uint(Math.floor(this.#options.horizon?.().lacksPastMs ?? 0));
    return writer.take();
  }

  /** An earlier build says nothing. */
  #shareDoubt(said: ByteReader): void {
    if (said.remaining > 0) this.#options.horizon?.().lackPast(said.uint());
  }

  #hear(peer: NodeId): void {
    if (this.#heard.has(peer) || !this.#reachable.has(peer)) return;
    this.#heard.add(peer);
    for (const listener of [...this.#hearing]) listener();
  }

  #ask(peer: NodeId, question: number, payload: Uint8Array): Promise<Uint8Array> {
    const asked = new Uint8Array(1 + payload.length);
    asked[0] = question;
    asked.set(payload, 1);
    return new Promise((resolve, reject) =>
      this.#options.transport.request(
        peer,
        Channels.store,
        asked,
        ASK_MS + transferTimeMs(asked.length),
        (error, reply) => (reply === undefined ? reject(error) : resolve(reply)),
        true,
      ),
    );
  }

  #guarded(what: string, take: () => void): void {
    try {
      take();
    } catch (error) {
      if (!(error instanceof BytesError || error instanceof RangeError || error instanceof TypeError)) throw error;
      this.#options.env.log.warn(what, { reason: error.message });
    }
  }
}
