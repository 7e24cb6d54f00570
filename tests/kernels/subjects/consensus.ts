import { Instant, type KernelSubject } from '@quorate/patterns/base';
import { NodeId, Raft, type RaftEffect, type RaftInput, type RaftMessage } from '@quorate/patterns/consensus/raft';
import { trial } from '../trial.ts';

/** An input for one member, or a tick for all members. */
type GroupInput =
  | { readonly kind: 'tick' }
  | { readonly kind: 'propose'; readonly at: Member }
  | { readonly kind: 'heard'; readonly at: Member; readonly input: RaftInput };

type GroupEffect =
  | { readonly kind: 'send'; readonly from: Member; readonly to: Member; readonly message: RaftMessage }
  | { readonly kind: 'persist'; readonly at: Member; readonly ticket: number };

type Member = '1' | '2' | '3';
const MEMBERS = ['1', '2', '3'] as const;

type Send = Extract<RaftEffect, { readonly kind: 'send' }>;

/** A Raft member with its disk. Its state machine is the list of committed entries. */
class Replica {
  readonly name: Member;
  readonly raft: Raft;
  readonly committed: string[] = [];
  isLeader = false;
  #durable = 0;
  #waiting: Send[] = [];

  constructor(name: Member, random: () => number) {
    const voters = MEMBERS.map((id) => NodeId.of(Number(id)));
    const configuration = { voters, outgoing: [], learners: [], learnersNext: [] };
    const restart = {
      state: { term: 0, vote: undefined },
      mark: { index: 0, term: 0, configuration },
      entries: [],
      applied: 0,
      damaged: false,
    };
    this.name = name;
    const id = NodeId.of(Number(name));
    this.raft = new Raft({ id, random, heartbeatIntervalMs: 150 }, restart, Instant.of(0));
  }

  step(input: RaftInput, now: Instant, out: GroupEffect[]): void {
    const effects: RaftEffect[] = [];
    this.raft.step(input, now, effects);
    if (input.kind === 'persisted') this.#durable = Math.max(this.#durable, input.ticket);
    for (const effect of effects) {
      if (effect.kind === 'persist') out.push({ kind: 'persist', at: this.name, ticket: effect.ticket });
      else if (effect.kind === 'send') this.#waiting.push(effect);
      else if (effect.kind === 'role') this.isLeader = effect.role === 'leader';
      else if (effect.kind === 'commit') for (const entry of effect.entries) this.committed.push(JSON.stringify(entry));
    }
    // Hold each message until the state it depends on is durable.
    for (const { after, to, message } of this.#waiting)
      if (after <= this.#durable) out.push({ kind: 'send', from: this.name, to: String(to) as Member, message });
    this.#waiting = this.#waiting.filter(({ after }) => after > this.#durable);
  }
}

/**
 * Three members whose random source returns fractions, like `Math.random`. They must commit the same entries, and have
 * one leader after the faults end.
 */
const raftGroup: KernelSubject<GroupInput, GroupEffect> = {
  pauseMaxMs: 2_000,
  calmMs: 2_000,
  open(random) {
    const replicas = MEMBERS.map((name) => new Replica(name, () => random(2 ** 30) / 2 ** 30));
    const of = (name: Member): Replica => replicas[MEMBERS.indexOf(name)]!;
    const electionsAt = new Set(replicas.map(({ raft }) => raft.deadline));
    let proposals = 0;
    return {
      kernel: {
        get deadline() {
          return Instant.of(Math.min(...replicas.map(({ raft }) => raft.deadline ?? Number.POSITIVE_INFINITY)));
        },
        step(input, now, out) {
          if (input.kind === 'heard') return of(input.at).step(input.input, now, out);
          if (input.kind === 'propose') {
            proposals += 1;
            return of(input.at).step({ kind: 'propose', id: proposals, data: [Uint8Array.of(proposals)] }, now, out);
          }
          for (const replica of replicas) if (!(replica.raft.deadline! > now)) replica.step({ kind: 'tick' }, now, out);
        },
      },
      move: () => ({ kind: 'propose', at: MEMBERS[random(3)]! }),
      isLocal: ({ kind }) => kind === 'persist',
      answer(effect) {
        if (effect.kind === 'persist')
          return [{ kind: 'heard', at: effect.at, input: { kind: 'persisted', ticket: effect.ticket } }];
        const { from, to, message } = effect;
        return [{ kind: 'heard', at: to, input: { kind: 'message', from: NodeId.of(Number(from)), message } }];
      },
      broken() {
        const [longest, ...others] = replicas.map(({ committed }) => committed).sort((a, b) => b.length - a.length);
        const differs = others.some((other) => other.length > 0 && other.at(-1) !== longest![other.length - 1]);
        return differs ? 'members have committed different entries' : undefined;
      },
      unfinished() {
        if (electionsAt.size === 1) return 'all members drew the same election timeout';
        const leaders = replicas.filter(({ isLeader }) => isLeader).length;
        if (leaders !== 1) return `${leaders} of 3 lead`;
        const lengths = new Set(replicas.map(({ committed }) => committed.length));
        return lengths.size === 1 ? undefined : `the members have committed ${[...lengths].join(' and ')} entries`;
      },
    };
  },
};

export const consensus = { 'raft group': trial(raftGroup, 20) };
