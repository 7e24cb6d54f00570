/**
 * An actor's mailbox (Hewitt, Bishop and Steiger, "A Universal Modular Actor Formalism", IJCAI 1973). Bounds,
 * priorities and the stash follow Akka's typed mailboxes.
 *
 *     offer ──> [ lanes, by priority ] ──┐
 *     stash ──> [ stash ] ──unstash──> [ first ] ──> take
 *     offerSystem ──> [ system ] ────────────────────> takeSystem        (call before `take`)
 *
 * Each queue has its own bound. Ordinary messages cannot crowd out system messages, stashed messages cannot crowd out
 * ordinary ones, and unstashing never fails. Pure. All operations are O(1), except `unstash` and `clear`, which are
 * O(1) per message.
 */
import { assert } from '../base/index.ts';
import { Deque } from './deque.ts';

/**
 * The policy of a full mailbox. `refuse` rejects the message and later notifies the sender that there is space
 * (back-pressure). `drop-oldest` and `drop-newest` discard one message of the lowest priority, never one with a higher
 * priority than the new message.
 */
export type Overflow = 'refuse' | 'drop-oldest' | 'drop-newest';

export interface MailboxOptions {
  /** Maximum number of queued messages, across all priorities. Default 1,000. */
  readonly messagesMax?: number;
  /** Default refuse. */
  readonly overflow?: Overflow;
  /** Number of priority levels, 1 to 32. Priority 0 is the lowest. Default 1. */
  readonly priorities?: number;
  /** Maximum number of stashed messages, including unstashed ones not yet taken. Default 1,000. */
  readonly stashMax?: number;
  /** Maximum number of queued system messages. Further ones are refused, never dropped. Default 1,000. */
  readonly systemMax?: number;
  /** After a refusal, senders are notified when the queue falls to this size. Default: half of `messagesMax`. */
  readonly roomAt?: number;
}

/**
 * The result of `offer`. With `dropped`, the mailbox was full and `message` was discarded: either the offered message
 * or a queued one.
 */
export type Offer<M> =
  | { readonly kind: 'taken' }
  | { readonly kind: 'refused' }
  | { readonly kind: 'dropped'; readonly which: 'offered' | 'waiting'; readonly message: M };

/** Cumulative counts since the mailbox was created. */
export interface MailboxCounts {
  readonly taken: number;
  readonly refused: number;
  readonly droppedOldest: number;
  readonly droppedNewest: number;
  readonly stashRefused: number;
  readonly systemRefused: number;
}

const TAKEN: { readonly kind: 'taken' } = { kind: 'taken' };
const REFUSED: { readonly kind: 'refused' } = { kind: 'refused' };

