import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { coreError } from '../../../protocol/messages.ts';
import { FreshnessTracker } from './freshness.ts';
import type { ReadJob } from './read-queue.ts';

function node() {
  const open: ReadJob[] = [];
  const listeners: (() => void)[] = [];
  const world = { now: 0, leader: undefined as number | undefined };
  const view = {
    get leader() {
      return world.leader as never;
    },
    onChange: (listener: () => void) => {
      listeners.push(listener);
      return { [Symbol.dispose]: () => {} };
    },
  };
  const clock = { monotonic: () => Instant.of(world.now) } as never;
  const reads = { add: (job: ReadJob) => void open.push(job) };
  const current = new FreshnessTracker({ clock }, view, reads as never);
  const lead = (leader: number | undefined): void => {
    world.leader = leader;
    for (const listener of listeners) listener();
  };
  return { world, open, lead, current };
}

test('a node is fresh once it has applied everything acknowledged before it met a leader', () => {
  const { open, lead, current } = node();
  expect(current.value).toBe(false);
  lead(1);
  expect(current.value).toBe(false);
  expect(open).toHaveLength(1);
  open.shift()!.ready(undefined);
  expect(current.value).toBe(true);
});

test('a node without a leader is not fresh until it meets one again', () => {
  const { open, lead, current } = node();
  lead(1);
  open.shift()!.ready(undefined);
  lead(undefined);
  expect(current.value).toBe(false);
  lead(2);
  expect(current.value).toBe(false);
  open.shift()!.ready(undefined);
  expect(current.value).toBe(true);
});

test('a node that lags for long, or gets no confirmation, is not fresh', () => {
  const { world, open, lead, current } = node();
  lead(1);
  open.shift()!.ready(undefined);
  expect(current.value).toBe(true);
  world.now = 5000;
  expect(current.value).toBe(true);
  world.now = 5001;
  expect(current.value).toBe(false);
  open.shift()!.ready(undefined);
  expect(current.value).toBe(true);
  open.shift()!.ready(coreError('no-leader'));
  expect(current.value).toBe(false);
});
