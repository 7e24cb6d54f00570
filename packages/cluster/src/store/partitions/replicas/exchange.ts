/**
 * Keeps the owners of partitions alike, and brings data to where it belongs. Nothing here is done once and for all: it looks at what there is, from time to time and when something has changed,
 * and does what is left to do. So a transfer that was cut off goes on where it was.
 *
 *   - Owners compare what they have, by hash trees.
 *   - Who is to become an owner does the same, and then says that it is one.
 *   - Who has data that is not its own gives it to the owners: see `hand-over.ts`.
 *
 * All of it yields to users: see `pace.ts`.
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
import type { Pace } from './pace.ts';

const ASK_MS = 5000;
const SOON_MS = 20;
const AGAIN_MS = 100;
const RETRY_MS = 500;
/** Instead of a level: the news who keeps a partition has not reached both yet. */
const OTHER_PLACEMENT = 255;
/** Of a partition; all there are. */
const BUCKETS_AT_ONCE = 256;
/** Keys in one message that offers them. */
const OFFERED_AT_ONCE = 1000;
/** The number of keys that are hashed before yielding to the event loop. */
const HASHED_PER_SLICE = 1500;

export interface ExchangeOptions {
  readonly env: Env;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly holdings: Holdings;
  readonly pace: Pace;
  readonly retention: RetentionPolicy;
  readonly compareMs: number;
}

/** A question went wrong; what is left is done the next time. */
class Interrupted extends Error {}

export class Exchange implements Disposable {
  readonly #options: ExchangeOptions;
  readonly #comparing: Set<string> = new Set();
  readonly #handOver: HandoffDriver;
  #timer: Disposable | undefined;
  #nextAt: Instant = Instant.of(Number.POSITIVE_INFINITY);
  #isClosed = false;
  /** Since the process started. */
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

  /** Looks at everything shortly. */
  soon(): void {
    this.#lookIn(SOON_MS);
  }

  get self(): string {
    return this.#options.rpc.self;
  }

  /** Partitions of which this process has something, and is not to keep it. */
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