/** A bounded actor mailbox with priorities, system messages and a stash. */
export class Mailbox<M, S = never> {
  readonly #messagesMax: number;
  readonly #overflow: Overflow;
  readonly #stashMax: number;
  readonly #systemMax: number;
  readonly #roomAt: number;
  readonly #lanes: readonly Deque<M>[];
  readonly #first: Deque<M> = new Deque();
  readonly #system: Deque<S> = new Deque();
  readonly #stash: Deque<M> = new Deque();
  readonly #counts = {
    taken: 0,
    refused: 0,
    droppedOldest: 0,
    droppedNewest: 0,
    stashRefused: 0,
    systemRefused: 0,
  };
  /** A bitmap in which bit p is set if the queue (lane) for priority p is not empty. */
  #filled = 0;
  #inLanes = 0;
  #isPressing = false;

  constructor(options: MailboxOptions = {}) {
    const { messagesMax = 1_000, priorities = 1, stashMax = 1_000, systemMax = 1_000 } = options;
    const { roomAt = Math.floor(messagesMax / 2) } = options;
    assert(Number.isInteger(messagesMax) && messagesMax >= 1, `messagesMax must be >= 1, not ${messagesMax}`);
    assert(
      Number.isInteger(priorities) && priorities >= 1 && priorities <= 32,
      `priorities must be 1 to 32, not ${priorities}`,
    );
    assert(stashMax >= 0, `stashMax must be >= 0, not ${stashMax}`);
    assert(systemMax >= 1, `systemMax must be >= 1, not ${systemMax}`);
    assert(roomAt >= 0 && roomAt < messagesMax, `roomAt must be in [0, messagesMax), not ${roomAt}`);
    this.#messagesMax = messagesMax;
    this.#overflow = options.overflow ?? 'refuse';
    this.#stashMax = stashMax;
    this.#systemMax = systemMax;
    this.#roomAt = roomAt;
    this.#lanes = Array.from({ length: priorities }, () => new Deque<M>());
  }

  /** Number of messages available to `take`, excluding the stash. */
  get size(): number {
    return this.#inLanes + this.#first.size;
  }

  get stashed(): number {
    return this.#stash.size;
  }

  get systemSize(): number {
    return this.#system.size;
  }

  get counts(): MailboxCounts {
    return this.#counts;
  }

  offer(message: M, priority: number = 0): Offer<M> {
    const lane = this.#lanes[priority];
    assert(lane !== undefined, `priority must be 0 to ${this.#lanes.length - 1}, not ${priority}`);
    if (this.#inLanes < this.#messagesMax) {
      this.#add(message, lane, priority);
      return TAKEN;
    }
    if (this.#overflow === 'refuse') {
      this.#counts.refused += 1;
      this.#isPressing = true;
      return REFUSED;
    }
    const end = this.#overflow === 'drop-oldest' ? 'oldest' : 'newest';
    this.#counts[end === 'oldest' ? 'droppedOldest' : 'droppedNewest'] += 1;
    const lowest = 31 - Math.clz32(this.#filled & -this.#filled);
    // Within a priority, the offered message is the newest.
    if (lowest > priority || (lowest === priority && end === 'newest'))
      return { kind: 'dropped', which: 'offered', message };
    const dropped = this.#remove(lowest, end);
    this.#add(message, lane, priority);
    return { kind: 'dropped', which: 'waiting', message: dropped };
  }

  /** Queues a system message. Returns false if the system queue is full; the sender must then be notified. */
  offerSystem(signal: S): boolean {
    if (this.#system.size >= this.#systemMax) {
      this.#counts.systemRefused += 1;
      return false;
    }
    this.#system.push(signal);
    return true;
  }

  /** The next system message, in order of arrival. */
  takeSystem(): S | undefined {
    return this.#system.size === 0 ? undefined : this.#system.shift();
  }

  /** Returns the next message: unstashed messages first, then by priority, then in order of arrival. */
  take(): M | undefined {
    if (this.#first.size > 0) return this.#first.shift();
    if (this.#filled === 0) return undefined;
    return this.#remove(31 - Math.clz32(this.#filled), 'oldest');
  }

  /** Returns true once after a refusal, when there is space again. The caller should then notify senders. */
  takeRoom(): boolean {
    if (!this.#isPressing || this.#inLanes > this.#roomAt) return false;
    this.#isPressing = false;
    return true;
  }

  /** Defers a message that was taken. Returns false if the stash is full; the caller must then handle or reject it. */
  stash(message: M): boolean {
    if (this.#stash.size + this.#first.size >= this.#stashMax) {
      this.#counts.stashRefused += 1;
      return false;
    }
    this.#stash.push(message);
    return true;
  }

  /** Moves all stashed messages to the front of the mailbox, preserving their order. */
  unstash(): void {
    while (this.#stash.size > 0) this.#first.pushFront(this.#stash.pop());
  }

  /** Removes and returns all non-system messages in delivery order, followed by the stash. */
  clear(): M[] {
    const messages: M[] = [];
    // Loop on `size`, because undefined can be a valid message.
    while (this.size > 0) messages.push(this.take() as M);
    while (this.#stash.size > 0) messages.push(this.#stash.shift());
    this.#isPressing = false;
    return messages;
  }

  #add(message: M, lane: Deque<M>, priority: number): void {
    lane.push(message);
    this.#filled |= 1 << priority;
    this.#inLanes += 1;
    this.#counts.taken += 1;
  }

  #remove(priority: number, end: 'oldest' | 'newest'): M {
    const lane = this.#lanes[priority]!;
    const message = end === 'oldest' ? lane.shift() : lane.pop();
    if (lane.size === 0) this.#filled &= ~(1 << priority);
    this.#inLanes -= 1;
    return message;
  }
}
