/**
 * Anti-entropy and data movement for partitions. This is a level-triggered loop. It runs periodically and after each
 * change, and does whatever is left to do, so an interrupted transfer simply resumes.
 *
 * Replicas compare their Merkle trees. A future replica does the same, and then declares the move complete. A node with
 * data that it does not own passes it to the owners (see `hinted-handoff.ts`). All transfers are throttled by
 * `transfer-throttle.ts`.
 */
import type { Env } from '@quorate/env';
import { ByteReader, ByteWriter, Instant } from '@quorate/patterns/base';
import { MERKLE_HASH_BYTES, sameBytes } from '@quorate/patterns/integrity';
import { runSliced, type Sliced } from '../../api/slices.ts';
import { transferTimeMs } from '../../api/store-options.ts';
import type { Entry } from '../../records/entry.ts';
import type { Change, Records, Update } from '../../records/records.ts';
import { messagesOf, settle } from '../../replication/anti-entropy.ts';
import { writeBuckets, writeChanges } from '../../replication/codec.ts';
import type { Place, Placement } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import { type PartitionRpc, RequestType } from '../rpc/partition-rpc.ts';
import { HandoffDriver, type RetentionPolicy } from './hinted-handoff.ts';
import { type Holding, WHOLE } from './holding.ts';
import { type Holdings, listedOf } from './holdings.ts';
import type { TransferThrottle } from './transfer-throttle.ts';

const REQUEST_TIMEOUT_MS = 5000;
const SOON_MS = 20;
const POLL_MS = 100;
const RETRY_MS = 500;
/** Sent in place of a level if the two nodes disagree about the partition's placement. */
const OTHER_PLACEMENT = 255;
/** All the buckets of a partition. */
const BUCKETS_PER_ROUND = 256;
/** The number of keys in one message that offers or corrects them. */
const KEYS_PER_MESSAGE = 1000;
/** The number of keys that are hashed before yielding to the event loop. */
const HASHED_PER_SLICE = 1500;

export interface ExchangeOptions {
  readonly env: Env;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly holdings: Holdings;
  readonly pace: TransferThrottle;
  readonly retention: RetentionPolicy;
  readonly compareMs: number;
}

/** A request failed. The next run continues the work. */
class Interrupted extends Error {}

export class Exchange implements Disposable {
  readonly #options: ExchangeOptions;
  readonly #comparing: Set<string> = new Set();
  readonly #handOver: HandoffDriver;
  #timer: Disposable | undefined;
  #nextAt: Instant = Instant.of(Number.POSITIVE_INFINITY);
  #isClosed = false;
  /** Counts since the process started. */
  differences = 0;
  keysGiven = 0;

  constructor(options: ExchangeOptions) {
    this.#options = options;
    const give = (holding: Holding, owner: string) => this.#attempt(owner, () => this.#give(holding, owner));
    this.#handOver = new HandoffDriver({ ...options, give, soon: () => this.soon() });
    options.ring.onChange(() => this.soon());
    this.soon();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#handOver[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
  }

  /** Schedules a run shortly. */
  soon(): void {
    this.#scheduleRun(SOON_MS);
  }

  get self(): string {
    return this.#options.rpc.self;
  }

  /** The number of partitions that this node has data for but does not own. */
  get lent(): number {
    const { ring, holdings } = this.#options;
    return [...holdings].filter(({ place }) => ring.at(place)?.writers.includes(this.self) !== true).length;
  }

