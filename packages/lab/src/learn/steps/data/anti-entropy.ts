import type { Act } from '../../../data/run/acts.ts';
import type { Frame } from '../../../data/run/frame.ts';
import { type DataExperiment, seconds } from '../../data/data-experiment.ts';

const BEGINS_MS = 3000;
const BACK_MS = 7000;

const MISSED: readonly Act[] = ['bread', 'tea', 'milk'].map((value, i) => ({
  atMs: 4000 + 500 * i,
  kind: 'add',
  node: 'n3',
  value,
}));

const lackedBy = ({ processes }: Frame): number =>
  MISSED.filter(({ value }) => !processes[0]!.cart?.includes(value!)).length;

export const experiment: DataExperiment = {
  kind: 'data',
  situation:
    'Five processes each store the whole cart. A process broadcasts each of its writes to the others immediately, and only once. n1 is unreachable for a few seconds, during which three items are added.',
  question: {
    text: 'n1 returns, and there are no further writes. Does it get the items that it missed?',
    answers: [
      'No: each write was sent only once',
      'Yes: it compares its data with a peer’s',
      'Only when a client reads from it',
    ],
  },
  nodes: 5,
  copies: 0,
  beginsMs: BEGINS_MS,
  endsMs: 10_000,
  control: 'Make n1 lose',
  options: [
    {
      text: 'its network',
      act: () => [{ atMs: BEGINS_MS, kind: 'cut', node: 'n1' }, ...MISSED, { atMs: BACK_MS, kind: 'mend', node: 'n1' }],
    },
    {
      text: 'its memory',
      act: () => [
        { atMs: BEGINS_MS, kind: 'kill', node: 'n1' },
        ...MISSED,
        { atMs: BACK_MS, kind: 'start', node: 'n1' },
      ],
    },
  ],
  asked: 0,
  hint: 'Make it lose its memory instead: it is killed and restarts empty. Does that take longer?',
  read(frames) {
    const lacked = Math.max(...frames.map(lackedBy));
    const whole = frames.find((frame) => frame.atMs > BACK_MS && lackedBy(frame) === 0);
    const took = whole === undefined ? 'not yet' : seconds(whole.atMs - BACK_MS);
    return {
      summary:
        whole === undefined
          ? `n1 still lacks ${lackedBy(frames.at(-1)!)} of ${lacked} items.`
          : `n1 missed ${lacked} items, and had all of them ${took} after it returned, without any client request.`,
      figures: [
        [`${lacked}`, 'items were missed'],
        [took, 'until n1 had them'],
      ],
      answer: whole === undefined ? 0 : 1,
    };
  },
  why: 'This is anti-entropy. Two processes that connect compare one hash of all their data, the root of a Merkle tree. If it differs, they compare the hashes of its parts, down to the keys that differ, and send only those. They repeat this every few seconds, to repair any other loss.',
  sources: [
    { name: 'MerkleTree', path: 'packages/patterns/src/integrity/merkle-tree.ts' },
    { name: 'Replicator', path: 'packages/cluster/src/leaderless/replication/replicator.ts' },
  ],
};
