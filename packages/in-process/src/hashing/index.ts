export { type Balance, type BalanceEvent, type BalanceOptions, balance } from './balance.ts';
export { type BloomFilter, type BloomFilterOptions, bloomFilter } from './bloom-filter.ts';
export { type HashRing, type HashRingOptions, hashRing, type RingNode } from './hash-ring.ts';
