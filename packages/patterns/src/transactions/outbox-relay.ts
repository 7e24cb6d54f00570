/**
 * Delivers the messages of an `Outbox` at least once: in order within a key, and concurrently across keys.
 *
 *     read --> waiting (behind earlier ones of its key) --> sending --delivered--> settled --in order--> acknowledged
 *                               ^                            |   | attemptsMax, or poison
 *                               +---- failed, sendMs --------+   v
 *                                     (delayMs)               parking --parked--> settled, with its whole key if held
 *                                                                | refused: no room; keep trying
 *
 * The relay acknowledges the position up to which all messages are settled (delivered or parked). It resumes from there
 * after a crash, so later messages may be sent twice. Receivers deduplicate by the entry's id (`IdempotencyKeys`,
 * `IdempotentReceiver`). Run one relay per outbox: a second one loses nothing, but adds duplicates and breaks the
 * ordering.
 *
 * The class has no clock or timers. With n messages in memory, each input is amortised O(log n), and parking is O(n).
 */
import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import { DeadlineHeap, type Due } from '../leases/deadline-heap.ts';
import type { OutboxEntry } from './outbox.ts';
import type { OutboxRelayEffect, OutboxRelayInput, OutboxRelayOptions } from './outbox-relay-types.ts';

export type { OutboxRelayEffect, OutboxRelayInput, OutboxRelayOptions } from './outbox-relay-types.ts';

interface Item<M> {
  readonly entry: OutboxEntry<M>;
  phase: 'waiting' | 'ready' | 'delayed' | 'sending' | 'parking' | 'settled';
  attempt: number;
  /** The reason for parking the message. */
  why: string;
  timer: Timer<M> | undefined;
}
interface Timer<M> extends Due {
  readonly item: Item<M>;
}
interface Reading {
  readonly id: number;
  readonly until: number;
  readonly limit: number;
  /** The keys being read, or empty for all keys. */
  readonly keys: readonly string[];
  /** Keys parked since this read started. Its results for them may be stale. */
  readonly held: Set<string>;
}

const isStale = ({ keys, held }: Reading, entries: readonly OutboxEntry<unknown>[]): boolean =>
  keys.some((key) => held.has(key)) || entries.some(({ key }) => held.has(key));

/** The maximum number of messages per key in a read by key. */
const KEY_READ_MAX = 100;
/** The maximum total number of messages in a read by key. */
const KEYS_READ_MAX = 1000;

/** The size of a first read under `aheadSize`, while message sizes are still unknown. */
const FIRST_READ_MAX = 16;

const NEARLY_FULL_RATIO = 0.875;

const defaultDelayMs = (attempt: number): number => Math.min(30_000, 100 * 2 ** (attempt - 1));

/** Schedules the delivery of an outbox's messages: at least once, and in order per key. */
export class OutboxRelay<M> {
  readonly #sendMs: number;
  readonly #readMs: number;
  readonly #timesSends: boolean;
  readonly #sendingMax: number;
  readonly #aheadMax: number;
  readonly #aheadSize: OutboxRelayOptions<M>['aheadSize'];
  /** The total size of all items. */
  #size = 0;
  /** The size of the largest message in the last non-empty read. */
  #largest = 1;
  /** The limit for the next read under `aheadSize`. It grows gradually, because later messages may be larger. */
  readonly #readMax = { all: FIRST_READ_MAX, keys: FIRST_READ_MAX };
  readonly #attemptsMax: number;
  readonly #holdsKey: boolean;
  readonly #isEach: boolean;
  readonly #keysMax: number;
  readonly #delayMs: (attempt: number) => number;
  /** The messages read but not yet acknowledged, by ascending position. At most `aheadMax`. */
  readonly #items = new Map<number, Item<M>>();
  /** The unsettled messages of each key, in order. */
  readonly #queues = new Map<string, Item<M>[]>();
  /** Messages that can be sent as soon as `sendingMax` allows. */
  #ready: Item<M>[] = [];
  readonly #timers = new DeadlineHeap<Timer<M>>();
  #sending = 0;
  #readTo = 0;
  #acknowledgedTo = 0;
  /** Keys whose messages are in memory only up to the given position. The rest must be re-read by key. */
  readonly #truncatedAt = new Map<string, number>();
  /** The truncated keys whose next messages are due to be read. */
  readonly #keysToRead = new Set<string>();
  #reading: Reading | undefined;
  #reads = 0;
  #hasReadKey = false;
  #hasMore = false;
  #hasStarted = false;

