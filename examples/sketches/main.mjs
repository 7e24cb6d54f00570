// Probabilistic data structures: compact membership filters and top-k counting.
// `node main.mjs` prints:
//
//   Bloom: 9.6 bits per key, 1.01 % false positives
//   split-block Bloom: 10.5 bits per key, 1.08 % false positives
//   quotient: 21.0 bits per key, 0.01 % false positives
//   user-7 is definitely absent
//   checkout: 10000 to 10000 of 50000
//   home: 5714 to 5714 of 50000

import {
  BloomFilter,
  bloomSize,
  QuotientFilter,
  quotientSize,
  SpaceSaving,
  SplitBlockBloomFilter,
  spaceSavingCounters,
  splitBlockBlocksMin,
} from 'quorate/patterns/sketches';

const ITEMS = 50_000;
const filters = {
  Bloom: new BloomFilter(bloomSize(ITEMS, 0.01)),
  'split-block Bloom': new SplitBlockBloomFilter(splitBlockBlocksMin(ITEMS, 0.01)),
  quotient: new QuotientFilter(quotientSize(ITEMS, 0.01)),
};

for (const [name, filter] of Object.entries(filters)) {
  for (let i = 0; i < ITEMS; i++) filter.add(`user-${i}`);
  let wrong = 0;
  for (let i = ITEMS; i < 3 * ITEMS; i++) if (filter.has(`user-${i}`)) wrong += 1;
  const percent = ((100 * wrong) / (2 * ITEMS)).toFixed(2);
  console.log(`${name}: ${((8 * filter.sizeBytes) / ITEMS).toFixed(1)} bits per key, ${percent} % false positives`);
}

// Of these three, only the quotient filter supports removal.
filters.quotient.remove('user-7');
console.log(`user-7 is ${filters.quotient.has('user-7') ? 'possibly present' : 'definitely absent'}`);

// Find the most frequent keys. Each count is reported as a lower and an upper bound.
const requests = new SpaceSaving(spaceSavingCounters(0.02));
for (let i = 1; i <= ITEMS; i++) requests.add(i % 5 === 0 ? 'checkout' : i % 7 === 0 ? 'home' : `page-${i % 997}`);
for (const { key, count, error } of requests.top(2))
  console.log(`${key}: ${count - error} to ${count} of ${requests.total}`);
