import type { Act } from '../../../data/run/acts.ts';
import { type Frame, holdsHint, KEY_PARTITION } from '../../../data/run/frame.ts';
import { type DataExperiment, seconds } from '../../data/data-experiment.ts';

const BEGINS_MS = 3000;
const BACK_MS = 8000;

const ownersIn = ({ parts }: Frame): readonly string[] => parts[KEY_PARTITION]!.owners;

/** Disconnects `count` of the cart's replicas, adds tea on another process, and reconnects them. */
function disconnectReplicas(count: number): (before: Frame) => readonly Act[] {
  return (before) => {
    const owners = ownersIn(before);
    const away = owners.slice(0, count);
    const other = before.processes.find(({ name }) => !owners.includes(name))!.name;
    return [
      ...away.map((node): Act => ({ atMs: BEGINS_MS, kind: 'cut', node })),
      { atMs: 5500, kind: 'add', node: other, value: 'tea' },
      ...away.map((node): Act => ({ atMs: BACK_MS, kind: 'mend', node })),
    ];
  };
}

export const experiment: DataExperiment = {
  kind: 'data',
  situation:
    'Five processes store a shop’s carts. Three of them, in green, are the replicas of this cart. A write normally needs two of the three to confirm it. Now two replicas are unreachable, and a customer adds tea.',
  question: {
    text: 'What happens to the write?',
    answers: [
      'It is rejected',
      'Other processes hold it until the replicas return',
      'The customer waits for the replicas',
    ],
  },
  nodes: 5,
  copies: 3,
  beginsMs: BEGINS_MS,
  endsMs: 11_000,
  control: 'Disconnect',
  options: [
    { text: 'two replicas', act: disconnectReplicas(2) },
    { text: 'all three', act: disconnectReplicas(3) },
  ],
  asked: 0,
  hint: 'Disconnect all three. Is the write still accepted?',
  read(frames) {
    const after = frames.at(-1)!;
    const owners = ownersIn(after);
    const holding = (frame: Frame): readonly string[] =>
      frame.processes.flatMap((each) => (holdsHint(frame, each) && each.cart !== undefined ? [each.name] : []));
    const helpers = [...new Set(frames.flatMap(holding))];
    const have = after.processes.filter(({ name, cart }) => owners.includes(name) && cart?.includes('tea')).length;
    const homeMs = frames.findLast((frame) => holding(frame).length > 0)?.atMs ?? BACK_MS;
    const next = frames.find(({ atMs }) => atMs > homeMs)?.atMs ?? homeMs;
    return {
      summary: `${helpers.join(' and ') || 'No process'} held the write for the unreachable replicas. ${have} of ${owners.length} replicas had it ${seconds(Math.max(0, next - BACK_MS))} after they were reconnected.`,
      figures: [
        [`${helpers.length}`, 'processes held a hint'],
        [`${have} of ${owners.length}`, 'replicas have the write'],
      ],
      answer: have < owners.length ? 0 : helpers.length > 0 ? 1 : 2,
    };
  },
  why: 'With a sloppy quorum, other processes accept the write, together with a hint that names the intended replica. When that replica returns, they hand the write over and delete the hint. This is hinted handoff. Until then, a read may miss the write. A store with a strict quorum rejects such writes instead.',
  sources: [
    { name: 'sloppyQuorum', path: 'packages/patterns/src/quorum/sloppy.ts' },
    { name: 'Partition exchange', path: 'packages/cluster/src/leaderless/partitions/replicas/exchange.ts' },
  ],
};
