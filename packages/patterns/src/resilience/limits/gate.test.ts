import { expect, test } from 'vitest';
import { Gate, GateWaiter } from './gate.ts';

/** Queues waiters behind one holder, and returns the order in which they are admitted. */
function admitted(gate: Gate, waiters: readonly (readonly [name: string, lane: number])[]): string[] {
  const order: string[] = [];
  expect(gate.ask(new GateWaiter())).toBe('entered');
  for (const [name, lane] of waiters)
    gate.ask(Object.assign(new GateWaiter(), { name, lane, enter: () => void order.push(name) }));
  for (const _ of waiters) gate.leave();
  return order;
}

test('lanes are served round-robin, each in arrival order', () => {
  const waiters = [
    ['a1', 1],
    ['a2', 1],
    ['a3', 1],
    ['b1', 0],
    ['b2', 0],
  ] as const;
  expect(admitted(new Gate(1, 10, { lanes: 3 }), waiters)).toEqual(['a1', 'b1', 'a2', 'b2', 'a3']);
});

test('the newest waiter is admitted while the oldest one is judged too old', () => {
  const prefersNewest = (oldest: GateWaiter) => Object(oldest).name === 'stale';
  const waiters = ['first', 'stale', 'third', 'fourth'].map((name) => [name, 0] as const);
  expect(admitted(new Gate(1, 10, { prefersNewest }), waiters)).toEqual(['first', 'fourth', 'third', 'stale']);
});
