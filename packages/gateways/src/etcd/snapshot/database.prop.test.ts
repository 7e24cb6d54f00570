import type { KeyValue } from '@quorate/cluster/core';
import { CoreError, leaseIdOf } from '@quorate/cluster/core';
import { plainResponse } from '@quorate/cluster/core/machine';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { fileOf, MemorySource } from '../bolt/bolt.fixture.ts';
import { BoltError } from '../bolt/errors.ts';
import { bucketOf, type Entry } from './bucket-of.ts';
import { DatabaseReader } from './database-reader.ts';
import { writeRevision } from './revision-bytes.ts';
import { Machine } from './snapshot.fixture.ts';

const SEED = Number(process.env['SEED'] ?? 3_405_691);
const RUNS = Number(process.env['RUNS'] ?? 2000);

const keysAt = ({ machine }: Machine, revision: number): readonly KeyValue[] => {
  const all = new Uint8Array(1);
  const answer = plainResponse(machine.range({ kind: 'range', key: all, rangeEnd: all, revision }));
  if (answer instanceof CoreError) throw answer;
  return answer.kvs;
};

/** A 63-bit lease id, like those that etcd generates. */
const LONG = leaseIdOf(7_587_862_094_211_289_348n);

type Step = readonly [kind: 'put' | 'leased' | 'delete' | 'compact', key: string, value: string];
const step: fc.Arbitrary<Step> = fc.tuple(
  fc.constantFrom('put', 'put', 'put', 'leased', 'delete', 'compact'),
  fc.constantFrom('a', 'b', 'c', 'd'),
  fc.string({ maxLength: 8 }),
);

function run(steps: readonly Step[]): Machine {
  const state = new Machine();
  state.do({ kind: 'common-version', version: 5, members: [] });
  for (const id of [5, LONG]) state.do({ kind: 'lease-grant', id, ttlSeconds: 60 });
  state.addUser('ann', '$2a$10$hash', 'some');
  for (const [kind, key, value] of steps) {
    if (kind === 'delete') state.delete(key, `${key}~`);
    else if (kind === 'compact') state.compact(Math.max(1, state.machine.revision - value.length));
    else state.put(key, value, kind === 'leased' ? (value.length % 2 === 0 ? 5 : LONG) : 0);
  }
  return state;
}

describe('a round trip through etcd’s database file', () => {
  test('preserves the keys at every revision, the leases and the hash, and reproduces the same file', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), async (steps) => {
        const before = run(steps);
        const file = before.file();
        const after = await Machine.from(file);
        const { revision, compactRevision } = before.machine;
        expect([after.machine.revision, after.machine.compactRevision]).toEqual([revision, compactRevision]);
        for (let at = Math.max(1, compactRevision); at <= revision; at++) {
          expect(keysAt(after, at)).toEqual(keysAt(before, at));
        }
        for (const id of [5, LONG])
          expect(after.machine.lease(id)!.keys.size).toBe(before.machine.lease(id)!.keys.size);
        expect(after.hash()).toBe(before.hash());
        expect(after.machine.users.users).toMatchObject([{ name: 'ann', hash: '$2a$10$hash', roles: ['some'] }]);
        expect(after.machine.sizeBytes).toBe(before.machine.sizeBytes);
      }),
      { numRuns: 100 },
    );
  });
});

test('values of every size survive a round trip through etcd’s file', async () => {
  const before = new Machine();
  const sizes = Array.from({ length: 400 }, (_, i) => (i * i) % 40_000);
  for (const [i, size] of sizes.entries()) before.put(`k${i}`, `${i}.`.repeat(size).slice(0, size));
  const after = await Machine.from(before.file());
  expect(after.hash()).toBe(before.hash());
});

/** Encodes a version as etcd 3.x does, for cases that our own writer never produces. */
function stored(revision: number, place: number, key: string, more: readonly number[] = []): Entry {
  const name = Buffer.alloc(17);
  writeRevision(name, 0, revision, place);
  const fields = [0x10, revision, 0x18, revision, 0x20, 1];
  return [name, Buffer.concat([Buffer.from([0x0a, key.length]), Buffer.from(key), Buffer.from([...fields, ...more])])];
}

