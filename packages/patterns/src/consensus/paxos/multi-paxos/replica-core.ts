/** The state shared by the roles of a replica, and the helpers that emit its effects. */

import { assert, Instant } from '../../../base/index.ts';
import { expectTime } from '../../../base/numbers.ts';
import { Backoff } from '../../../resilience/retries/backoff.ts';
import { type Ballot, compareBallots, type NodeId } from '../ballot.ts';
import { type Rounds, roundsBeyond, takeRound } from '../rounds.ts';
import type { MultiPaxosMessage, SlotEntry } from './messages.ts';
import type { MultiPaxosRules } from './multi-paxos-rules.ts';
import type { MultiPaxosEffect, MultiPaxosImage, MultiPaxosOptions, MultiPaxosRecord } from './multi-paxos-types.ts';
import { SlotLog } from './slot-log.ts';

interface OpenPersist<Value> {
  readonly kind: 'persist';
  readonly ticket: number;
  record: MultiPaxosRecord;
  readonly entries: SlotEntry<Value>[];
}

const DEFAULTS = {
  electionTimeoutMs: 300,
  heartbeatIntervalMs: 60,
  resendMs: 120,
  windowMax: 64,
  aheadMax: 256,
  learnMax: 256,
  slotsMax: 100_000,
  roundsPerWrite: 1,
};

export class ReplicaCore<Value> {
  readonly options: MultiPaxosOptions & Required<Pick<MultiPaxosOptions, keyof typeof DEFAULTS | 'loyaltyMs'>>;
  readonly rules: MultiPaxosRules;
  readonly self: NodeId;
  readonly log: SlotLog<Value>;
  readonly #backoff: Backoff;
  /** The highest ballot promised. Invariant: never decreases. */
  promised: Ballot;
  /** The most recently seen leader, which may be this replica. */
  leader: NodeId | undefined;
  heardAt: Instant | undefined;
  ticket: number;
  now: Instant = Instant.of(0);
  out: MultiPaxosEffect<Value>[] = [];
  #rounds: Rounds;
  /** All slots up to this one have been emitted in `chosen` effects. */
  #emitted: number;
  #open: OpenPersist<Value> | undefined;
  /** The value of `chosen` in the latest `persist` effect. */
  #writtenChosen: number;

  constructor(options: MultiPaxosOptions, image: MultiPaxosImage<Value>, rules: MultiPaxosRules) {
    const electionTimeoutMs = options.electionTimeoutMs ?? DEFAULTS.electionTimeoutMs;
    this.options = { ...DEFAULTS, loyaltyMs: electionTimeoutMs, ...options };
    checkOptions(this.options);
    this.rules = rules;
    this.self = options.self;
    this.log = new SlotLog(image);
    this.#backoff = new Backoff({ baseMs: electionTimeoutMs, capMs: 8 * electionTimeoutMs, ...options.backoff });
    const { record, applied } = image;
    assert(
      applied >= record.first - 1,
      `the state machine must have applied at least slot ${record.first - 1}, the last slot of the snapshot`,
    );
    this.promised = record.promised;
    this.#rounds = image.rounds;
    this.#emitted = applied;
    this.#writtenChosen = record.chosen;
    this.leader = image.leader;
    this.heardAt = image.heardAt;
    this.ticket = image.ticket;
  }

  get isMember(): boolean {
    return this.options.quorums.members.includes(this.self);
  }

  get rounds(): Rounds {
    return this.#rounds;
  }

  get emitted(): number {
    return this.#emitted;
  }

  get record(): MultiPaxosRecord {
    const { chosen, first } = this.log;
    return { promised: this.promised, reservedRound: this.#rounds.reserved, chosen, first };
  }

  begin(now: Instant, out: MultiPaxosEffect<Value>[]): void {
    expectTime(now);
    if (now > this.now) this.now = now;
    this.out = out;
  }

  /** Ends a step: emits the newly chosen entries, and finalises the step's `persist` effect. */
  end(): void {
    const { chosen } = this.log;
    if (chosen > this.#emitted) {
      const first = this.#emitted + 1;
      this.out.push({ kind: 'chosen', first, entries: this.log.chosenFrom(first) });
      this.#emitted = chosen;
    }
    if (this.#open === undefined) return;
    this.#open.record = this.record;
    this.#writtenChosen = chosen;
    this.#open = undefined;
  }

  /**
   * Whether a slot fits in memory. The limit is on the slot's position rather than on the count, so that a full log can
   * still overwrite slots and fill gaps. Otherwise nothing more could be chosen.
   */
  hasRoomFor(slot: number): boolean {
    return slot - this.log.first < this.options.slotsMax;
  }

  /** Skips emitting the slots up to `slot`, which a snapshot covers. */
  skipTo(slot: number): void {
    this.#emitted = Math.max(this.#emitted, slot);
  }

  after(ms: number): Instant {
    return Instant.add(this.now, ms);
  }

  backOffMs(failures: number, previousMs: number): number {
    return this.#backoff.delayMs(failures, previousMs, this.options.random);
  }

  /** Returns an unused ballot that is higher than every ballot seen so far. */
  takeBallot(): Ballot {
    const before = this.#rounds.reserved;
    this.#rounds = takeRound(roundsBeyond(this.#rounds, this.promised.round), this.options.roundsPerWrite);
    if (this.#rounds.reserved > before) this.persist();
    return { round: this.#rounds.last, node: this.self };
  }

  saw(ballot: Ballot): void {
    this.#rounds = roundsBeyond(this.#rounds, ballot.round);
  }

  promise(ballot: Ballot): void {
    const order = compareBallots(ballot, this.promised);
    assert(order >= 0, 'the promised ballot must never decrease');
    if (order === 0) return;
    this.promised = ballot;
    this.persist();
  }

  /** Adds the record and these entries to the step's single `persist` effect. */
  persist(...entries: readonly SlotEntry<Value>[]): void {
    if (this.#open === undefined) {
      this.ticket += 1;
      this.#open = { kind: 'persist', ticket: this.ticket, record: this.record, entries: [] };
      this.out.push(this.#open);
    }
    this.#open.entries.push(...entries);
  }

  /**
   * Persists `chosen` if no other write has, so that a restarted replica has less to learn again. Called on heartbeats.
   */
  noteChosen(): void {
    if (this.log.chosen > this.#writtenChosen) this.persist();
  }

  /** Sends a message immediately, without waiting for the disk. */
  send(to: NodeId, message: MultiPaxosMessage<Value>): void {
    this.out.push({ kind: 'send', to, message, after: 0 });
  }

  /** Sends a response once all writes so far are durable. Use it for responses that must remain true after a crash. */
  answer(to: NodeId, message: MultiPaxosMessage<Value>): void {
    this.out.push({ kind: 'send', to, message, after: this.rules.answerAfter(this.ticket) });
  }
}

function checkOptions(options: ReplicaCore<never>['options']): void {
  for (const name of Object.keys(DEFAULTS) as (keyof typeof DEFAULTS)[])
    if (!(options[name] > 0)) throw new RangeError(`${name} must be above 0, got ${options[name]}`);
  if (options.heartbeatIntervalMs >= options.electionTimeoutMs)
    throw new RangeError('heartbeatIntervalMs must be below electionTimeoutMs; about one fifth of it is recommended');
  if (options.aheadMax < options.windowMax)
    throw new RangeError(`aheadMax must be at least windowMax (${options.windowMax}), got ${options.aheadMax}`);
}