  constructor(options: OutboxRelayOptions<M>) {
    this.#aheadSize = options.aheadSize;
    this.#sendMs = options.sendMs;
    this.#readMs = options.readMs ?? options.sendMs;
    this.#timesSends = options.timesSends ?? true;
    this.#sendingMax = options.sendingMax ?? 64;
    this.#aheadMax = options.aheadMax ?? 1024;
    this.#attemptsMax = options.attemptsMax ?? 10;
    this.#delayMs = options.delayMs ?? defaultDelayMs;
    this.#holdsKey = options.whenPoisoned !== 'skip';
    this.#isEach = options.acknowledges === 'each';
    this.#keysMax = options.keysMax ?? 1;
    assert(this.#keysMax >= 1, `keysMax must be >= 1, not ${this.#keysMax}`);
    assert(this.#sendMs > 0, `sendMs must be > 0, not ${this.#sendMs}`);
    assert(this.#readMs > 0, `readMs must be > 0, not ${this.#readMs}`);
    assert(this.#sendingMax >= 1, `sendingMax must be >= 1, not ${this.#sendingMax}`);
    assert(this.#aheadMax >= 1, `aheadMax must be >= 1, not ${this.#aheadMax}`);
    assert(this.#attemptsMax >= 1, `attemptsMax must be >= 1, not ${this.#attemptsMax}`);
  }

  /** Whether the message at `position` has failed, and waits for its next attempt. */
  isRetrying(position: number): boolean {
    return this.#items.get(position)?.phase === 'delayed';
  }

  /** All messages up to this position are settled. With `each`, it stays at the starting position. */
  get acknowledgedTo(): number {
    return this.#acknowledgedTo;
  }

  /** When the next `tick` is due, or undefined if no timer is running. */
  get deadline(): Instant | undefined {
    const { earliest } = this.#timers;
    const until = this.#reading?.until;
    if (earliest === undefined && until === undefined) return undefined;
    return Instant.of(Math.min(earliest?.dueAt ?? Number.POSITIVE_INFINITY, until ?? Number.POSITIVE_INFINITY));
  }

  /**
   * Whether the relay has finished with this entry or read past its position. If the outbox still holds it, only a new
   * relay will send it. O(1).
   */
  hasPassed({ position, key }: Pick<OutboxEntry<M>, 'position' | 'key'>): boolean {
    return position <= (this.#truncatedAt.get(key) ?? this.#readTo) && !this.#items.has(position);
  }

  step(input: OutboxRelayInput<M>, now: Instant, out: OutboxRelayEffect<M>[]): void {
    assert(
      this.#hasStarted !== (input.kind === 'start'),
      'start must be the first input of a relay, and be sent only once',
    );
    expectTime(now);
    switch (input.kind) {
      case 'start':
        assert(input.acknowledgedTo >= 0, `acknowledgedTo must be >= 0, not ${input.acknowledgedTo}`);
        this.#hasStarted = true;
        this.#readTo = input.acknowledgedTo;
        this.#acknowledgedTo = input.acknowledgedTo;
        this.#hasMore = true;
        break;
      case 'stored':
        this.#hasMore = true;
        break;
      case 'entries':
        this.#take(input.entries, input.id, input.isCut === true);
        break;
      case 'unread':
        if (input.id === this.#reading?.id) this.#unread(this.#reading);
        break;
      case 'delivered':
        this.#delivered(input.position, out);
        break;
      case 'failed':
        this.#failed(input, now, out);
        break;
      case 'parked':
        this.#parked(input.position, input.isDone, now, out);
        break;
      case 'tick':
        this.#tick(now, out);
        break;
    }
    this.#send(now, out);
    this.#read(now, out);
  }

  #read(now: Instant, out: OutboxRelayEffect<M>[]): void {
    if (this.#reading !== undefined) return;
    if (this.#isEach && (this.#room <= 0 || (this.#hasMore && this.#isNearlyFull))) this.#makeRoom();
    const room = this.#room;
    if (room <= 0) return;
    // Alternate between reads by key and reads of new messages, so that neither starves the other.
    const keys = this.#hasMore && this.#hasReadKey ? [] : this.#takeKeysToRead();
    if (keys.length === 0 && !this.#hasMore) return;
    this.#hasReadKey = keys.length > 0;
    this.#reads += 1;
    const id = this.#reads;
    const most = this.#aheadSize === undefined ? room : Math.min(room, this.#readMax[keys.length > 0 ? 'keys' : 'all']);
    const limit = keys.length === 0 ? most : Math.min(most, KEY_READ_MAX * keys.length, KEYS_READ_MAX);
    this.#reading = { id, until: now + this.#readMs, limit, keys, held: new Set() };
    if (keys.length === 0) {
      this.#hasMore = false;
      out.push({ kind: 'read', after: this.#readTo, limit, id });
    } else {
      const after = keys.reduce((least, key) => Math.min(least, this.#truncatedAt.get(key)!), this.#readTo);
      out.push({ kind: 'read', after, limit, id, ...(keys.length === 1 ? { key: keys[0]! } : { keys }) });
    }
  }

  /** Removes and returns up to `keysMax` keys to re-read, longest waiting first. */
  #takeKeysToRead(): string[] {
    const keys: string[] = [];
    for (const key of this.#keysToRead) {
      if (keys.length + 1 > this.#keysMax) break;
      this.#keysToRead.delete(key);
      keys.push(key);
    }
    return keys;
  }

  /** How many more messages may be read ahead. */
  get #room(): number {
    const room = this.#aheadMax - this.#items.size;
    if (this.#aheadSize === undefined) return room;
    return Math.min(room, Math.ceil((this.#aheadSize.max - this.#size) / this.#largest));
  }

  /** Whether the read-ahead buffer is almost full. A busy key can hog it without ever filling it completely. */
  get #isNearlyFull(): boolean {
    return this.#items.size > NEARLY_FULL_RATIO * this.#aheadMax || this.#isNearlyFullBySize;
  }

  get #isNearlyFullBySize(): boolean {
    return this.#size > NEARLY_FULL_RATIO * (this.#aheadSize?.max ?? Number.POSITIVE_INFINITY);
  }

  #sizeOf({ message }: OutboxEntry<M>): number {
    return this.#aheadSize?.of(message) ?? 0;
  }

  #drop({ entry }: Item<M>): void {
    this.#items.delete(entry.position);
    this.#size -= this.#sizeOf(entry);
  }

  /**
   * Evicts queued messages, so that a few slow keys cannot fill the buffer while other keys could be sent. Messages
   * behind the head of their key get at most half of the space that the heads leave.
   */
  #makeRoom(): void {
    const behind = this.#items.size - this.#queues.size;
    if (this.#sending >= this.#sendingMax || behind === 0) return;
    const isFullBySize = this.#items.size < this.#aheadMax && (this.#room <= 0 || this.#isNearlyFullBySize);
    const left = this.#aheadMax - this.#queues.size;
    if (!isFullBySize && 2 * behind <= left) return;
    const keep = isFullBySize ? 1 : Math.max(1, Math.floor(left / (2 * this.#sendingMax)));
    for (const [key, queue] of this.#queues) if (queue.length > keep) this.#truncateKey(key, keep);
  }

  #take(entries: readonly OutboxEntry<M>[], id: number | undefined, isCut: boolean): void {
    const reading = this.#reading;
    // Ignore the result of a read that has since been retried.
    if (id !== undefined && id !== reading?.id) return;
    this.#reading = undefined;
    if (entries.length > 0) this.#largest = entries.reduce((most, entry) => Math.max(most, this.#sizeOf(entry)), 1);
    const isOfKeys = reading !== undefined && reading.keys.length > 0;
    this.#readMax[isOfKeys ? 'keys' : 'all'] = Math.max(FIRST_READ_MAX, 4 * entries.length);
    if (reading !== undefined && isStale(reading, entries)) return this.#readAgain(reading);
    if (isOfKeys) return this.#takeRest(entries, reading.keys, isCut ? Math.max(1, entries.length) : reading.limit);
    // Keep reading until a read is empty. After that, wait for `stored`.
    if (entries.length > 0) this.#hasMore = true;
    let before = 0;
    for (const entry of entries) {
      assert(entry.position > before, 'entries must be in the order of their positions');
      before = entry.position;
      // Skip entries already seen, from a duplicated or late response.
      if (entry.position <= this.#readTo) continue;
      this.#readTo = entry.position;
      if (!this.#truncatedAt.has(entry.key)) this.#add(entry);
    }
  }

  /** Handles the result of a read by key. Entries beyond `#readTo` are left for the next read of all keys. */
  #takeRest(entries: readonly OutboxEntry<M>[], keys: readonly string[], limit: number): void {
    const rest = entries.filter(({ position }) => position <= this.#readTo);
    // Skip a key's earlier messages, which may still be in the outbox.
    for (const entry of rest) if (entry.position > this.#truncatedAt.get(entry.key)!) this.#add(entry);
    for (const key of keys) {
      if (rest.length < limit) this.#truncatedAt.delete(key);
      else this.#truncatedAt.set(key, Math.max(this.#truncatedAt.get(key)!, rest.at(-1)!.position));
      if (this.#truncatedAt.has(key) && !this.#queues.has(key)) this.#keysToRead.add(key);
    }
  }

  #readAgain({ keys }: Reading): void {
    if (keys.length === 0) this.#hasMore = true;
    for (const key of keys) if (this.#truncatedAt.has(key)) this.#keysToRead.add(key);
  }

  #add(entry: OutboxEntry<M>): void {
    const item: Item<M> = { entry, phase: 'waiting', attempt: entry.attempts ?? 0, why: '', timer: undefined };
    this.#items.set(entry.position, item);
    this.#size += this.#sizeOf(entry);
    const queue = this.#queues.get(entry.key);
    if (queue === undefined) {
      this.#queues.set(entry.key, [item]);
      this.#makeReady(item);
    } else queue.push(item);
  }

  #makeReady(item: Item<M>): void {
    item.phase = 'ready';
    this.#ready.push(item);
  }

  #send(now: Instant, out: OutboxRelayEffect<M>[]): void {
    if (this.#ready.length === 0) return;
    let looked = 0;
    while (looked < this.#ready.length && this.#sending < this.#sendingMax) {
      const item = this.#ready[looked]!;
      looked += 1;
      // Skip an item that a late response marked as delivered, or that was parked with its key.
      if (item.phase !== 'ready') continue;
      item.phase = 'sending';
      item.attempt += 1;
      this.#sending += 1;
      if (this.#timesSends) this.#setTimer(item, Instant.add(now, this.#sendMs));
      out.push({ kind: 'send', entry: item.entry, attempt: item.attempt });
    }
    if (looked > 0) this.#ready.splice(0, looked);
  }

  /** Handles a delivery. It counts even if a later attempt has already started. */
  #delivered(position: number, out: OutboxRelayEffect<M>[]): void {
    const item = this.#items.get(position);
    if (item === undefined || item.attempt === 0 || item.phase === 'parking' || item.phase === 'settled') return;
    this.#stop(item);
    this.#settle(item);
    if (this.#isEach) out.push({ kind: 'acknowledge', position });
    else this.#advance(out);
  }

  #failed(
    failure: Omit<OutboxRelayInput<M> & { readonly kind: 'failed' }, 'kind'>,
    now: Instant,
    out: OutboxRelayEffect<M>[],
  ): void {
    const { position, isPoison, why, attempt, retryAfterMs } = failure;
    const item = this.#items.get(position);
    if (item?.phase !== 'sending') return;
    // Ignore the failure of an earlier attempt, unless it reports a poison message.
    if (!isPoison && attempt !== undefined && attempt !== item.attempt) return;
    this.#stop(item);
    if (!isPoison && item.attempt < this.#attemptsMax) return this.#delay(item, now, retryAfterMs);
    item.phase = 'parking';
    item.why = why;
    this.#park(item, now, out);
  }

  #park(item: Item<M>, now: Instant, out: OutboxRelayEffect<M>[]): void {
    this.#setTimer(item, Instant.add(now, this.#sendMs));
    out.push({ kind: 'park', position: item.entry.position, holdsKey: this.#holdsKey, why: item.why });
  }

  #parked(position: number, isDone: boolean, now: Instant, out: OutboxRelayEffect<M>[]): void {
    const item = this.#items.get(position);
    if (item?.phase !== 'parking') return;
    this.#stop(item);
    // There is no room to park the message. Keep retrying rather than lose it, although it blocks its key.
    if (!isDone) return this.#delay(item, now);
    if (this.#holdsKey) {
      for (const each of this.#queues.get(item.entry.key)!) {
        each.phase = 'settled';
        if (this.#isEach) this.#drop(each);
      }
      this.#queues.delete(item.entry.key);
      this.#truncatedAt.delete(item.entry.key);
      this.#reading?.held.add(item.entry.key);
    } else this.#settle(item);
    if (!this.#isEach) this.#advance(out);
  }

  #delay(item: Item<M>, now: Instant, atLeastMs: number = 0): void {
    const delayMs = this.#delayMs(item.attempt);
    assert(Number.isFinite(delayMs) && delayMs >= 0, `delayMs must return a number >= 0, not ${delayMs}`);
    assert(Number.isFinite(atLeastMs), `retryAfterMs must be a finite number, not ${atLeastMs}`);
    item.phase = 'delayed';
    if (this.#isEach) this.#truncateKey(item.entry.key, 1);
    this.#setTimer(item, Instant.add(now, Math.max(delayMs, atLeastMs)));
  }

  /** Keeps only the first `keep` messages of a failing or slow key in memory, to free space for other keys. */
  #truncateKey(key: string, keep: number): void {
    const queue = this.#queues.get(key)!;
    for (const each of queue.splice(keep)) this.#drop(each);
    this.#truncatedAt.set(key, queue.at(-1)!.entry.position);
  }

  #tick(now: Instant, out: OutboxRelayEffect<M>[]): void {
    for (let next = this.#timers.earliest; next !== undefined && next.dueAt <= now; next = this.#timers.earliest) {
      this.#timers.take();
      const { item } = next;
      item.timer = undefined;
      if (item.phase === 'delayed') this.#makeReady(item);
      else if (item.phase === 'parking') this.#park(item, now, out);
      else if (item.phase === 'sending')
        this.#failed({ position: item.entry.position, isPoison: false, why: 'no answer came in time' }, now, out);
    }
    if (this.#reading !== undefined && now >= this.#reading.until) this.#unread(this.#reading);
  }

  #unread(reading: Reading): void {
    this.#reading = undefined;
    this.#readAgain(reading);
  }

  /** Settles the first message of a key, and makes the next one ready. */
  #settle(item: Item<M>): void {
    const { key } = item.entry;
    item.phase = 'settled';
    if (this.#isEach) this.#drop(item);
    const queue = this.#queues.get(key)!;
    assert(queue[0] === item, 'the messages of a key must be settled in order');
    queue.shift();
    if (queue.length > 0) return this.#makeReady(queue[0]!);
    this.#queues.delete(key);
    if (this.#truncatedAt.has(key)) this.#keysToRead.add(key);
  }

  #advance(out: OutboxRelayEffect<M>[]): void {
    const before = this.#acknowledgedTo;
    for (const [position, item] of this.#items) {
      if (item.phase !== 'settled') break;
      this.#drop(item);
      this.#acknowledgedTo = position;
    }
    if (this.#acknowledgedTo > before) out.push({ kind: 'acknowledge', position: this.#acknowledgedTo });
  }

  #stop(item: Item<M>): void {
    if (item.timer !== undefined) this.#timers.remove(item.timer);
    item.timer = undefined;
    if (item.phase === 'sending') this.#sending -= 1;
  }

  #setTimer(item: Item<M>, at: Instant): void {
    item.timer = { item, dueAt: at, gone: false };
    this.#timers.add(item.timer);
  }
}
