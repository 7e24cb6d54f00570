import { RatelessDecoder, RatelessEncoder, sipKey } from '@quorate/patterns/integrity';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import type { InstantExperiment } from '../../experiment.ts';

const ENTRIES = 5000;
/** The size of the hash that represents each entry. */
const ITEM_BYTES = 16;
const KEY = sipKey(Uint8Array.from({ length: 16 }, (_, i) => i));
const SYMBOLS = 8;

/** Reconciles two sets that differ in `differ` entries. Returns the bytes sent and the differences found. */
function compare(differ: number): { readonly bytes: number; readonly found: number } {
  const random = new SeededStream(parseSeed('15'), 'entries');
  const options = { itemBytes: ITEM_BYTES, key: KEY };
  const [here, there] = [new RatelessEncoder(options), new RatelessDecoder(options)];
  for (let i = 0; i < ENTRIES; i++) {
    const entry = random.fill(new Uint8Array(ITEM_BYTES));
    here.add(entry);
    if (i >= differ) there.add(entry);
  }
  let bytes = 0;
  for (let state = 'more'; state === 'more';) {
    const sent = here.produce(SYMBOLS);
    bytes += sent.length;
    state = there.receive(sent);
  }
  return { bytes, found: there.missing.length };
}

const size = (bytes: number): string =>
  bytes < 1000 ? `${bytes} bytes` : `${(bytes / 1000).toFixed(bytes < 10_000 ? 1 : 0)} kB`;

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'Two offices keep the same list of 5,000 customers. Every night one sends the whole list to the other, just to be sure. Tonight the other office lacks ten customers, and nobody knows which. The hashes of all customers add up to 80 kilobytes.',
  question: {
    text: 'How much must be sent to find the ten?',
    answers: ['All hashes: 80 kB', 'Half of the hashes: 40 kB', 'Less than 1 kB'],
  },
  controls: [
    { kind: 'range', label: 'Missing customers', min: 0, max: 500, step: 10, start: 10, text: (value) => `${value}` },
  ],
  hint: 'How does the cost grow with the number of differences?',
  run(differ) {
    const all = ENTRIES * ITEM_BYTES;
    const { bytes, found } = compare(differ!);
    return {
      summary: `${size(bytes)} were enough to find all ${found} missing customers. Sending every hash takes ${size(all)}.`,
      figures: [
        [size(bytes), 'sent'],
        [`${found}`, 'missing customers found'],
      ],
      answer: bytes > 0.75 * all ? 0 : bytes > 1000 ? 1 : 2,
      picture: {
        kind: 'bars',
        bars: [
          { name: 'all hashes', amount: all, text: size(all), look: 'plain' },
          { name: 'set reconciliation', amount: bytes, text: size(bytes), look: 'good' },
        ],
      },
    };
  },
  why: 'Set reconciliation combines the hashes into many small sums. When the two sides subtract their sums, the entries that they share cancel out, and only the differences remain. The cost depends on the number of differences, not on the size of the list.',
  sources: [{ name: 'Rateless reconciliation', path: 'packages/patterns/src/integrity/rateless-reconciliation.ts' }],
};
