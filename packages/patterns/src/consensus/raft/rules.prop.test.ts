/**
 * Tests the checks themselves: each rule of `rules.ts` is broken in turn, and the simulations must detect it. Which
 * violation they find depends on the seed, but they must find one.
 */
import { describe, expect, test } from 'vitest';
import { committedIndex, type VoteResult, voteResult } from '../../quorum/index.ts';
import { RaftRules } from './rules.ts';
import type { Scenario } from './simulation/scenarios.fixture.ts';
import { simulate } from './simulation/simulation.fixture.ts';
import type { Configuration, NodeId } from './types.ts';

const SEEDS_MAX = 400;
const raft = { electionTimeoutMs: 150, heartbeatIntervalMs: 30 };
const plain = { ...raft, preVote: false, checkQuorum: false };
const three: Scenario = { rounds: 60, voters: 3, raft };
const changing: Scenario = { rounds: 60, voters: 3, spares: 2, raft };
const leases: Scenario = {
  rounds: 10,
  voters: 3,
  kind: 'two leaders',
  raft: { ...raft, preVote: false, reads: 'lease' },
};
const shortReigns: Scenario = { rounds: 100, voters: 5, kind: 'short terms', raft: { ...plain, appendBytesMax: 1 } };

const everyone = ({ voters, outgoing }: Configuration): NodeId[] => [...new Set([...voters, ...outgoing])];

interface Break {
  readonly what: string;
  readonly rules: Partial<RaftRules>;
  readonly scenario: Scenario;
  readonly violates: RegExp;
}

const breaks: readonly Break[] = [
  {
    what: 'a vote for a candidate whose log is older (5.4.1)',
    rules: { isUpToDate: () => true },
    scenario: three,
    violates: /leader completeness|committed/,
  },
  {
    what: 'two votes in one term (5.2)',
    rules: { mayVote: () => true },
    scenario: { ...three, voters: 5, raft: plain },
    violates: /election safety|both lead/,
  },
  {
    what: 'an entry of an older term committed by counting (5.4.2, figure 8)',
    rules: { mayCommit: () => true },
    scenario: shortReigns,
    violates: /leader completeness|committed/,
  },
  {
    what: 'a leader that counts what is not on its own disk (thesis 10.2.1)',
    rules: { ownMatch: (_durable, last) => last },
    scenario: three,
    violates: /durable on a quorum/,
  },
  {
    what: 'a response sent before its write is durable',
    rules: { promiseAfter: () => 0 },
    scenario: three,
    violates: /durable on a quorum/,
  },
  {
    what: 'a follower that commits unverified entries (5.3)',
    rules: { followerCommit: (leaderCommit) => leaderCommit },
    scenario: { ...three, raft: { ...raft, appendBytesMax: 40 } },
    violates: /lost acknowledged data|state-machine safety/,
  },
  {
    what: 'a conflicting log treated as matching (5.3)',
    rules: { conflicts: (ownTerm, entryTerm) => ownTerm === undefined || ownTerm > entryTerm },
    scenario: three,
    violates: /log matching|durable on a quorum|leader completeness|state-machine safety/,
  },
  {
    what: 'a joint quorum counted as one (6)',
    rules: {
      quorumReached: (configuration, valueOf) => committedIndex(everyone(configuration), valueOf),
      electionResult: (configuration, voteOf): VoteResult => voteResult(everyone(configuration), voteOf),
    },
    scenario: changing,
    violates: /durable on a quorum|election safety|leader completeness/,
  },
  {
    what: 'a read served before an entry of the leader’s term is committed (thesis 6.4)',
    rules: { mayRead: () => true },
    scenario: three,
    violates: /linearizable reads/,
  },
  {
    what: 'a read that no round confirmed (thesis 6.4)',
    rules: { roundConfirmed: () => true },
    scenario: three,
    violates: /linearizable reads/,
  },
  {
    what: 'a lease that never expires (thesis 6.4.1)',
    rules: { leaseHolds: (sentAt) => sentAt > Number.NEGATIVE_INFINITY },
    scenario: { ...three, raft: { ...raft, reads: 'lease' } },
    violates: /linearizable reads/,
  },
  {
    what: 'voters that break their promise to a leaseholder (thesis 6.4.1)',
    rules: { isSticky: () => false },
    scenario: leases,
    violates: /linearizable reads/,
  },
  {
    what: 'a snapshot without its term (7)',
    rules: { restoredMark: (mark) => ({ ...mark, term: 0 }) },
    scenario: changing,
    violates: /log matching|must be|has an entry of term|lost acknowledged data/,
  },
  {
    what: 'a node on a new disk that votes for a candidate with a log',
    rules: { mayFound: () => true },
    scenario: { ...three, replacements: 1 },
    violates: /leader completeness|election safety|committed|lost data|state-machine safety/,
  },
  {
    what: 'two nodes on new disks that declare each other intact',
    rules: { asksInAdvance: (preVote) => preVote },
    scenario: { rounds: 80, voters: 5, raft: { ...raft, preVote: false }, replacements: 2 },
    violates: /leader completeness|election safety|committed|lost data|state-machine safety/,
  },
  {
    what: 'a damaged node that takes part as if nothing had happened',
    rules: { takesPart: () => true },
    scenario: { ...three, damage: true },
    violates: /leader completeness|election safety|committed|lost data|state-machine safety/,
  },
];

describe('the checks detect a kernel with', () => {
  for (const { what, rules, scenario, violates } of breaks) {
    test(what, () => {
      expect(firstViolation({ ...scenario, rules: Object.assign(new RaftRules(), rules) })).toMatch(violates);
    });
  }
});

/** Runs simulations until one violates an invariant, and returns the violation. */
function firstViolation(scenario: Scenario & { readonly rules: RaftRules }): string {
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    try {
      simulate({ ...scenario, seed });
    } catch (error) {
      if ((error as Error).name === 'InvariantError') return `${(error as Error).message} (seed ${seed})`;
    }
  }
  return `nothing was found in ${SEEDS_MAX} seeds`;
}
