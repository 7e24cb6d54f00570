import { HashRing, hashKey, jumpKey } from '@quorate/patterns/partitioning';
import type { Bar, InstantExperiment } from '../experiment.ts';

const PICTURES = Array.from({ length: 10_000 }, (_, i) => `picture-${i}`);

const ringOf = (count: number): HashRing =>
  HashRing.of(Array.from({ length: count }, (_, i) => ({ id: `cache-${i + 1}` })));

/** Counts the keys whose owner differs between two placements. */
function moved(before: (key: string) => unknown, after: (key: string) => unknown): number {
  return PICTURES.filter((key) => before(key) !== after(key)).length;
}

const percent = (count: number): string => `${Math.round((100 * count) / PICTURES.length)} %`;

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'Ten thousand pictures are stored in three caches. To find a picture, a client hashes its name and takes the result modulo three. That needs no lookup table, and spreads the load evenly. Now a fourth cache is added, and clients switch to modulo four.',
  question: {
    text: 'How many pictures now map to a different cache?',
    answers: ['None', 'A quarter: the share of the new cache', 'Three quarters'],
  },
  controls: [
    { kind: 'range', label: 'Caches before', min: 1, max: 30, step: 1, start: 3, text: (value) => `${value}` },
  ],
  hint: 'Would it be better with more caches?',
  run(count) {
    const [few, more] = [ringOf(count!), ringOf(count! + 1)];
    const byRemainder = moved(
      (key) => hashKey(key) % count!,
      (key) => hashKey(key) % (count! + 1),
    );
    const onRing = moved(
      (key) => few.ownerOf(key),
      (key) => more.ownerOf(key),
    );
    const byJump = moved(
      (key) => jumpKey(key, count!),
      (key) => jumpKey(key, count! + 1),
    );
    const bar = (name: string, amount: number, look: Bar['look']): Bar => ({
      name,
      amount,
      look,
      text: percent(amount),
    });
    const share = byRemainder / PICTURES.length;
    return {
      summary: `With modulo hashing ${percent(byRemainder)} of the pictures move, and with a hash ring ${percent(onRing)}.`,
      figures: [
        [percent(byRemainder), 'move with modulo hashing'],
        [percent(onRing), 'move with a hash ring'],
      ],
      answer: share < 0.05 ? 0 : share < 0.5 ? 1 : 2,
      picture: {
        kind: 'bars',
        bars: [
          bar('modulo hashing', byRemainder, 'bad'),
          bar('hash ring', onRing, 'good'),
          bar('jump hash', byJump, 'good'),
          bar('the share of the new cache', PICTURES.length / (count! + 1), 'soft'),
        ],
      },
    };
  },
  why: 'A different modulus changes almost every remainder. Consistent hashing places both caches and pictures on a ring, and assigns each picture to the next cache. A new cache takes its share from the others, and everything else stays where it is.',
  sources: [
    { name: 'HashRing', path: 'packages/patterns/src/partitioning/hash-ring.ts' },
    { name: 'Jump hash', path: 'packages/patterns/src/partitioning/jump.ts' },
  ],
};
