import { expect, test } from 'vitest';
import { Instant } from '../base/index.ts';
import {
  ActorDirectory,
  type DirectoryEffect,
  FenceTable,
  LocalActors,
  Mailbox,
  Passivation,
  RestartIntensity,
} from './index.ts';

const at = Instant.of;

test('an invalid fencing token is rejected and does not admit stale tokens', () => {
  const fences = new FenceTable<string>({ keysMax: 2 });
  fences.admit('a', { generation: 2 });
  for (const generation of [Number.NaN, Number.POSITIVE_INFINITY, undefined as unknown as number])
    expect(() => fences.admit('a', { generation })).toThrow(
      'a fencing token must consist of finite, non-negative numbers',
    );
  expect(fences.admit('a', { generation: 1 })).toBe(false);
});

test('fencing tokens given as strings are compared numerically', () => {
  const fences = new FenceTable<string>({ keysMax: 1 });
  const admitted = ['9', '10', '9', 11].map((text) => fences.admit('a', { generation: text as number }));
  expect([admitted, fences.highest('a')]).toEqual([[true, true, false, true], { generation: 11, activation: 0 }]);
});

test('passivation and restart intensity reject a NaN time', () => {
  const passivation = new Passivation({ idleMs: 100 });
  passivation.idle('a', at(0));
  expect(() => passivation.takeDue(at(Number.NaN))).toThrow('now must be a finite number');
  expect(() => passivation.idle('b', at(Number.NaN))).toThrow('now must be a finite number');
  expect([passivation.size, passivation.deadline]).toEqual([1, 100]);

  const intensity = new RestartIntensity({ restartsMax: 1, withinMs: 100 });
  expect(() => intensity.add(at(Number.NaN))).toThrow('now must be a finite number');
  expect([intensity.add(at(0)), intensity.add(at(1_000))]).toEqual([true, true]);
});

test('a directory rejects a NaN time without expiring hosts', () => {
  const directory = new ActorDirectory({ partitions: 2, leaseMs: 100 }, at(0));
  const out: DirectoryEffect[] = [];
  directory.step({ kind: 'join', host: { id: 'a' } }, at(0), out);
  expect(() => directory.step({ kind: 'tick' }, at(Number.NaN), out)).toThrow(
    'now must be a finite number of milliseconds',
  );
  expect([out.some(({ kind }) => kind === 'expired'), directory.ownerOf(0)?.host]).toEqual([false, 'a']);
  const again = (): unknown => new ActorDirectory({ partitions: 2, leaseMs: 100 }, at(Number.NaN), directory.snapshot);
  expect(again).toThrow('now must be a finite number of milliseconds');
});

test('clear returns all messages, including those after an undefined one', () => {
  const mailbox = new Mailbox<number | undefined>();
  for (const message of [1, undefined, 2]) mailbox.offer(message);
  expect(mailbox.clear()).toEqual([1, undefined, 2]);
});

test('a thenable that calls back twice completes only one turn', async () => {
  const time = {
    clock: { monotonic: () => at(0) },
    timers: { at: () => ({ [Symbol.dispose]: () => {} }) },
  };
  const actors = new LocalActors<number, number>(time, { name: 'node' });
  const twice = (value: number) => ({
    then: (resolve: (value: number) => void) => {
      resolve(value);
      resolve(value + 1);
    },
  });
  actors.spawn('a', () => (message) => twice(message) as PromiseLike<number>);
  expect([await actors.ask('a', 1), await actors.ask('a', 5)]).toEqual([1, 5]);
  actors[Symbol.dispose]();
});
