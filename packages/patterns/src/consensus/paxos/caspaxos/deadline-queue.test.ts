import { expect, test } from 'vitest';
import { Instant } from '../../../base/index.ts';
import { DeadlineQueue } from './deadline-queue.ts';

const at = Instant.of;

test('a deadline queue returns each due key once, earliest first', () => {
  const deadlines = new DeadlineQueue<string>();
  deadlines.set('late', at(30));
  deadlines.set('early', at(10));
  deadlines.set('middle', at(20));
  expect(deadlines.deadline).toBe(10);
  expect(deadlines.takeDue(at(9))).toEqual([]);
  expect(deadlines.takeDue(at(20))).toEqual(['early', 'middle']);
  expect(deadlines.takeDue(at(20))).toEqual([]);
  expect(deadlines.deadline).toBe(30);
});

test('a key that was returned can be set to the same time again', () => {
  const deadlines = new DeadlineQueue<string>();
  deadlines.set('x', at(10));
  deadlines.takeDue(at(10));
  deadlines.set('x', at(10));
  expect(deadlines.takeDue(at(10))).toEqual(['x']);
});

test('a moved key is due only at its new time, and a cleared key never', () => {
  const deadlines = new DeadlineQueue<string>();
  deadlines.set('x', at(10));
  deadlines.set('x', at(20));
  deadlines.set('y', at(15));
  deadlines.clear('y');
  deadlines.clear('never set');
  expect(deadlines.takeDue(at(19))).toEqual([]);
  expect(deadlines.takeDue(at(20))).toEqual(['x']);
  expect(deadlines.deadline).toBeUndefined();
});
