/**
 * The learner role: determines the chosen values from the leader's announcements and this replica's accepted values,
 * and fetches those that are missing. Lamport, "Paxos Made Simple", 2001, sections 2.3 and 3; van Renesse, Altinbuken,
 * "Paxos Made Moderately Complex", ACM Computing Surveys 2015, section 4.
 */
import type { Instant } from '../../../base/index.ts';
import type { Ballot, NodeId } from '../ballot.ts';
import { NO_BALLOT } from '../ballot.ts';
import type { MultiPaxosMessage } from './messages.ts';
import type { CatchUp } from './multi-paxos-types.ts';
import type { ReplicaCore } from './replica-core.ts';

type Message<Value, Kind> = Extract<MultiPaxosMessage<Value>, { readonly kind: Kind }>;

/** How many times every member is asked without progress before a leader that is catching up steps down. */
const STALLED_ROUNDS_MAX = 2;

export class Learning<Value> {
  readonly #core: ReplicaCore<Value>;
  #catchUp: CatchUp | undefined;

  constructor(core: ReplicaCore<Value>, catchUp: CatchUp | undefined) {
    this.#core = core;
    this.#catchUp = catchUp;
  }

  get catchUp(): CatchUp | undefined {
    return this.#catchUp;
  }

  get deadline(): Instant | undefined {
    return this.#catchUp?.dueAt;
  }

  /** Whether catch-up has stalled, which suggests that the replicas with the missing slots are down. */
  get isStalled(): boolean {
    const { members } = this.#core.options.quorums;
    return this.#catchUp !== undefined && this.#catchUp.inVain >= STALLED_ROUNDS_MAX * members.length;
  }

  /** Handles the announcement by the leader of `ballot` that all slots up to `through` are chosen. */
  told(from: NodeId, ballot: Ballot, through: number): void {
    const { log, rules } = this.#core;
    while (log.chosen < through) {
      const next = log.at(log.chosen + 1);
      if (next === undefined || !rules.isWhatIsChosen(next.ballot, ballot)) break;
      log.advance();
    }
    this.ask(from, through);
  }

  /** Requests the missing slots up to `through`, unless a request is already in flight. */
  ask(from: NodeId, through: number): void {
    const { log, options } = this.#core;
    if (log.chosen >= through) {
      if (this.#catchUp !== undefined && log.chosen >= this.#catchUp.through) this.#catchUp = undefined;
      return;
    }
    if (this.#catchUp !== undefined) {
      this.#catchUp = { ...this.#catchUp, through: Math.max(through, this.#catchUp.through) };
      return;
    }
    this.#catchUp = { from, through, dueAt: this.#core.after(options.resendMs), inVain: 0 };
    this.#core.send(from, { kind: 'learn', from: log.chosen + 1 });
  }

  /** Restarts catch-up with this target. A new leader fetches only these slots, and proposes the later ones itself. */
  askOnly(from: NodeId, through: number): void {
    this.#catchUp = undefined;
    this.ask(from, through);
  }

  /** Responds to another replica's request for chosen values. */
  asked(by: NodeId, { from }: Message<Value, 'learn'>): void {
    const { log, options } = this.#core;
    if (from < log.first) return this.#core.send(by, { kind: 'forgotten', first: log.first });
    const entries = log.chosenFrom(from, options.learnMax);
    this.#core.send(by, { kind: 'learned', from, entries, chosen: log.chosen });
  }

  learned(by: NodeId, { from, entries, chosen }: Message<Value, 'learned'>): void {
    const core = this.#core;
    const { log } = core;
    const before = log.chosen;
    for (const [at, entry] of entries.entries()) {
      const slot = from + at;
      if (slot !== log.chosen + 1 || !core.hasRoomFor(slot)) continue;
      // No ballot is needed: promises never report slots up to `chosen`.
      core.persist(log.accept(slot, NO_BALLOT, entry));
      log.advance();
    }
    const through = Math.max(chosen, this.#catchUp?.through ?? 0);
    if (log.chosen > before) this.#resetStall();
    // If the sender helped and has more, ask it again immediately. Otherwise the resend timer tries another replica.
    if (log.chosen > before && log.chosen < chosen) this.#catchUp = undefined;
    this.ask(by, through);
  }

  forgotten(by: NodeId, { first }: Message<Value, 'forgotten'>): void {
    if (first <= this.#core.log.chosen + 1) return;
    this.#resetStall();
    this.#core.out.push({ kind: 'snapshot-needed', from: by, first });
  }

  /** Skips the slots up to `through`, which are covered by a snapshot installed from another replica. */
  install(through: number): void {
    const core = this.#core;
    if (through <= core.log.chosen) return;
    core.log.forget(through);
    core.skipTo(through);
    core.persist();
    this.ask(core.self, through);
  }

  #resetStall(): void {
    if (this.#catchUp !== undefined) this.#catchUp = { ...this.#catchUp, inVain: 0 };
  }

  tick(): void {
    const core = this.#core;
    const { log, options, self } = core;
    if (this.#catchUp === undefined || core.now < this.#catchUp.dueAt) return;
    // The replica last asked may be down, so try the next one.
    const others = options.quorums.members.filter((member) => member !== self);
    const from = others[(others.indexOf(this.#catchUp.from) + 1) % others.length]!;
    const inVain = this.#catchUp.inVain + 1;
    this.#catchUp = { ...this.#catchUp, from, dueAt: core.after(options.resendMs), inVain };
    core.send(from, { kind: 'learn', from: log.chosen + 1 });
  }
}
