import { HashRing } from '@quorate/patterns/partitioning';
import type { Trial } from '../experiment.ts';

const CACHES = 10;
const KEYS = 100_000;
/** In memory: where each point is, and whose. */
const POINT_BYTES = 6;

const pointsOf = (power: number): number => 2 ** power;

export const experiment: Trial = {
  kind: 'trial',
  situation:
    'Ten caches stand on a ring, and each is responsible for the stretch before it. By chance some stretches are long, and others short. So each cache is given many small places instead of one.',
  levers: [
    {
      kind: 'range',
      label: 'Places for each cache',
      min: 0,
      max: 12,
      step: 1,
      start: 0,
      text: (value) => pointsOf(value).toLocaleString('en'),
    },
  ],
  hint: 'How many places are enough for you?',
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
    const places = power === 0 ? 'one place' : `${pointsOf(power!)} places`;
    return {
      said: `With ${places} each, the fullest cache has ${most.toFixed(2)} times its fair share. The ring takes ${size} of memory.`,
      figures: [
        [`${most.toFixed(2)} ×`, 'its fair share has the fullest cache'],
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
  why: 'Many short stretches even out what one long one does not: four times as many places halve the difference. Beyond some hundreds it costs memory, and hardly helps any more.',
  sources: [{ name: 'HashRing', path: 'packages/patterns/src/partitioning/hash-ring.ts' }],
};
