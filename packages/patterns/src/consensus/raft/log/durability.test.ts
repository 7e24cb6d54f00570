import { expect, test } from 'vitest';
import { entriesOf } from '../solo.fixture.ts';
import type { RaftEffect } from '../types.ts';
import { Durability } from './durability.ts';

const out: RaftEffect[] = [];
const write = (disk: Durability, index: number, term: number, count = 1): void => {
  disk.appended(entriesOf(Array(count).fill(term), index), out);
  disk.close();
};

test('all writes of a step share one ticket', () => {
  const effects: RaftEffect[] = [];
  const disk = new Durability(0);
  disk.state({ term: 1, vote: undefined }, effects);
  disk.appended(entriesOf([1]), effects);
  disk.appended(entriesOf([1], 2), effects);
  expect(effects).toMatchObject([
    { kind: 'persist', ticket: 1, state: { term: 1 }, entries: [{ index: 1 }, { index: 2 }] },
  ]);
});

test('a persisted ticket covers all earlier ones', () => {
  const disk = new Durability(0);
  write(disk, 1, 1);
  write(disk, 2, 1);
  write(disk, 3, 1);
  disk.persisted(2);
  expect([disk.durableIndex, disk.barrier]).toEqual([2, 3]);
  disk.persisted(3);
  expect([disk.durableIndex, disk.barrier]).toEqual([3, 0]);
});

test('the ticket of a truncated entry does not make its replacement durable', () => {
  const disk = new Durability(0);
  write(disk, 1, 1);
  write(disk, 2, 1, 2);
  disk.truncatedFrom(2);
  write(disk, 2, 2, 2);
  disk.persisted(2);
  expect(disk.durableIndex).toBe(1);
  disk.persisted(3);
  expect(disk.durableIndex).toBe(3);
});

test('truncation lowers the durable index', () => {
  const disk = new Durability(5);
  disk.truncatedFrom(3);
  write(disk, 3, 2, 4);
  expect(disk.durableIndex).toBe(2);
});

test('a received snapshot counts once it is durable, regardless of outstanding writes', () => {
  const disk = new Durability(3);
  write(disk, 4, 1, 10);
  const mark = { index: 8, term: 2, configuration: { voters: [], outgoing: [], learners: [], learnersNext: [] } };
  const ticket = disk.restored(mark, out);
  disk.persisted(ticket - 1);
  expect(disk.durableIndex).toBe(0);
  disk.persisted(ticket);
  expect(disk.durableIndex).toBe(8);
});

test('writes after a snapshot in the same step get their own ticket', () => {
  const effects: RaftEffect[] = [];
  const disk = new Durability(0);
  const mark = { index: 8, term: 2, configuration: { voters: [], outgoing: [], learners: [], learnersNext: [] } };
  disk.state({ term: 2, vote: undefined }, effects);
  disk.restored(mark, effects);
  disk.appended(entriesOf([2], 9), effects);
  expect(effects.map(({ kind }) => kind)).toEqual(['persist', 'restore', 'persist']);
});

test('after a restart, the term and vote are durable regardless of other writes', () => {
  const disk = new Durability(0);
  write(disk, 1, 1);
  expect([disk.stateBarrier, disk.barrier]).toEqual([0, 1]);
});

test('the term and vote have their own barrier, so heartbeat responses need not wait for entries', () => {
  const disk = new Durability(0);
  disk.state({ term: 1, vote: undefined }, out);
  disk.close();
  write(disk, 1, 1);
  expect([disk.stateBarrier, disk.barrier]).toEqual([1, 2]);
  disk.persisted(1);
  expect([disk.stateBarrier, disk.barrier]).toEqual([0, 2]);
});

test('a ticket that was never issued is a driver bug', () => {
  expect(() => new Durability(0).persisted(1)).toThrow('never issued');
});
