import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { WaitingList } from '../../protocol/waiting-list.ts';
import { Call } from './call.ts';
import { CallQueue } from './call-queue.ts';

const stillTime = {
  clock: { monotonic: () => Instant.of(0), wall: () => 0 as never },
  timers: { at: () => ({ [Symbol.dispose]: () => {} }) },
};

test('dequeues calls in order and skips settled ones', () => {
  const list = new WaitingList(stillTime, 10_000);
  const held = new CallQueue();
  const calls: Call<unknown>[] = [];
  const out: Call<unknown>[] = [];
  for (let i = 0; i < 9000; i++) {
    const call = new Call<unknown>(`call ${i}`, 1, 'session', () => undefined);
    list.enter(call, undefined, 1000);
    calls.push(call);
    held.add(call);
    if (i % 7 === 3) call.resolve(undefined);
    // Keep a thousand calls queued, so that the queue is never empty.
    if (i >= 1000 && held.first !== undefined) out.push(held.take());
  }
  const left = held.takeAll().filter(({ settled }) => !settled);
  expect(held.first).toBeUndefined();
  expect([...out, ...left]).toEqual(calls.filter((_, i) => i % 7 !== 3));
  expect(left.length).toBeLessThan(1000);
});
