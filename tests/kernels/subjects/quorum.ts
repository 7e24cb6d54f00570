import {
  committedIndex,
  FlexibleQuorum,
  GridQuorum,
  jointCommittedIndex,
  jointVoteResult,
  type QuorumSystem,
  ReadWriteQuorum,
  voteResult,
  WeightedQuorum,
} from '@quorate/patterns/quorum';
import type { Trial } from '../trial.ts';

type Random = (bound: number) => number;

const votersOf = (random: Random): string[] => Array.from({ length: random(8) }, (_, at) => `voter ${at}`);

/** A naive reference implementation of a majority. An empty set of voters always agrees. */
const isMajority = (voters: readonly string[], has: (voter: string) => boolean): boolean =>
  voters.length === 0 || 2 * voters.filter(has).length > voters.length;

/** Compares commit indexes and vote results with the reference, for simple and joint configurations. */
const majority: Trial = (random) => {
  for (let times = 0; times < 20; times++) {
    const [before, after] = [votersOf(random), votersOf(random)];
    const values = new Map([...before, ...after].map((voter) => [voter, random(5)]));
    const votes = new Map([...values.keys()].map((voter) => [voter, [true, false, undefined][random(3)]]));
    const valueOf = (voter: string): number => values.get(voter)!;
    const voteOf = (voter: string): boolean | undefined => votes.get(voter);
    const groups = [before, after];
    const reached = (voters: readonly string[]): number =>
      voters.length === 0
        ? Number.POSITIVE_INFINITY
        : Math.max(...voters.map(valueOf).filter((value) => isMajority(voters, (voter) => valueOf(voter) >= value)));
    const result = (all: readonly (readonly string[])[]): string => {
      if (all.every((voters) => isMajority(voters, (voter) => voteOf(voter) === true))) return 'won';
      return all.every((voters) => isMajority(voters, (voter) => voteOf(voter) !== false)) ? 'pending' : 'lost';
    };
    const found = [
      committedIndex(before, valueOf),
      jointCommittedIndex(before, after, valueOf),
      voteResult(before, voteOf),
      jointVoteResult(before, after, voteOf),
    ];
    const expected = [reached(before), Math.min(...groups.map(reached)), result([before]), result(groups)];
    if (found.join() !== expected.join())
      return `indexes ${JSON.stringify([...values])} and votes ${JSON.stringify([...votes])} yield ${found}, expected ${expected}`;
  }
  return undefined;
};

/** Every read quorum must intersect every write quorum. */
const meets =
  (open: (members: readonly string[], random: Random) => QuorumSystem<string>): Trial =>
  (random) => {
    const members = Array.from({ length: 1 + random(9) }, (_, at) => `member ${at}`);
    const system = open(members, random);
    if (!system.isQuorum('read', () => true) || !system.isQuorum('write', () => true))
      return 'the set of all members is not a quorum';
    for (let times = 0; times < 50; times++) {
      const some = new Set(members.filter(() => random(2) === 0));
      if (
        system.isQuorum('write', (member) => some.has(member)) &&
        system.isQuorum('read', (member) => !some.has(member))
      )
        return `a write to ${[...some]} is missed by a read of all others`;
    }
    return undefined;
  };

export const quorum = {
  majority,
  flexible: meets((members, random) => {
    const accept = 1 + random(members.length);
    return new FlexibleQuorum({ members, prepare: members.length - accept + 1, accept });
  }),
  grid: meets((members) => new GridQuorum(members)),
  'read and write': meets((members, random) => {
    const write = 1 + random(members.length);
    return new ReadWriteQuorum(members, members.length - write + 1, write);
  }),
  weighted: meets((members, random) => {
    const votes = new Map(members.map((member) => [member, 1 + random(4)]));
    const all = [...votes.values()].reduce((sum, own) => sum + own, 0);
    const write = Math.floor(all / 2) + 1 + random(Math.ceil(all / 2));
    return new WeightedQuorum({ votes, read: all - write + 1, write });
  }),
};
