/**
 * A seeded simulation of transfers between banks. Two nodes can act as the coordinator, sharing one replicated decision
 * log. Messages are lost, duplicated and delayed, nodes crash and pause, and both coordinators may consider themselves
 * the newest.
 */
import { Instant, type RandomNumber, randomBelow } from '../base/index.ts';
import { seeded } from '../testing/random.fixture.ts';
import {
  CommitCoordinator,
  type CommitCoordinatorEffect,
  type CommitCoordinatorInput,
  CommitParticipant,
  type CommitParticipantEffect,
  type CommitParticipantInput,
  type DecisionCommand,
  DecisionRegister,
  type ParticipantRecord,
} from './index.ts';

const INITIAL = 1000;

interface Bank {
  readonly name: string;
  kernel: CommitParticipant<number>;
  durable: ParticipantRecord<number>[];
  tail: { readonly ticket: number; readonly record: ParticipantRecord<number> }[];
  /** The amount of each unprepared transaction. Lost in a crash. */
  work: Map<string, number>;
  balance: number;
  applied: Set<string>;
  life: number;
}

interface CoordinatorNode {
  readonly kernel: CommitCoordinator;
  generation: number;
  /** When this coordinator's last proposal reaches the log. Later proposals are ordered after it. */
  proposedUntil: number;
  life: number;
}

interface BankWorldOptions {
  readonly seed: number;
  /** A deliberate bug: a coordinator presumes abort without confirming that it is the newest. */
  readonly confirmsNothing?: boolean;
}

export class BankWorld {
  readonly banks: Bank[];
  readonly coordinatorNodes: CoordinatorNode[];
  readonly register: DecisionRegister = new DecisionRegister();
  /** Every outcome seen by any node, by transaction. */
  readonly seen: Map<string, Set<string>> = new Map();
  readonly #random: RandomNumber;
  readonly #confirmsNothing: boolean;
  #events: { readonly at: number; readonly run: () => void }[] = [];
  #isFaulty = true;
  #next = 0;
  now = 0;

  constructor(options: BankWorldOptions) {
    this.#random = seeded(options.seed);
    this.#confirmsNothing = options.confirmsNothing ?? false;
    const make = { votesMs: 300, retryMs: 60 };
    this.coordinatorNodes = [0, 1].map(() => ({
      kernel: new CommitCoordinator(make),
      generation: 0,
      proposedUntil: 0,
      life: 0,
    }));
    this.banks = ['p', 'q', 'r'].map((name) => this.#open(name));
    for (const bank of this.banks) this.#ask(bank, { kind: 'recover', records: [] });
    this.#takeOver(this.coordinatorNodes[0]!);
  }

  get #newest(): CoordinatorNode | undefined {
    return this.coordinatorNodes.find(
      ({ kernel, generation }) => !kernel.isAway && generation === this.register.generation,
    );
  }

  get total(): number {
    return this.banks.reduce((sum, { balance }) => sum + balance, 0);
  }

