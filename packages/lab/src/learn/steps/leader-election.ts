import type { ClusterExperiment } from '../cluster/cluster-experiment.ts';
import { inSeconds, longestWaitMs, successorIn } from '../cluster/measures.ts';

export const experiment: ClusterExperiment = {
  kind: 'cluster',
  situation:
    'Five nodes replicate one log. The leader, in green, appends new entries and sends regular heartbeats to the other nodes, its followers. The arc around each follower is its election timeout: how much longer it will wait for the next heartbeat.',
  question: {
    text: 'The leader is killed. Who takes over?',
    answers: [
      'The next node in order',
      'The first node whose election timeout expires',
      'No node, until an operator steps in',
    ],
  },
  // With this seed the winner is not also the next node in order, which would make two answers look right.
  seed: '3',
  nodes: 5,
  beginsMs: 2000,
  endsMs: 4500,
  control: 'Kill',
  options: [
    { text: 'the leader', act: ({ leader }) => [{ kind: 'kill', node: leader }] },
    { text: 'a follower', act: ({ followers }) => [{ kind: 'kill', node: followers[0]! }] },
  ],
  asked: 0,
  hint: 'Kill a follower instead. Do clients notice?',
  read(run) {
    const { roles, names, beginsMs } = run;
    const next = successorIn(run);
    const waitMs = longestWaitMs(run);
    if (next === undefined)
      return {
        summary: `${roles.leader} is still the leader. The slowest request took ${inSeconds(waitMs)}.`,
        figures: [
          [roles.leader, 'is still the leader'],
          [inSeconds(waitMs), 'slowest request'],
        ],
        answer: 2,
      };
    const tookMs = next.fromMs - beginsMs;
    const inTurn = names[(names.indexOf(roles.leader) + 1) % names.length];
    return {
      summary: `${next.name} is elected ${inSeconds(tookMs)} after ${roles.leader} was killed. The slowest request took ${inSeconds(waitMs)}${waitMs < tookMs ? ', because the client sent it only part-way through the election' : ''}.`,
      figures: [
        [next.name, 'is the new leader'],
        [inSeconds(tookMs), 'without a leader'],
        [inSeconds(waitMs), 'slowest request'],
      ],
      answer: next.name === inTurn ? 0 : 1,
    };
  },
  why: 'Each follower draws its election timeout at random. The first to time out becomes a candidate and requests votes. It becomes leader once a quorum, three of the five nodes, has voted for it. No operator has to step in.',
  sources: [
    { name: 'Raft elections', path: 'packages/patterns/src/consensus/raft/election/election.ts' },
    { name: 'The simulated cluster', path: 'packages/scenarios/src/core/core-run.ts' },
  ],
};
