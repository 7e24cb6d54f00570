import type { NodeView } from '../../record/recording.ts';
import type { ClusterTrial } from '../cluster/cluster-trial.ts';
import { inSeconds, reignsOf, successorIn } from '../cluster/measures.ts';

const WAKES_MS = 3600;

export const experiment: ClusterTrial = {
  kind: 'cluster',
  situation:
    'The leader is not dead this time. It stands still for a second and a half, as a busy machine does now and then, and does not notice. When it wakes up, its network is still slow, and it goes on as if nothing had happened.',
  question: {
    text: 'Meanwhile the others have chosen a new leader. Can both of them write?',
    answers: [
      'Yes, until somebody notices',
      'No: only one believes that it leads',
      'No: both believe it, but only one can write',
    ],
  },
  // Most leaders notice as they wake up that time has passed, and stop: one seed in twenty shows this. After a change to the core it may be another one.
  seed: '15',
  nodes: 5,
  beginsMs: 2000,
  againMs: WAKES_MS,
  endsMs: 5000,
  lever: 'Let the leader',
  options: [
    {
      text: 'stand still',
      act: ({ leader }) => [
        { kind: 'pause', node: leader },
        { kind: 'cut', node: leader, atMs: 3000 },
        { kind: 'resume', node: leader, atMs: WAKES_MS },
        { kind: 'mend', node: leader, atMs: 3900 },
      ],
    },
    {
      text: 'be awake, but cut off',
      act: ({ leader }) => [
        { kind: 'cut', node: leader },
        { kind: 'mend', node: leader, atMs: 4000 },
      ],
    },
  ],
  asked: 0,
  hint: 'Leave it awake, and cut it off from the others instead.',
  read(run) {
    const { recording, names, cast } = run;
    const old = reignsOf(run).find(({ name }) => name === cast.leader)!;
    const next = successorIn(run)!;
    const seenAt = (atMs: number): NodeView => recording.nodeAt(old.name, atMs, names);
    // Who sleeps believes nothing.
    const awakeMs = [next.fromMs, ...recording.changesOf(old.name)].find(
      (atMs) => atMs >= next.fromMs && atMs < old.toMs && seenAt(atMs).process === 'running',
    );
    if (awakeMs === undefined && next.fromMs < old.toMs)
      return {
        said: `${old.name} notices as it wakes up that time has passed, and stops leading. ${next.name} was chosen meanwhile.`,
        figures: [[inSeconds(0), 'both believe that they lead']],
        answer: 1,
      };
    if (awakeMs === undefined) {
      const apart = inSeconds(next.fromMs - old.toMs);
      return {
        said: `${old.name} is awake, hears from nobody, and stops leading by itself. Only then is ${next.name} chosen.`,
        figures: [[apart, 'between the two leaders']],
        answer: 1,
      };
    }
    const { lastIndex, commitIndex } = seenAt(old.toMs - 1).seen!;
    const written = commitIndex - seenAt(awakeMs).seen!.commitIndex;
    return {
      said: `Two leaders: ${old.name} has woken up, and does not know of ${next.name}. It asks the others to write something down, and they ${written > 0 ? 'do' : 'refuse'}.`,
      figures: [
        [inSeconds(old.toMs - awakeMs), 'both believe that they lead'],
        [`${lastIndex - commitIndex}`, 'facts that the old one wants to write'],
        [`${written}`, 'that it can write'],
      ],
      answer: written > 0 ? 0 : 2,
      shownMs: (awakeMs + old.toMs) / 2,
    };
  },
  why: 'Believing is not enough. Whoever wants to write needs more than half of the machines, and each of them has promised to follow the new leader only. From the first answer the old one learns that its time is over.',
  sources: [
    { name: 'Leading and following in Raft', path: 'packages/patterns/src/consensus/raft/following.ts' },
    { name: 'Terms and votes', path: 'packages/patterns/src/consensus/raft/raft-state.ts' },
  ],
};
