import type { ClusterExperiment } from '../cluster/cluster-experiment.ts';
import { answeredAfter } from '../cluster/measures.ts';

/** Time allowed for an election before requests are counted. */
const SETTLED_MS = 1500;
const COUNTS = ['None', 'One', 'Two', 'Three'];

export const experiment: ClusterExperiment = {
  kind: 'cluster',
  situation:
    'The same five nodes. Each has the whole log on its own disk. A client keeps sending them reads and writes.',
  question: {
    text: 'Three of the five nodes fail. What do the other two do?',
    answers: [
      'They continue, because they have all the data',
      'They serve reads but not writes',
      'They serve neither reads nor writes',
    ],
  },
  seed: '1',
  nodes: 5,
  beginsMs: 2000,
  endsMs: 6000,
  control: 'Kill',
  options: [1, 2, 3].map((count) => ({
    text: COUNTS[count]!.toLowerCase(),
    act: ({ leader, followers }) =>
      [leader, ...followers].slice(0, count).map((node) => ({ kind: 'kill' as const, node })),
  })),
  asked: 2,
  hint: 'Kill only two.',
  read(run) {
    const { recording, names, beginsMs, endsMs } = run;
    const gone = names.filter((name) => recording.nodeAt(name, endsMs, names).process === 'down').length;
    const answered = answeredAfter(run, beginsMs + SETTLED_MS);
    const written = answered.filter(({ begun }) => begun.text.startsWith('put')).length;
    return {
      summary: `${COUNTS[gone]} down. In the last ${(endsMs - beginsMs - SETTLED_MS) / 1000} seconds, ${answered.length === 0 ? 'no request succeeded' : `${answered.length} requests succeeded, including ${written} writes`}.`,
      figures: [
        [`${names.length - gone} of ${names.length}`, 'nodes running'],
        [`${answered.length}`, 'requests succeeded'],
        [`${written}`, 'of them were writes'],
      ],
      answer: written > 0 ? 0 : answered.length > 0 ? 1 : 2,
    };
  },
  why: 'The last two cannot tell whether the other three have failed, or are only unreachable and continuing without them. So every decision needs a quorum: a majority of all five nodes. Each additional two nodes let the cluster survive one more failure.',
  sources: [
    { name: 'Majority quorum', path: 'packages/patterns/src/quorum/majority.ts' },
    { name: 'Raft elections', path: 'packages/patterns/src/consensus/raft/election/election.ts' },
  ],
};
