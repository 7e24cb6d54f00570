import { expect, test } from 'vitest';
import type { Change } from '../records/records.ts';
import { Replica } from '../testing/replica.fixture.ts';

const keys = (count: number, name: string): string[] => Array.from({ length: count }, (_, i) => `${name} ${i}`);

test('one pass transfers everything that the peer had, even while many keys keep changing', async () => {
  const [here, there] = [new Replica('a', { levels: 2 }), new Replica('b', { levels: 2 })];
  for (const key of keys(500, 'old')) there.edit('register', key, 'set', 1);
  await here.compareWith(there, () => {
    for (const key of keys(100, 'busy')) there.edit('counter', key, 'add', 1);
  });
  expect(here.records.namespace('register', 'register').held).toBe(500);
});

test('a pass completes even if more data than fits into a message keeps changing', async () => {
  const [here, there] = [new Replica('a', { levels: 1 }), new Replica('b', { levels: 1 })];
  for (const key of keys(50, 'old')) there.edit('set', key, 'add', 'tea');
  await here.compareWith(there, () => {
    for (const key of keys(2, 'large')) there.edit('register', key, 'set', 'x'.repeat(1_100_000));
  });
  expect(here.records.namespace('set', 'set').held).toBe(50);
});

test('an empty replica that syncs with three peers concurrently receives each key about once', async () => {
  const [fresh, ...others] = ['a', 'b', 'c', 'd'].map((run) => new Replica(run, { levels: 2 }));
  const changes = keys(1000, 'old').map((key) => others[0]!.edit('register', key, 'set', 1));
  for (const other of others) other.take(changes);
  await Promise.all(others.map((other) => fresh!.compareWith(other)));
  expect(fresh!.digest).toBe(others[0]!.digest);
  expect(fresh!.received).toBeLessThan(1500);
});

test('in a large store, keys whose changes are in flight are rarely fetched, and a lost change is', async () => {
  const [here, there] = [new Replica('a', { levels: 2 }), new Replica('b', { levels: 2 })];
  const all = keys(1000, 'key');
  here.take(all.map((key) => there.edit('register', key, 'set', 'x'.repeat(600))));
  there.edit('set', 'lost', 'add', 'tea');
  let onItsWay: Change[] = [];
  let turn = 0;
  here.received = 0;
  await here.compareWith(there, () => {
    for (const change of onItsWay) here.records.receive(change);
    const written = Array.from({ length: 60 }, () => all[turn++ % all.length]!);
    onItsWay = written.map((key) => there.edit('register', key, 'set', 'y'.repeat(600)));
  });
  expect(here.records.namespace('set', 'set').held).toBe(1);
  expect(here.received).toBeLessThan(25);
});
