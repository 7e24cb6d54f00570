import { expect, test } from 'vitest';
import { Bench, bytes, text } from '../core/machine/machine.fixture.ts';
import { ADVANCE_SINCE, type AdvanceCommand, type AdvanceResponse, EPOCH_RECORD_BYTES_MAX } from './advance.ts';

type Said = readonly [name: string, epoch: number, value: string];

const advance = (...records: Said[]): AdvanceCommand => ({
  kind: 'advance',
  records: records.map(([name, epoch, value]) => ({ name, epoch, value: bytes(value) })),
});

function bench(): Bench {
  const bench = new Bench();
  bench.do({ kind: 'common-version', version: ADVANCE_SINCE, members: [] });
  return bench;
}

function counting(bench: Bench, ...records: Said[]): Said[] {
  const answer = bench.try(advance(...records)) as AdvanceResponse;
  return answer.records.map(({ name, epoch, value }) => [name, epoch, text(value)]);
}

async function* copied(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) yield chunk.slice();
}

test('accepts the first of two advances from the same epoch and rejects the second', () => {
  const core = bench();
  expect(counting(core, ['p', 5, 'first'])).toEqual([['p', 5, 'first']]);
  expect(counting(core, ['p', 5, 'second'], ['q', 1, 'other'], ['p', 4, 'old'])).toEqual([
    ['p', 5, 'first'],
    ['q', 1, 'other'],
    ['p', 5, 'first'],
  ]);
  expect(counting(core, ['p', 6, 'next'])).toEqual([['p', 6, 'next']]);
});

test('records are invisible in the key space', () => {
  const core = bench();
  const seen = () => [core.machine.revision, core.machine.sizeBytes, core.hash()];
  const before = seen();
  counting(core, ['p', 1, 'owners']);
  expect(seen()).toEqual(before);
});

test('records are in snapshots, but not in a cluster restored from one', async () => {
  const [core, follower, founded] = [bench(), new Bench(), new Bench()];
  counting(core, ['p', 5, 'first']);
  await follower.machine.restore(copied(core.machine.snapshot()));
  expect(counting(follower, ['p', 1, 'anew'])).toEqual([['p', 5, 'first']]);
  await founded.machine.restore(copied(core.machine.foundingSnapshot(1)));
  expect(counting(founded, ['p', 1, 'anew'])).toEqual([['p', 1, 'anew']]);
});

test('is rejected until all members support it, and if the record is too large', () => {
  expect(new Bench().code(advance(['p', 1, '']))).toBe('invalid-request');
  expect(bench().code(advance(['p', 1, 'x'.repeat(EPOCH_RECORD_BYTES_MAX)]))).toBe('request-too-large');
});
