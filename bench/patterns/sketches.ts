/** Membership filters and top-k. Each filter is checked for false negatives and for its false positive rate. */
import { deepStrictEqual, ok } from 'node:assert';
import {
  BloomFilter,
  bloomSize,
  CountingBloomFilter,
  QuotientFilter,
  quotientSize,
  SpaceSaving,
  SplitBlockBloomFilter,
  spaceSavingCounters,
  splitBlockBlocksMin,
} from '@quorate/patterns/sketches';
import peers from 'bloom-filters';
import { BloomFilter as Mnemonist } from 'mnemonist';
import { type MemorySide, type PeerName, type Row, type Rows, TARGET } from './row.ts';

const RATE = 0.01;
const KEYS = 2_000;
/** The capacity of the filters whose memory is measured. */
const MANY = 100_000;
const COPIES = 10;
/** The highest accepted false positive rate. It allows for sampling noise but still catches a broken filter. */
const RATE_MAX = 2.5 * RATE;

interface Filter {
  add(key: string): unknown;
  has(key: string): boolean;
}

interface FilterKind extends PeerName {
  readonly create: (items: number) => Filter;
}

const keysOf = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}:${(i * 7919) % 1_000_003}:session`);
const PRESENT = keysOf('user', KEYS);
const ABSENT = keysOf('guest', KEYS);

const bloom: FilterKind = {
  name: 'BloomFilter',
  create: (items) => new BloomFilter(bloomSize(items, RATE)),
};
const splitBlock: FilterKind = {
  name: 'SplitBlockBloomFilter',
  create: (items) => new SplitBlockBloomFilter(splitBlockBlocksMin(items, RATE)),
};
const theirBloom: FilterKind = {
  name: 'bloom-filters',
  create: (items) => peers.BloomFilter.create(items, RATE),
};
const mnemonist: FilterKind = {
  name: 'mnemonist',
  create: (items) => {
    const filter = new Mnemonist({ capacity: items, errorRate: RATE });
    return { add: (key) => filter.add(key), has: (key) => filter.test(key) };
  },
};
const counting: FilterKind = {
  name: 'CountingBloomFilter',
  create: (items) => new CountingBloomFilter(bloomSize(items, RATE)),
};
/** The peer's cuckoo filter would be a closer match for the quotient filter, but it loses keys in small tables. */
const theirCounting: FilterKind = {
  name: 'bloom-filters, counting',
  create: (items) => peers.CountingBloomFilter.create(items, RATE),
};
const quotient: FilterKind = {
  name: 'QuotientFilter',
  create: (items) => new QuotientFilter(quotientSize(items, RATE)),
};
function expectGood(filter: Filter, name: string): void {
  for (const key of PRESENT) ok(filter.has(key), `${name} has a false negative for ${key}`);
  const wrong = ABSENT.filter((key) => filter.has(key)).length / ABSENT.length;
  ok(wrong <= RATE_MAX, `${name} has a false positive rate of ${wrong}`);
}

const filled = (kind: FilterKind): Filter => {
  const filter = kind.create(KEYS);
  for (const key of PRESENT) filter.add(key);
  return filter;
};

const verified = (kinds: readonly FilterKind[]) => (): void => {
  for (const kind of kinds) expectGood(filled(kind), kind.name);
};

const fills = (label: string, kinds: readonly FilterKind[]): Row => ({
  measures: 'time',
  label: `${label}: add`,
  ops: KEYS,
  sides: kinds.map((kind) => ({ ...kind, run: () => filled(kind) })),
  verify: verified(kinds),
});

/** Builds a lookup row in which half of the keys are present. */
const lookups = (label: string, kinds: readonly FilterKind[]): Row => ({
  measures: 'time',
  label: `${label}: has`,
  ops: 2 * KEYS,
  sides: kinds.map((kind) => {
    const filter = filled(kind);
    return {
      ...kind,
      run: () => {
        let found = 0;
        for (const key of PRESENT) if (filter.has(key)) found += 1;
        for (const key of ABSENT) if (filter.has(key)) found += 1;
        return found;
      },
    };
  }),
  verify: verified(kinds),
});

/** Builds a memory row. `target` is about 1 where both sides size their bit arrays by the same formula. */
const memory = (label: string, kinds: readonly FilterKind[], target: number): Row => ({
  measures: 'memory',
  target,
  label: `${label}: memory for ${MANY} keys at ${RATE * 100} %`,
  sides: kinds.map(
    (kind): MemorySide => ({
      ...kind,
      copies: COPIES,
      // All these filters allocate their memory on construction, so no keys need to be added.
      hold: () => Array.from({ length: COPIES }, () => kind.create(MANY)),
    }),
  ),
});

const encoded = (): Row => {
  const own = filled(bloom) as BloomFilter;
  const theirs = filled(theirBloom) as peers.BloomFilter;
  return {
    measures: 'bytes',
    target: 1,
    label: `Bloom filter: ${KEYS} keys, serialized`,
    sides: [
      { name: 'encode', bytes: () => own.encode().length },
      { name: 'bloom-filters, JSON', bytes: () => JSON.stringify(theirs.saveAsJSON()).length },
    ],
  };
};

/** Generates a Zipf-like stream: the i-th key occurs about 1/i as often as the first. */
function skewed(length: number, distinct: number): string[] {
  let state = 1;
  return Array.from({ length }, () => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fff_ffff;
    return `item:${Math.floor(distinct ** (state / 0x7fff_ffff))}`;
  });
}

const hitters = (): Row => {
  const stream = skewed(KEYS, 10_000);
  const own = (): string[] => {
    const summary = new SpaceSaving<string>(spaceSavingCounters(0.005));
    for (const key of stream) summary.add(key);
    return summary.top(3).map(({ key }) => key);
  };
  const theirs = (): string[] => {
    const summary = new peers.TopK(10, 0.005, 0.99);
    for (const key of stream) summary.add(key);
    return summary.values().map(({ value }) => value);
  };
  return {
    measures: 'time',
    label: 'top-k: add, error 0.5 %',
    ops: stream.length,
    sides: [
      { name: 'SpaceSaving', run: own },
      { name: 'bloom-filters, TopK', run: theirs },
    ],
    // The peer may also report rare keys, but it must include the three most frequent.
    verify: () => {
      deepStrictEqual(own(), ['item:1', 'item:2', 'item:3']);
      const found = new Set(theirs());
      ok(own().every((key) => found.has(key)));
    },
  };
};

export const rows: Rows = [
  () => fills('Bloom filter', [bloom, theirBloom, mnemonist]),
  () => lookups('Bloom filter', [bloom, theirBloom, mnemonist]),
  () => memory('Bloom filter', [bloom, theirBloom, mnemonist], 0.95),
  encoded,
  () => fills('split-block Bloom filter', [splitBlock, theirBloom, mnemonist]),
  () => lookups('split-block Bloom filter', [splitBlock, theirBloom, mnemonist]),
  () => fills('counting Bloom filter', [counting, theirCounting]),
  () => lookups('counting Bloom filter', [counting, theirCounting]),
  () => memory('counting Bloom filter', [counting, theirCounting], TARGET),
  () => fills('quotient filter', [quotient, theirCounting]),
  () => lookups('quotient filter', [quotient, theirCounting]),
  () => memory('quotient filter', [quotient, theirCounting], TARGET),
  hitters,
];
