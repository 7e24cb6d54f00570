import type { NodeView } from '../../record/recording.ts';
import type { ClusterExperiment } from '../cluster/cluster-experiment.ts';
import { inSeconds, leadershipsOf, successorIn } from '../cluster/measures.ts';

const WAKES_MS = 3600;

export const experiment: ClusterExperiment = {
  kind: 'cluster',
  situation:
    'This time the leader does not fail. It is paused for a second and a half, as can happen on an overloaded machine, and does not notice. When it resumes, its network is still slow, and it carries on as leader.',
  question: {
    text: 'Meanwhile the others have elected a new leader. Can both leaders commit writes?',
    answers: [
      'Yes, until one of them notices',
      'No: only one considers itself leader',
      'No: both act as leader, but only one can commit',
    ],
  },
  // Most leaders notice the lost time when they resume, and step down. About one seed in twenty shows two leaders, so a
  // change to the core may require another seed.
  seed: '6',
  nodes: 5,
  beginsMs: 2000,
  againMs: WAKES_MS,
  endsMs: 5000,
  control: 'Make the leader',
  options: [
    {
      text: 'pause',
      act: ({ leader }) => [
        { kind: 'pause', node: leader },
        { kind: 'cut', node: leader, atMs: 3000 },
        { kind: 'resume', node: leader, atMs: WAKES_MS },
        { kind: 'mend', node: leader, atMs: 3900 },
      ],
    },
    {
      text: 'lose its network',
      act: ({ leader }) => [
        { kind: 'cut', node: leader },
        { kind: 'mend', node: leader, atMs: 4000 },
      ],
    },
  ],
  asked: 0,
  hint: 'Disconnect the leader instead of pausing it.',
  read(run) {
    const { recording, names, roles } = run;
    const old = leadershipsOf(run).find(({ name }) => name === roles.leader)!;
    const next = successorIn(run)!;
    const seenAt = (atMs: number): NodeView => recording.nodeAt(old.name, atMs, names);
    // The two leaders only overlap while the old one is running.
    const awakeMs = [next.fromMs, ...recording.changesOf(old.name)].find(
      (atMs) => atMs >= next.fromMs && atMs < old.toMs && seenAt(atMs).process === 'running',
    );
    if (awakeMs === undefined && next.fromMs < old.toMs)
      return {
        summary: `${old.name} notices the lost time when it resumes, and steps down. ${next.name} was elected meanwhile.`,
        figures: [[inSeconds(0), 'with two leaders']],
        answer: 1,
      };
    if (awakeMs === undefined) {
      const apart = inSeconds(next.fromMs - old.toMs);
      return {
        summary: `${old.name} hears from no follower, and steps down by itself. Only then is ${next.name} elected.`,
        figures: [[apart, 'between the two leaders']],
        answer: 1,
      };
    }
    const { lastIndex, commitIndex } = seenAt(old.toMs - 1).seen!;
    const written = commitIndex - seenAt(awakeMs).seen!.commitIndex;
    return {
      summary: `Two leaders: ${old.name} has resumed, and does not know about ${next.name}. It tries to replicate its log entries, and the others ${written > 0 ? 'accept' : 'reject'} them.`,
      figures: [
        [inSeconds(old.toMs - awakeMs), 'with two leaders'],
        [`${lastIndex - commitIndex}`, 'entries that the old leader tries to commit'],
        [`${written}`, 'that it commits'],
      ],
      answer: written > 0 ? 0 : 2,
      shownMs: (awakeMs + old.toMs) / 2,
    };
  },
  why: 'Acting as leader is not enough. Committing an entry needs a quorum, and a quorum has already moved on to a higher term. Those nodes reject the old leader’s entries. Their first response tells it about the new term, and it steps down.',
  sources: [
    { name: 'Raft followers', path: 'packages/patterns/src/consensus/raft/replication/following.ts' },
    { name: 'Terms and votes', path: 'packages/patterns/src/consensus/raft/raft-state.ts' },
  ],
};
