import type { ClusterExperiment } from '../../cluster/cluster-experiment.ts';
import { inSeconds, longestWaitMs } from '../../cluster/measures.ts';

/** A wait longer than this counts as an outage. An election or a lost message costs less. */
const NOTICED_MS = 1000;

export const experiment: ClusterExperiment = {
  kind: 'cluster',
  situation:
    'This cluster has three nodes, so one may be down at any time. Tonight an update requires a restart, which takes two seconds. Two administrators in different offices each restart one node, without knowing about the other.',
  question: {
    text: 'Both happen to press the button at the same time. What do clients notice?',
    answers: ['Nothing: one node is left', 'An outage until one node is back', 'The latest writes are lost'],
  },
  seed: '1',
  nodes: 3,
  beginsMs: 2000,
  endsMs: 7500,
  control: 'Restart both',
  options: [
    {
      text: 'at the same time',
      act: ({ followers: [one, other] }) => [
        { kind: 'kill', node: one! },
        { kind: 'kill', node: other! },
        { kind: 'start', node: one!, atMs: 4000 },
        { kind: 'start', node: other!, atMs: 4000 },
      ],
    },
    {
      text: 'one after the other',
      act: ({ followers: [one, other] }) => [
        { kind: 'kill', node: one! },
        { kind: 'start', node: one!, atMs: 4000 },
        { kind: 'kill', node: other!, atMs: 5000 },
        { kind: 'start', node: other!, atMs: 7000 },
      ],
    },
  ],
  asked: 0,
  hint: 'Let the second administrator wait until the first node is back.',
  read(run) {
    const waitMs = longestWaitMs(run);
    const { recording, names, beginsMs, endsMs } = run;
    const facts = (atMs: number): number =>
      Math.max(...names.map((name) => recording.nodeAt(name, atMs, names).seen?.commitIndex ?? 0));
    const isLost = facts(endsMs) < facts(beginsMs);
    return {
      summary: `The slowest request took ${inSeconds(waitMs)}. ${isLost ? 'Committed entries were lost.' : 'No committed entry was lost.'}`,
      figures: [
        [inSeconds(waitMs), 'slowest request'],
        [isLost ? 'Some' : 'None', 'of the committed entries were lost'],
      ],
      answer: isLost ? 2 : waitMs > NOTICED_MS ? 1 : 0,
    };
  },
  why: 'Each administrator did the right thing, but together they took away the quorum. People cannot know what everyone else is doing, so the system must. Have it report whether a restart is safe, or require a lock that only one administrator can hold.',
  sources: [
    { name: 'Majority quorum', path: 'packages/patterns/src/quorum/majority.ts' },
    { name: 'The simulated cluster', path: 'packages/scenarios/src/core/core-run.ts' },
  ],
};
