/** Compares the synchronous functions of `@quorate/in-process` with their npm peers. */
import { deepStrictEqual, ok } from 'node:assert';
import { bloomFilter, hashRing, ulid, uuidv7 } from '@quorate/in-process';
import BloomFilters from 'bloom-filters';
import HashRing from 'hashring';
import { ulid as theirUlid } from 'ulid';
import { v7 } from 'uuid';
import type { Row, Rows } from '../patterns/row.ts';

const OPS = 5_000;
const keys: readonly string[] = Array.from({ length: OPS }, (_, i) => `user:${(i * 7919) % 1_000_003}`);

const idsOf = (label: string, ours: () => string, peer: string, theirs: () => string): Row => {
  const sides = [
    { name: 'ready', make: ours },
    { name: peer, make: theirs },
  ];
  return {
    measures: 'time',
    label,
    ops: OPS,
    sides: sides.map(({ name, make }) => ({
      name,
      run: () => {
        let sum = 0;
        for (let i = 0; i < OPS; i++) sum += make().charCodeAt(20);
        return sum;
      },
    })),
    verify: () => {
      for (const { make } of sides) deepStrictEqual(new Set(Array.from({ length: OPS }, make)).size, OPS);
    },
  };
};

const rings = (): Row => {
  const nodes = Array.from({ length: 10 }, (_, i) => `10.0.0.${i}`);
  const own = hashRing(nodes);
  const theirs = new HashRing(nodes, 'md5', { 'max cache size': 1 });
  const run = (ownerOf: (key: string) => string) => () => {
    let length = 0;
    for (const key of keys) length += ownerOf(key).length;
    return length;
  };
  return {
    measures: 'time',
    label: 'owner of a key, ten nodes',
    ops: OPS,
    sides: [
      { name: 'ready', run: run((key) => own.owner(key)) },
      { name: 'hashring', run: run((key) => theirs.get(key)) },
    ],
  };
};

const filters = (): Row => {
  const own = bloomFilter({ items: OPS, falsePositives: 0.01 });
  const theirs = BloomFilters.BloomFilter.create(OPS, 0.01);
  for (const key of keys) {
    own.add(key);
    theirs.add(key);
  }
  const run = (has: (key: string) => boolean) => () => keys.reduce((found, key) => found + (has(key) ? 1 : 0), 0);
  return {
    measures: 'time',
    label: 'Bloom filter: has, key present',
    ops: OPS,
    sides: [
      { name: 'ready', run: run((key) => own.has(key)) },
      { name: 'bloom-filters', run: run((key) => theirs.has(key)) },
    ],
    verify: () => ok(own.has(keys[0]!)),
  };
};

export const rows: Rows = [
  () =>
    idsOf(
      'ULID',
      () => ulid(),
      'ulid',
      () => theirUlid(),
    ),
  () =>
    idsOf(
      'UUID version 7',
      () => uuidv7(),
      'uuid',
      () => v7(),
    ),
  rings,
  filters,
];