function revisionEntry(name: string, revision: number): Entry {
  const value = Buffer.alloc(17);
  writeRevision(value, 0, revision, 0);
  return [Buffer.from(name), value];
}

describe('an etcd database', () => {
  test('saved during a compaction is read as if the compaction had finished', async () => {
    const keys = [stored(2, 0, 'a'), stored(3, 0, 'b'), stored(4, 0, 'a'), stored(5, 0, 'c'), stored(6, 0, 'b')];
    const meta = [revisionEntry('finishedCompactRev', 2), revisionEntry('scheduledCompactRev', 5)];
    const state = await Machine.from(fileOf([bucketOf('key', keys), bucketOf('meta', meta)]));
    expect(state.machine.compactRevision).toBe(5);
    const shown = keysAt(state, 5).map(({ key, modRevision }) => `${Buffer.from(key)}@${modRevision}`);
    expect(shown).toEqual(['a@4', 'b@3', 'c@5']);
    const clean = await Machine.from(fileOf([bucketOf('key', keys.slice(1)), bucketOf('meta', meta)]));
    expect(state.machine.sizeBytes).toBe(clean.machine.sizeBytes);
  });

  test('with long lease ids keeps the ids and each key’s lease', async () => {
    const id = 0x6949d7a1b2c3d405n;
    const lease = (value: bigint): Entry => {
      const key = Buffer.alloc(8);
      key.writeBigUInt64BE(value);
      return [key, Buffer.from([0x08, 1, 0x10, 60])];
    };
    const named = (value: bigint): number[] => {
      const bytes = [0x30];
      for (let rest = value; ; rest >>= 7n) {
        bytes.push(Number(rest & 0x7fn) | (rest > 0x7fn ? 0x80 : 0));
        if (rest <= 0x7fn) return bytes;
      }
    };
    const keys = [stored(2, 0, 'a', named(id)), stored(3, 0, 'b', named(id + 1n)), stored(4, 0, 'c', named(7n))];
    const twin = id + 2n ** 60n;
    const leases = [lease(7n), lease(id), lease(id + 1n), lease(twin)];
    const { machine } = await Machine.from(fileOf([bucketOf('key', keys), bucketOf('lease', leases)]));
    const found = Array.from(machine.leases, ({ id: own, keys: cells }) => [
      own,
      [...cells].map(({ key }) => key).join(),
    ]);
    expect(found).toEqual([
      [7, 'c'],
      [leaseIdOf(id), 'a'],
      [leaseIdOf(id + 1n), 'b'],
      [leaseIdOf(twin), ''],
    ]);
  });

  test(`with arbitrary corruption yields a state or a corruption error, in bounded time (SEED=${SEED})`, async () => {
    const steps = await fc.sample(step, { seed: SEED, numRuns: 400 });
    const whole = run(steps).file();
    const damage = fc.record({
      places: fc.array(fc.tuple(fc.nat(whole.length - 1), fc.nat(255)), { minLength: 1, maxLength: 6 }),
      // Most bytes are padding, so also corrupt the beginnings of pages.
      heads: fc.array(fc.tuple(fc.nat(whole.length / 4096 - 1), fc.nat(80), fc.nat(255)), { maxLength: 4 }),
      length: fc.oneof(
        { weight: 4, arbitrary: fc.constant(whole.length) },
        { weight: 1, arbitrary: fc.nat(whole.length) },
      ),
    });
    const refused = new Set<string>();
    for (const { places, heads, length } of await fc.sample(damage, { seed: SEED, numRuns: RUNS })) {
      const bytes = Buffer.from(whole);
      for (const [at, value] of places) bytes[at] = value;
      for (const [page, at, value] of heads) bytes[page * 4096 + at] = value;
      const source = new MemorySource(bytes.subarray(0, length));
      try {
        for await (const _ of new DatabaseReader(source).snapshot()) {
          // Consume the output; only errors matter here.
        }
      } catch (error) {
        expect(error).toBeInstanceOf(BoltError);
        refused.add((error as Error).message.replace(/\d+/g, 'N'));
      }
      expect(source.readBytes).toBeLessThan(40 * whole.length);
    }
    expect(refused.size).toBeGreaterThan(10);
  });
});
