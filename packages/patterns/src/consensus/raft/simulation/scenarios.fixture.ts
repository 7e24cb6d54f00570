/** The fault scenarios for the simulations. */
import type { Simulation } from './simulation.fixture.ts';

export type Scenario = Omit<Simulation, 'seed' | 'rules'>;

const raft = { electionTimeoutMs: 150, heartbeatIntervalMs: 30 };
const small = { inflightMessagesMax: 2, inflightBytesMax: 200, appendBytesMax: 50, uncommittedBytesMax: 400 };
const plain = { ...raft, preVote: false, checkQuorum: false };

export const scenarios: Readonly<Record<string, Scenario>> = {
  'three voters': { rounds: 60, voters: 3, raft },
  'five voters': { rounds: 60, voters: 5, raft },
  'one voter, and others that join': { rounds: 60, voters: 1, spares: 2, raft },
  'members that come and go': { rounds: 80, voters: 3, spares: 2, raft },
  'small windows': { rounds: 60, voters: 3, spares: 1, raft: { ...raft, ...small } },
  'no pre-vote': { rounds: 60, voters: 3, raft: { ...raft, preVote: false } },
  'no check-quorum': { rounds: 60, voters: 5, raft: { ...raft, checkQuorum: false } },
  'neither, as in the paper': { rounds: 60, voters: 3, spares: 1, raft: plain },
  'short terms': { rounds: 100, voters: 5, kind: 'short terms', raft: { ...plain, appendBytesMax: 1 } },
  'leases and clocks that drift': {
    rounds: 60,
    voters: 3,
    spares: 1,
    clockSkew: 0.04,
    raft: { ...raft, reads: 'lease', clockDriftMs: 15 },
  },
  'leases and two leaders': {
    rounds: 8,
    voters: 3,
    kind: 'two leaders',
    clockSkew: 0.04,
    raft: { ...raft, preVote: false, reads: 'lease', clockDriftMs: 15 },
  },
  'quiet groups': { rounds: 60, voters: 3, spares: 1, raft: { ...raft, quiesceAfterMs: 60 } },
  'damaged disks': { rounds: 80, voters: 3, spares: 1, raft, damage: true },
  'replaced disks': { rounds: 80, voters: 3, spares: 1, raft, replacements: 1 },
  'replaced disks among five, without pre-vote': {
    rounds: 80,
    voters: 5,
    raft: { ...raft, preVote: false },
    replacements: 1,
  },
  'two replaced disks among five': { rounds: 80, voters: 5, raft, replacements: 2 },
  'two replaced disks among five, without pre-vote': {
    rounds: 80,
    voters: 5,
    raft: { ...raft, preVote: false },
    replacements: 2,
  },
  'damaged disks among five': { rounds: 80, voters: 5, raft: { ...raft, quiesceAfterMs: 200 }, damage: true },
};
