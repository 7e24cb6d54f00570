import { Instant, type Kernel, type KernelSubject } from '@quorate/patterns/base';
import {
  CommitCoordinator,
  type CommitCoordinatorEffect,
  type CommitCoordinatorInput,
  CommitParticipant,
  type CommitParticipantEffect,
  type CommitParticipantInput,
  type CoordinatorRecord,
  type Outcome,
  type ParticipantRecord,
  type Vote,
} from '@quorate/patterns/transactions';

type Input = CommitCoordinatorInput | CommitParticipantInput<string>;
type Effect = CommitCoordinatorEffect | CommitParticipantEffect<string>;
type LogRecord = CoordinatorRecord | ParticipantRecord<string>;
type Member = Kernel<Input, Effect> & { checkpoint(): LogRecord[]; transactions: ReadonlyMap<string, unknown> };

/** `life` identifies a run of the member. Results from its log or resource are dropped if it has restarted since. */
type At = { readonly at?: string; readonly life?: string } & (Input | { readonly kind: 'crash' | 'checkpoint' });
interface From {
  readonly from: Process;
  readonly life: string;
  readonly effect: Effect;
}

const names = ['coordinator', 'p', 'q'];

/** A coordinator or participant, with its log and its resource. */
class Process {
  readonly name: string;
  readonly #make: () => Member;
  member: Member;
  log: { readonly ticket: number; readonly record: LogRecord }[] = [];
  durable = 0;
  lives = 1;
  readonly votes = new Map<string, Vote>();
  readonly ends = new Map<string, Outcome>();

  constructor(name: string) {
    this.name = name;
    this.#make = () =>
      (name === 'coordinator'
        ? new CommitCoordinator({ votesMs: 10_000, retryMs: 500 })
        : new CommitParticipant<string>({ self: name, activeMs: 15_000, inquiryMs: 700 })) as unknown as Member;
    this.member = this.#make();
  }

  /** Restarts the member, losing a random suffix of the log records that were not yet durable. */
  restart(now: Instant, out: Effect[], random: (bound: number) => number): void {
    const log = this.log.slice(0, this.durable + random(this.log.length - this.durable + 1));
    const member = this.#make();
    member.step({ kind: 'recover', records: log.map(({ record }) => record) } as Input, now, out);
    this.member = member;
    this.log = log.map(({ record }) => ({ ticket: 0, record }));
    this.durable = log.length;
    this.lives += 1;
    // The resource forgets its votes. Recovery reports the prepared transactions again.
    this.votes.clear();
  }

  shorten(): void {
    if (this.durable < this.log.length) return;
    this.log = this.member.checkpoint().map((record) => ({ ticket: 0, record }));
    this.durable = this.log.length;
  }

  recorded(ticket: number): void {
    while (this.durable < this.log.length && this.log[this.durable]!.ticket <= ticket) this.durable += 1;
  }
}

class Processes implements Kernel<At, From> {
  readonly all = new Map(names.map((name) => [name, new Process(name)]));
  readonly #random: (bound: number) => number;

  constructor(random: (bound: number) => number) {
    this.#random = random;
    for (const { member } of this.all.values()) member.step({ kind: 'recover', records: [] }, Instant.of(0), []);
  }

  get deadline(): Instant | undefined {
    const deadlines = Array.from(this.all.values(), ({ member }) => member.deadline ?? Number.POSITIVE_INFINITY);
    const next = Math.min(...deadlines);
    return next === Number.POSITIVE_INFINITY ? undefined : Instant.of(next);
  }

  step(input: At, now: Instant, out: From[]): void {
    for (const process of this.all.values()) {
      const { name, member } = process;
      const isDue = member.deadline !== undefined && !(now < member.deadline);
      if (
        input.at === undefined ? !isDue : input.at !== name || (input.life ?? `${process.lives}`) !== `${process.lives}`
      )
        continue;
      const effects: Effect[] = [];
      if (input.kind === 'crash') process.restart(now, effects, this.#random);
      else if (input.kind === 'checkpoint') process.shorten();
      else {
        member.step(input as Input, now, effects);
        if (input.kind === 'recorded') process.recorded(input.ticket);
      }
      for (const effect of effects) out.push({ from: process, life: `${process.lives}`, effect });
    }
  }
}

/** A coordinator and two participants, each of which may restart from its log or from a checkpoint. */
export const commit: KernelSubject<At, From> = {
  // Keep most pauses short enough for a transaction to complete.
  pauseMaxMs: 6_000,
  open(random) {
    const kernel = new Processes(random);
    const coming: At[] = [];
    let count = 0;
    let broken: string | undefined;
    const ended = ({ name, ends }: Process, transaction: string, outcome: Outcome): void => {
      ends.set(transaction, ends.get(transaction) ?? outcome);
      for (const other of kernel.all.values())
        if ((other.ends.get(transaction) ?? outcome) !== outcome)
          broken ??= `${name} decided ${outcome} for ${transaction}, but ${other.name} did not`;
    };
    return {
      kernel,
      move() {
        const at = names[random(3)]!;
        if (random(5) === 0) return { kind: random(3) === 0 ? 'crash' : 'checkpoint', at };
        const next = coming.shift();
        if (next !== undefined) return next;
        if (random(2) === 0) return undefined;
        count += 1;
        const transaction = `transaction ${count}`;
        const participants = names.slice(1 + random(2));
        for (const name of participants)
          coming.push({ kind: 'enlist', transaction, coordinator: 'coordinator', at: name });
        const hasUpdates = random(2) === 0;
        coming.push({ kind: 'commit', transaction, participants, hasUpdates, at: 'coordinator' });
        if (random(8) === 0) coming.push({ kind: 'abort', transaction, participants, at: 'coordinator' });
        return coming.shift();
      },
      isLocal: ({ effect: { kind } }) => kind !== 'send' && kind !== 'presume',
      answer({ from, life, effect }) {
        const at = from.name;
        switch (effect.kind) {
          case 'record':
            from.log.push(effect);
            return [{ kind: 'recorded', ticket: effect.ticket, at, life }];
          case 'send':
            return [{ kind: 'message', from: at, message: effect.message, at: effect.to } as At];
          case 'presume': {
            const { transaction } = effect;
            return [{ kind: 'message', from: at, message: { kind: 'abort', transaction }, at: effect.to }];
          }
          case 'prepare': {
            const { transaction } = effect;
            const vote = (['yes', 'yes', 'yes', 'yes', 'read-only', 'no'] as const)[random(6)]!;
            from.votes.set(transaction, vote);
            return [{ kind: 'voted', transaction, vote, work: `of ${transaction}`, at, life } as At];
          }
          case 'hold':
            from.votes.set(effect.transaction, 'yes');
            return [];
          case 'outcome':
            ended(from, effect.transaction, effect.outcome);
            return [];
          case 'commit':
            if (effect.work !== `of ${effect.transaction}`)
              broken ??= `${at} was told to commit ${effect.transaction} with the wrong work: ${effect.work}`;
            ended(from, effect.transaction, 'commit');
            return [];
          case 'abort':
            ended(from, effect.transaction, 'abort');
            return [];
          default:
            return [];
        }
      },
      broken: () => broken,
      unfinished() {
        for (const { name, member, votes, ends } of kernel.all.values()) {
          const [open] = member.transactions.keys();
          if (open !== undefined) return `${name} did not finish ${open}`;
          for (const [transaction, vote] of votes)
            if (vote === 'yes' && !ends.has(transaction)) return `${name} never learned the outcome of ${transaction}`;
        }
        return undefined;
      },
    };
  },
};
