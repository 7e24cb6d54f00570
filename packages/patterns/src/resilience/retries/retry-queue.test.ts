import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Instant } from '../../base/index.ts';
import { RetryQueue, type RetryQueueEffect, type RetryQueueInput, type RetryQueueOptions } from './retry-queue.ts';

const queueOf = (options: RetryQueueOptions = {}) => {
  const queue = new RetryQueue<string>(() => 0.5, {
    backoff: { baseMs: 100, jitter: { kind: 'none' } },
    attemptsMax: 3,
    ...options,
  });
  const step = (now: number, input: RetryQueueInput<string>): RetryQueueEffect<string>[] => {
    const out: RetryQueueEffect<string>[] = [];
    queue.step(input, Instant.of(now), out);
    return out;
  };
  return { queue, step };
};

describe('a retry queue', () => {
  test('retries an item with backoff until it is dead-lettered', () => {
    const { queue, step } = queueOf();
    const error = new Error('no');
    expect(step(0, { kind: 'add', id: 'a', item: 'A' })).toEqual([{ kind: 'attempt', id: 'a', item: 'A', attempt: 1 }]);
    expect(step(5, { kind: 'failed', id: 'a', error })).toEqual([
      { kind: 'delayed', id: 'a', attempts: 1, delayMs: 100 },
    ]);
    expect(queue.deadline).toBe(105);
    expect(step(104, { kind: 'tick' })).toEqual([]);
    expect(step(105, { kind: 'tick' })).toEqual([{ kind: 'attempt', id: 'a', item: 'A', attempt: 2 }]);
    expect(step(106, { kind: 'failed', id: 'a', error })).toMatchObject([{ kind: 'delayed', delayMs: 200 }]);
    step(306, { kind: 'tick' });
    expect(step(307, { kind: 'failed', id: 'a', error })).toEqual([
      { kind: 'dead', id: 'a', item: 'A', attempts: 3, error },
    ]);
    expect([queue.size, queue.running, queue.deadline]).toEqual([0, 0, undefined]);
  });

  test('runs other items during a delay, up to runningMax', () => {
    const { queue, step } = queueOf();
    step(0, { kind: 'add', id: 'a', item: 'A' });
    expect(step(0, { kind: 'add', id: 'b', item: 'B' })).toEqual([]);
    expect(queue.deadline).toBeUndefined();
    expect(step(1, { kind: 'failed', id: 'a', error: 'e' })).toMatchObject([
      { kind: 'delayed', id: 'a' },
      { kind: 'attempt', id: 'b' },
    ]);
  });

  test('times out an attempt whose result is lost', () => {
    const { queue, step } = queueOf({ attemptMaxMs: 1_000 });
    step(0, { kind: 'add', id: 'a', item: 'A' });
    step(0, { kind: 'add', id: 'b', item: 'B' });
    expect(queue.deadline).toBe(1_000);
    expect(step(1_000, { kind: 'tick' })).toMatchObject([
      { kind: 'delayed', id: 'a', delayMs: 100 },
      { kind: 'attempt', id: 'b' },
    ]);
    step(1_001, { kind: 'succeeded', id: 'b' });
    expect(step(1_100, { kind: 'tick' })).toMatchObject([{ kind: 'attempt', id: 'a', attempt: 2 }]);
    expect(step(1_101, { kind: 'succeeded', id: 'a' })).toEqual([]);
    expect([queue.size, queue.running, queue.deadline]).toEqual([0, 0, undefined]);
  });

  test('distinguishes a late result from the running attempt by its number', () => {
    const { queue, step } = queueOf({ attemptMaxMs: 1_000 });
    const error = 'late';
    step(0, { kind: 'add', id: 'a', item: 'A' });
    step(1_000, { kind: 'tick' });
    step(1_100, { kind: 'tick' });
    expect(step(1_200, { kind: 'failed', id: 'a', attempt: 1, error })).toEqual([]);
    expect([queue.running, queue.deadline]).toEqual([1, 2_100]);
    step(2_100, { kind: 'tick' });
    expect(queue.deadline).toBe(2_300);
    step(2_200, { kind: 'succeeded', id: 'a', attempt: 1 });
    expect([queue.size, queue.deadline]).toEqual([0, undefined]);
  });

  test('rejects an invalid time or attempt count', () => {
    const { step } = queueOf();
    expect(() => step(Number.NaN, { kind: 'tick' })).toThrow('now must be a finite number of milliseconds, not NaN');
    expect(() => step(0, { kind: 'add', id: 'a', item: 'A', attempts: -1 })).toThrow('attempts must be >= 0, not -1');
  });

  test('refuses items beyond itemsMax and duplicates, and dead-letters on a final error', () => {
    const { step } = queueOf({ itemsMax: 1 });
    step(0, { kind: 'add', id: 'a', item: 'A' });
    expect(step(0, { kind: 'add', id: 'a', item: 'A' })).toMatchObject([{ kind: 'refused', why: 'duplicate' }]);
    expect(step(0, { kind: 'add', id: 'b', item: 'B' })).toMatchObject([{ kind: 'refused', why: 'full' }]);
    expect(step(0, { kind: 'failed', id: 'a', error: 'e', isFinal: true })).toMatchObject([{ kind: 'dead' }]);
  });

  test('resumes a restored attempt count, and ignores results for items that are not running', () => {
    const { queue, step } = queueOf();
    expect(step(0, { kind: 'add', id: 'a', item: 'A', attempts: 2 })).toMatchObject([{ kind: 'attempt', attempt: 3 }]);
    step(0, { kind: 'add', id: 'b', item: 'B' });
    expect(step(0, { kind: 'succeeded', id: 'b' })).toEqual([]);
    expect(step(0, { kind: 'succeeded', id: 'x' })).toEqual([]);
    expect(queue.size).toBe(2);
  });

  test('every item succeeds or is dead-lettered exactly once, within attemptsMax', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.boolean(), { minLength: 1, maxLength: 60 }),
        fc.integer({ min: 1, max: 3 }),
        (luck, runningMax) => {
          const { queue, step } = queueOf({ runningMax });
          const running: { id: string; attempt: number }[] = [];
          const ended: string[] = [];
          let now = 0;
          const take = (effects: RetryQueueEffect<string>[]): void => {
            for (const effect of effects) {
              if (effect.kind === 'attempt') running.push(effect);
              if (effect.kind === 'dead') ended.push(effect.id);
            }
            expect(running.length).toBeLessThanOrEqual(runningMax);
          };
          for (const id of ['a', 'b', 'c', 'd']) take(step(now, { kind: 'add', id, item: id }));
          for (let i = 0; queue.size > 0; i++) {
            const one = running.shift();
            if (one === undefined) {
              now = queue.deadline!;
              take(step(now, { kind: 'tick' }));
              continue;
            }
            expect(one.attempt).toBeLessThanOrEqual(3);
            const ok = luck[i % luck.length]!;
            if (ok) ended.push(one.id);
            take(step(now, ok ? { kind: 'succeeded', id: one.id } : { kind: 'failed', id: one.id, error: 'e' }));
          }
          expect(ended.sort()).toEqual(['a', 'b', 'c', 'd']);
        },
      ),
      { numRuns: 100 },
    );
  });
});