  get withSiblings(): number {
    return [...this.#options.holdings].reduce((sum, { records }) => sum + records.withSiblings, 0);
  }

  /** Whether this node holds data that it does not own, and that an owner may lack. */
  get hasHints(): boolean {
    return this.#handOver.hasHints;
  }

  /** Sends the other replicas whatever only this node may have. */
  async flush(): Promise<void> {
    const given: Promise<void>[] = [];
    for (const [peer, shared] of this.#shared()) {
      // A comparison in progress may have started before the last write.
      this.#comparing.delete(peer);
      if (this.#options.rpc.isUp(peer)) given.push(this.#guarded(peer, () => this.#compare(peer, shared)));
    }
    await Promise.all(given);
  }

  /** For each partition in the request, reports whether the root hashes are equal and, if so, this replica's level. */
  answerRoots(body: ByteReader): Uint8Array | Promise<Uint8Array> {
    const refreshing = this.#refreshTrees();
    if (refreshing === undefined) return this.#compareRoots(body);
    const request = new ByteReader(body.rest().slice());
    return refreshing.then(() => this.#compareRoots(request));
  }

  /** Updates the Merkle trees over several event-loop iterations. Returns undefined if there is little to do. */
  #refreshTrees(): Promise<void> | undefined {
    const { env, holdings } = this.#options;
    const nextTurn = (): Promise<void> => new Promise((resolve) => env.tasks.defer(resolve));
    return runSliced(refreshInSlices([...holdings].map(({ records }) => records)), nextTurn);
  }

  #compareRoots(body: ByteReader): Uint8Array {
    const { ring, rpc, holdings } = this.#options;
    const writer = new ByteWriter(64);
    while (body.remaining > 0) {
      const place = { replicas: body.uint(), partition: body.uint() };
      const [mark, root] = [body.uint(), body.raw(MERKLE_HASH_BYTES)];
      const placement = ring.at(place);
      if (placement?.mark !== mark || !placement.writers.includes(rpc.self)) {
        writer.u8(OTHER_PLACEMENT);
        continue;
      }
      const { records, level } = holdings.hold(place);
      writer.u8(sameBytes(records.tree.hash(0, 0), root) ? 1 + level : 0);
    }
    return writer.take();
  }

  #scheduleRun(forMs: number): void {
    const { env } = this.#options;
    const at = Instant.add(env.clock.monotonic(), forMs);
    if (this.#isClosed || at >= this.#nextAt) return;
    this.#timer?.[Symbol.dispose]();
    this.#nextAt = at;
    this.#timer = env.timers.at(at, () => {
      this.#nextAt = Instant.of(Number.POSITIVE_INFINITY);
      this.#run();
      this.#scheduleRun(this.#options.compareMs * (0.5 + env.random.stream('store/exchange').float()));
    });
  }

  #run(): void {
    const { ring, rpc, holdings } = this.#options;
    for (const [peer, shared] of this.#shared())
      if (rpc.isUp(peer)) void this.#guarded(peer, () => this.#compare(peer, shared));
    for (const holding of [...holdings]) {
      const placement = ring.at(holding.place);
      if (placement?.writers.includes(rpc.self) === true) this.#review(holding, placement);
    }
    this.#handOver.look();
  }

  /** Returns this node's partitions, grouped by their other replicas. */
  #shared(): Map<string, Holding[]> {
    const { ring, rpc, holdings } = this.#options;
    const peers = new Map<string, Holding[]>();
    for (const replicas of ring.replicas)
      for (const [partition, placement] of ring.all(replicas).entries()) {
        if (placement?.writers.includes(rpc.self) !== true) continue;
        const holding = holdings.hold({ replicas, partition });
        for (const member of placement.writers) {
          if (member === rpc.self) continue;
          peers.getOrInsertComputed(member, () => []).push(holding);
        }
      }
    return peers;
  }

  /** Runs at most one comparison per peer at a time. */
  async #guarded(what: string, act: () => Promise<void>): Promise<void> {
    if (this.#comparing.has(what)) return;
    this.#comparing.add(what);
    try {
      await this.#attempt(what, act);
    } finally {
      this.#comparing.delete(what);
    }
  }

  /** Resolves with whether the action completed. */
  async #attempt(what: string, act: () => Promise<void>): Promise<boolean> {
    try {
      await act();
      return true;
    } catch (error) {
      if (!(error instanceof Interrupted)) throw error;
      this.#scheduleRun(RETRY_MS);
      this.#options.env.log.debug('partitions were not compared', { with: what, reason: error.message });
      return false;
    }
  }

  async #compare(peer: string, candidates: readonly Holding[]): Promise<void> {
    const { ring, rpc, holdings } = this.#options;
    const refreshing = this.#refreshTrees();
    if (refreshing !== undefined) await refreshing;
    const shared = candidates.filter((holding) => holdings.at(holding.place) === holding);
    const writer = new ByteWriter(shared.length * 24);
    writer.u8(RequestType.roots);
    const marks = shared.map(({ place, records }) => {
      const { mark } = ring.at(place)!;
      writer.uint(place.replicas);
      writer.uint(place.partition);
      writer.uint(mark);
      writer.raw(records.tree.hash(0, 0));
      return mark;
    });
    const levels = await rpc.request(peer, writer.take(), REQUEST_TIMEOUT_MS);
    if (!(levels instanceof Uint8Array)) throw new Interrupted(levels.kind === 'failed' ? levels.why : levels.kind);
    for (const [at, holding] of shared.entries()) {
      const placement = ring.at(holding.place)!;
      if (placement.mark !== marks[at] || !placement.writers.includes(rpc.self)) continue;
      const level = levels[at] ?? 0;
      if (level === OTHER_PLACEMENT) this.#scheduleRun(POLL_MS);
      else if (level > 0) this.#met(holding, peer, level - 1, placement);
      else await this.#settle(holding, peer);
    }
  }

  async #settle(holding: Holding, peer: string): Promise<void> {
    this.differences += 1;
    const { ring, holdings, rpc } = this.#options;
    const placement = ring.at(holding.place)!;
    await this.#settleOnce(holding, peer);
    // This replica must end up with everything that the peer had. If the peer dropped a key during the first pass, its
    // tombstone may be in a bucket that was already compared.
    if (placement.isMoving || holding.level < WHOLE) await this.#settleOnce(holding, peer);
    const [level] = await this.#ask(peer, RequestType.level, holding.place, new Uint8Array(0));
    if ((await holdings.written()) === false) throw new Interrupted('the disk has failed');
    if (ring.at(holding.place) === placement && placement.writers.includes(rpc.self))
      this.#met(holding, peer, level!, placement);
  }

  /** Runs one pass of anti-entropy, then sends the peer the deletions that it lacks. */
  async #settleOnce(holding: Holding, peer: string): Promise<void> {
    const corrections: Change[] = [];
    const other = { ask: (asked: number, body: Uint8Array) => this.#ask(peer, asked, holding.place, body) };
    const take = (changes: readonly Update[]): number => this.#options.holdings.take(holding, changes, corrections);
    await settle(holding.records, other, take, BUCKETS_PER_ROUND);
    for (let at = 0; at < corrections.length; at += KEYS_PER_MESSAGE) {
      const writer = new ByteWriter(1024);
      writeChanges(corrections.slice(at, at + KEYS_PER_MESSAGE), writer);
      await other.ask(RequestType.changes, writer.take());
    }
  }

  #met(holding: Holding, peer: string, level: number, placement: Placement): void {
    holding.meet(peer, level, placement, this.#options.rpc.self);
    this.#review(holding, placement);
  }

  /** Completes a move once all its data has arrived. */
  #review(holding: Holding, placement: Placement): void {
    const { ring, rpc } = this.#options;
    const { owners, next, isMoving } = placement;
    if (!isMoving) return;
    const [added] = next.filter((member) => !owners.includes(member));
    // A new replica completes the move itself. If a replica only leaves, the first remaining one does. It syncs with
    // each of the others twice, so that they also have each other's data.
    if ((added ?? next[0]) !== rpc.self) return;
    const times = added === undefined ? 2 : 1;
    const isHeard = (member: string): boolean => member === rpc.self || holding.timesMet(member, placement) >= times;
    if (placement.writers.every(isHeard)) ring.change(holding.place, { owners: next, next });
    else this.#scheduleRun(POLL_MS);
  }

  async #give(holding: Holding, owner: string): Promise<void> {
    const { place, records } = holding;
    const entries = allEntries(records);
    for (let at = 0; at < entries.length; at += KEYS_PER_MESSAGE) {
      const writer = new ByteWriter(1024);
      const offered = entries.slice(at, at + KEYS_PER_MESSAGE);
      writeBuckets(
        [],
        offered.map(({ namespace, key, fingerprint }) => ({ namespace, key, fingerprint: fingerprint! })),
        writer,
      );
      const wanted = listedOf(await this.#ask(owner, RequestType.offer, place, writer.take()));
      for (const part of messagesOf(wanted.flatMap((name) => records.find(name) ?? []))) {
        const given = new ByteWriter(1024);
        writeChanges(part, given);
        await this.#ask(owner, RequestType.changes, place, given.take());
        this.keysGiven += part.length;
      }
    }
  }

  async #ask(member: string, asked: number, place: Place, body: Uint8Array): Promise<Uint8Array> {
    const { rpc, pace } = this.#options;
    const timeoutMs = REQUEST_TIMEOUT_MS + transferTimeMs(body.length);
    const answer = await pace.ask(member, body.length, () => rpc.ask(member, asked, place, body, timeoutMs, true));
    if (answer.kind === 'done') return answer.body;
    throw new Interrupted(answer.kind === 'moved' ? 'the partition is moving' : answer.why);
  }
}

/** Returns all entries, with current fingerprints. */
function allEntries(records: Records): Entry[] {
  void records.tree;
  const entries: Entry[] = [];
  for (let bucket = 0; bucket < records.buckets; bucket++)
    for (const entry of records.bucket(bucket)) entries.push(entry);
  return entries;
}

/** Leaves the last slice to the caller, which needs the trees anyway. */
function* refreshInSlices(all: readonly Records[]): Sliced<undefined> {
  let remaining = all.reduce((sum, { dirtyCount }) => sum + dirtyCount, 0);
  let hashed = 0;
  for (const records of all) {
    if (remaining <= HASHED_PER_SLICE) return;
    remaining -= records.dirtyCount;
    hashed += records.dirtyCount;
    records.measure();
    if (hashed < HASHED_PER_SLICE) continue;
    hashed = 0;
    yield;
  }
}
