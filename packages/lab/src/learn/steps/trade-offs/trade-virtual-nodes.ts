import { HashRing } from '@quorate/patterns/partitioning';
import type { InstantExperiment } from '../../experiment.ts';

const CACHES = 10;
const KEYS = 100_000;
/** Memory per virtual node: its position on the ring and its owner. */
const POINT_BYTES = 6;

const pointsOf = (power: number): number => 2 ** power;

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'Ten caches are placed on a hash ring, and each owns the segment before it. By chance, some segments are long and others short. So each cache is placed on the ring many times. These positions are called virtual nodes.',
  controls: [
    {
      kind: 'range',
      label: 'Virtual nodes per cache',
      min: 0,
      max: 12,
      step: 1,
      start: 0,
      text: (value) => pointsOf(value).toLocaleString('en'),
    },
  ],
  hint: 'How many virtual nodes are enough?',
  run(power) {
    const nodes = Array.from({ length: CACHES }, (_, i) => ({ id: `cache ${i + 1}` }));
    const ring = HashRing.of(nodes, { pointsPerWeight: pointsOf(power!) });
    const counts = new Map(nodes.map(({ id }) => [id, 0]));
    for (let i = 0; i < KEYS; i++) {
      const owner = ring.ownerOf(`picture-${i}`);
      counts.set(owner, counts.get(owner)! + 1);
    }
    const most = Math.max(...counts.values()) / (KEYS / CACHES);
    const bytes = ring.pointCount * POINT_BYTES;
    const size = bytes < 1000 ? `${bytes} B` : `${Math.round(bytes / 1000)} kB`;
    const places = power === 0 ? 'one virtual node' : `${pointsOf(power!)} virtual nodes`;
    return {
      summary: `With ${places} each, the fullest cache has ${most.toFixed(2)} times its fair share. The ring takes ${size} of memory.`,
      figures: [
        [`${most.toFixed(2)} ×`, 'its fair share is in the fullest cache'],
        [size, 'of memory for the ring'],
      ],
      answer: 0,
      picture: {
        kind: 'bars',
        bars: [...counts].map(([name, amount]) => ({
          name,
          amount,
          text: amount.toLocaleString('en'),
          look: amount > (1.25 * KEYS) / CACHES ? 'bad' : 'good',
        })),
      },
    };
  },
  why: 'Many short segments average out: four times as many virtual nodes halve the imbalance. Beyond a few hundred, more virtual nodes cost memory and hardly help.',
  sources: [{ name: 'HashRing', path: 'packages/patterns/src/partitioning/hash-ring.ts' }],
};