  run(untilMs: number, isFaulty: boolean): void {
    this.#isFaulty = isFaulty;
    for (; this.now < untilMs; this.now += 5) {
      if (isFaulty) this.#cause();
      else if (this.now % 100 === 0 && this.#newest === undefined) this.#takeOver(this.coordinatorNodes[1]!);
      const due = this.#events.filter(({ at }) => at <= this.now);
      this.#events = this.#events.filter(({ at }) => at > this.now);
      for (const { run } of due.sort((a, b) => a.at - b.at)) run();
      for (const coordinatorNode of this.coordinatorNodes)
        if ((coordinatorNode.kernel.deadline ?? this.now + 1) <= this.now)
          this.#tell(coordinatorNode, { kind: 'tick' });
      for (const bank of this.banks)
        if ((bank.kernel.deadline ?? this.now + 1) <= this.now) this.#ask(bank, { kind: 'tick' });
    }
  }

  #cause(): void {
    if (this.#chance(0.05)) this.#transfer();
    if (this.#chance(0.01)) this.#crash(this.#any(this.banks));
    if (this.#chance(0.005)) this.#takeOver(this.#any(this.coordinatorNodes));
    if (this.#chance(0.002)) {
      const coordinatorNode = this.#any(this.coordinatorNodes);
      coordinatorNode.life += 1;
      this.#tell(coordinatorNode, { kind: 'superseded' });
    }
  }

  #transfer(): void {
    const coordinatorNode = this.#any(this.coordinatorNodes);
    const from = this.#any(this.banks);
    const to = this.#any(this.banks.filter((bank) => bank !== from));
    if (coordinatorNode.kernel.isAway) return;
    this.#next += 1;
    const transaction = `t${this.#next}`;
    const amount = 1 + randomBelow(this.#random, 50);
    for (const [bank, change] of [
      [from, -amount],
      [to, amount],
    ] as const) {
      bank.work.set(transaction, change);
      this.#ask(bank, { kind: 'enlist', transaction, coordinator: 'c' });
    }
    const participants = [from.name, to.name];
    const { life } = coordinatorNode;
    this.#later(20, () => {
      if (coordinatorNode.life === life)
        this.#tell(coordinatorNode, { kind: 'commit', transaction, participants, hasUpdates: false });
    });
  }

  #tell(coordinatorNode: CoordinatorNode, input: CommitCoordinatorInput): void {
    const out: CommitCoordinatorEffect[] = [];
    coordinatorNode.kernel.step(input, Instant.of(this.now), out);
    for (const effect of out) {
      if (effect.kind === 'send') this.#send(effect.to, 'c', effect.message);
      else if (effect.kind === 'outcome') this.#saw(effect.transaction, effect.outcome);
      else if (effect.kind === 'presume') this.#presume(coordinatorNode, effect.to, effect.transaction);
      else if (effect.kind === 'record') {
        const { generation, life } = coordinatorNode;
        this.#propose(coordinatorNode, { kind: 'record', generation, record: effect.record }, (verdict) => {
          if (coordinatorNode.life !== life) return;
          this.#tell(
            coordinatorNode,
            verdict === 'done' ? { kind: 'recorded', ticket: effect.ticket } : { kind: 'superseded' },
          );
        });
      }
    }
  }

  #presume(coordinatorNode: CoordinatorNode, to: string, transaction: string): void {
    const message = { kind: 'abort', transaction } as const;
    if (this.#confirmsNothing) return this.#send(to, 'c', message);
    const { generation, life } = coordinatorNode;
    this.#later(20, () => {
      if (coordinatorNode.life === life && this.register.generation === generation) this.#send(to, 'c', message);
    });
  }

  #takeOver(coordinatorNode: CoordinatorNode): void {
    const generation = this.register.generation + 1 + randomBelow(this.#random, 2);
    coordinatorNode.life += 1;
    const { life } = coordinatorNode;
    this.#propose(coordinatorNode, { kind: 'take-over', generation }, (verdict, records) => {
      if (coordinatorNode.life !== life || verdict !== 'done') return;
      coordinatorNode.generation = generation;
      this.#tell(coordinatorNode, { kind: 'recover', records });
    });
  }

  /** Proposes a command. Its result, and the register's state at that point, arrive asynchronously. */
  #propose(
    coordinatorNode: CoordinatorNode,
    command: DecisionCommand,
    then: (verdict: 'done' | 'superseded', records: DecisionRegister['records']) => void,
  ): void {
    coordinatorNode.proposedUntil = Math.max(
      coordinatorNode.proposedUntil,
      this.now + this.#random() * (this.#chance(0.1) ? 300 : 20),
    );
    this.#events.push({
      at: coordinatorNode.proposedUntil,
      run: () => {
        const verdict = this.register.apply(command);
        const { records } = this.register;
        this.#later(20, () => then(verdict, records));
      },
    });
  }

  #ask(bank: Bank, input: CommitParticipantInput<number>): void {
    const out: CommitParticipantEffect<number>[] = [];
    bank.kernel.step(input, Instant.of(this.now), out);
    for (const effect of out) {
      if (effect.kind === 'send') this.#send(effect.to, bank.name, effect.message);
      else if (effect.kind === 'record') {
        const { ticket, record, forced } = effect;
        bank.tail.push({ ticket, record });
        const { life } = bank;
        if (forced) this.#later(30, () => bank.life === life && this.#sync(bank, ticket));
      } else if (effect.kind === 'prepare') this.#vote(bank, effect.transaction);
      else if (effect.kind === 'commit' || effect.kind === 'abort') this.#ended(bank, effect);
    }
  }

  #vote(bank: Bank, transaction: string): void {
    const { life } = bank;
    const work = bank.work.get(transaction)!;
    this.#later(10, () => {
      if (bank.life !== life) return;
      if (this.#chance(0.1)) this.#ask(bank, { kind: 'voted', transaction, vote: 'no' });
      else this.#ask(bank, { kind: 'voted', transaction, vote: 'yes', work });
    });
  }

  #ended(bank: Bank, effect: { kind: string; transaction: string; work: number | undefined }): void {
    this.#saw(effect.transaction, effect.kind);
    bank.work.delete(effect.transaction);
    if (effect.kind === 'abort' || bank.applied.has(effect.transaction)) return;
    bank.applied.add(effect.transaction);
    bank.balance += effect.work!;
  }

  #sync(bank: Bank, ticket: number): void {
    bank.durable.push(...bank.tail.filter((each) => each.ticket <= ticket).map(({ record }) => record));
    bank.tail = bank.tail.filter((each) => each.ticket > ticket);
    this.#ask(bank, { kind: 'recorded', ticket });
  }

  #crash(bank: Bank): void {
    const survive = randomBelow(this.#random, bank.tail.length + 1);
    const durable = [...bank.durable, ...bank.tail.slice(0, survive).map(({ record }) => record)];
    const prepared = new Set(durable.map(({ transaction }) => transaction));
    for (const transaction of bank.work.keys()) if (!prepared.has(transaction)) this.#saw(transaction, 'abort');
    const { life } = bank;
    Object.assign(bank, this.#open(bank.name), { durable, life: life + 1 });
    this.#ask(bank, { kind: 'recover', records: durable });
  }

  #open(name: string): Bank {
    const kernel = new CommitParticipant<number>({ self: name, activeMs: 400, inquiryMs: 80 });
    const blank = { durable: [], tail: [], work: new Map(), applied: new Set<string>() };
    return { name, kernel, ...blank, balance: INITIAL, life: 0 };
  }

  /** Sends to a bank, or to whichever coordinator the network currently routes to. */
  #send(to: string, from: string, message: object): void {
    const copies = !this.#isFaulty ? 1 : this.#chance(0.1) ? 0 : this.#chance(0.1) ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      const input = { kind: 'message', from, message } as never;
      this.#later(this.#isFaulty && this.#chance(0.05) ? 500 : 20, () => {
        if (to !== 'c') return this.#ask(this.banks.find(({ name }) => name === to)!, input);
        this.#tell(
          this.#isFaulty && this.#chance(0.2)
            ? this.#any(this.coordinatorNodes)
            : (this.#newest ?? this.coordinatorNodes[0]!),
          input,
        );
      });
    }
  }

  #saw(transaction: string, outcome: string): void {
    const seen = this.seen.get(transaction) ?? new Set();
    seen.add(outcome);
    this.seen.set(transaction, seen);
  }

  #later(withinMs: number, run: () => void): void {
    this.#events.push({ at: this.now + this.#random() * withinMs, run });
  }

  #chance(probability: number): boolean {
    return this.#random() < probability;
  }

  #any<T>(items: readonly T[]): T {
    return items[randomBelow(this.#random, items.length)]!;
  }
}