  /** Gives to others what only this process may have. */
  async flush(): Promise<void> {
    const given: Promise<void>[] = [];
    for (const [peer, shared] of this.#shared()) {
      // What is under way may have begun before the last write.
      this.#comparing.delete(peer);
      if (this.#options.rpc.isUp(peer)) given.push(this.#guarded(peer, () => this.#compare(peer, shared)));
    }
    await Promise.all(given);
  }

  /** What this process has of those partitions that an asker names, and whether it is the same. */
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

  #lookIn(forMs: number): void {
    const { env } = this.#options;
    const at = Instant.add(env.clock.monotonic(), forMs);
    if (this.#isClosed || at >= this.#nextAt) return;
    this.#timer?.[Symbol.dispose]();
    this.#nextAt = at;
    this.#timer = env.timers.at(at, () => {
      this.#nextAt = Instant.of(Number.POSITIVE_INFINITY);
      this.#look();
      this.#lookIn(this.#options.compareMs * (0.5 + env.random.stream('store/exchange').float()));
    });
  }

  #look(): void {
    const { ring, rpc, holdings } = this.#options;
    for (const [peer, shared] of this.#shared())
      if (rpc.isUp(peer)) void this.#guarded(peer, () => this.#compare(peer, shared));
    for (const holding of [...holdings]) {
      const placement = ring.at(holding.place);
      if (placement?.writers.includes(rpc.self) === true) this.#review(holding, placement);
    }
    this.#handOver.look();
  }

  /** What this process is to keep, by those who keep it too. */
  #shared(): Map<string, Holding[]> {
    const { ring, rpc, holdings } = this.#options;
    const peers = new Map<string, Holding[]>();
    for (const replicas of ring.replicas)
      for (const [partition, placement] of ring.all(replicas).entries()) {
        if (placement?.writers.includes(rpc.self) !== true) continue;
        const holding = holdings.hold({ replicas, partition });
        for (const member of placement.writers) {
          if (member === rpc.self) continue;
          const shared = peers.get(member);
          if (shared === undefined) peers.set(member, [holding]);
          else shared.push(holding);
        }
      }
    return peers;
  }

  /** One thing at a time with each. */
  async #guarded(what: string, act: () => Promise<void>): Promise<void> {
    if (this.#comparing.has(what)) return;
    this.#comparing.add(what);
    try {
      await this.#attempt(what, act);
    } finally {
      this.#comparing.delete(what);
    }
  }

  /** Whether it came to its end. */
  async #attempt(what: string, act: () => Promise<void>): Promise<boolean> {
    try {
      await act();
      return true;
    } catch (error) {
      if (!(error instanceof Interrupted)) throw error;
      this.#lookIn(RETRY_MS);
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
    const levels = await rpc.request(peer, writer.take(), ASK_MS);
    if (!(levels instanceof Uint8Array)) throw new Interrupted(levels.kind === 'failed' ? levels.why : levels.kind);
    for (const [at, holding] of shared.entries()) {
      const placement = ring.at(holding.place)!;
      if (placement.mark !== marks[at] || !placement.writers.includes(rpc.self)) continue;
      const level = levels[at] ?? 0;
      if (level === OTHER_PLACEMENT) this.#lookIn(AGAIN_MS);
      else if (level > 0) this.#met(holding, peer, level - 1, placement);
      else await this.#settle(holding, peer);
    }
  }

  async #settle(holding: Holding, peer: string): Promise<void> {
    this.differences += 1;
    const { ring, holdings, rpc } = this.#options;
    const placement = ring.at(holding.place)!;
    await this.#settleOnce(holding, peer);
    // Here it counts to have all that the other one had: and a key that it has dropped meanwhile may have left its marks in a bucket that was passed.
    if (placement.isMoving || holding.level < WHOLE) await this.#settleOnce(holding, peer);
    const [level] = await this.#ask(peer, RequestType.level, holding.place, new Uint8Array(0));
    if ((await holdings.written()) === false) throw new Interrupted('the disk has failed');
    if (ring.at(holding.place) === placement && placement.writers.includes(rpc.self))
      this.#met(holding, peer, level!, placement);
  }

  /** What the other one still has, and is gone here, it is told. */
  async #settleOnce(holding: Holding, peer: string): Promise<void> {
    const corrections: Change[] = [];
    const other = { ask: (asked: number, body: Uint8Array) => this.#ask(peer, asked, holding.place, body) };
    const take = (changes: readonly Update[]): number => this.#options.holdings.take(holding, changes, corrections);
    await settle(holding.records, other, take, BUCKETS_AT_ONCE);
    for (let at = 0; at < corrections.length; at += OFFERED_AT_ONCE) {
      const writer = new ByteWriter(1024);
      writeChanges(corrections.slice(at, at + OFFERED_AT_ONCE), writer);
      await other.ask(RequestType.changes, writer.take());
    }
  }

  #met(holding: Holding, peer: string, level: number, placement: Placement): void {
    holding.meet(peer, level, placement, this.#options.rpc.self);
    this.#review(holding, placement);
  }

  /** Ends a move when all is where it is to be. */
  #review(holding: Holding, placement: Placement): void {
    const { ring, rpc } = this.#options;
    const { owners, next, isMoving } = placement;
    if (!isMoving) return;
    const [added] = next.filter((member) => !owners.includes(member));
    // Who comes says so itself. When one only goes, somebody has to see to it that the others have all: the second time that it has heard them, they have heard it.
    if ((added ?? next[0]) !== rpc.self) return;
    const times = added === undefined ? 2 : 1;
    const isHeard = (member: string): boolean => member === rpc.self || holding.timesMet(member, placement) >= times;
    if (placement.writers.every(isHeard)) ring.change(holding.place, { owners: next, next });
    else this.#lookIn(AGAIN_MS);
  }

  async #give(holding: Holding, owner: string): Promise<void> {
    const { place, records } = holding;
    const entries = allOf(records);
    for (let at = 0; at < entries.length; at += OFFERED_AT_ONCE) {
      const writer = new ByteWriter(1024);
      const offered = entries.slice(at, at + OFFERED_AT_ONCE);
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
    const timeoutMs = ASK_MS + transferTimeMs(body.length);
    const answer = await pace.ask(member, body.length, () => rpc.ask(member, asked, place, body, timeoutMs, true));
    if (answer.kind === 'done') return answer.body;
    throw new Interrupted(answer.kind === 'moved' ? 'the partition is moving' : answer.why);
  }
}

/** With their fingerprints. */
function allOf(records: Records): Entry[] {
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
