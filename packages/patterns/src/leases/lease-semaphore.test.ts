import { describe, expect, test } from 'vitest';
import { LeaseSemaphore, type LeaseSemaphoreEffect, type LeaseSemaphoreInput } from './index.ts';

type Step = (input: LeaseSemaphoreInput<string>) => string[];

/** Creates a semaphore of two permits, whose effects are returned as text. */
function open(): Step {
  const semaphore = new LeaseSemaphore<string>({ size: 2 });
  return (input) => {
    const out: LeaseSemaphoreEffect<string>[] = [];
    semaphore.step(input, out);
    return out.map((effect) => Object.values(effect).join(' '));
  };
}

const want = (caller: string, waits = true, first = 1) => ({ kind: 'want', caller, first, waits }) as const;

/** Ann and Ben are queued. Requests 3 and 4 are for permits 0 and 1. */
function withQueue(): Step {
  const step = open();
  step(want('ann'));
  step({ kind: 'refused', id: 1 });
  expect(step({ kind: 'refused', id: 2 })).toEqual(['ask 3 0 true', 'ask 4 1 true']);
  expect(step(want('ben'))).toEqual([]);
  return step;
}

describe('a semaphore of leases', () => {
  test('tries each permit once, starting at first, and turns away a caller that does not wait', () => {
    const step = open();
    expect(step(want('ann', false))).toEqual(['ask 1 1 false']);
    expect(step(want('ann', false))).toEqual([]);
    expect(step({ kind: 'refused', id: 1 })).toEqual(['ask 2 0 false']);
    expect(step({ kind: 'refused', id: 2 })).toEqual(['turn-away ann']);
  });

  test('reports a grant or a failure to the caller once', () => {
    const step = open();
    step(want('ann'));
    step(want('ben'));
    expect(step({ kind: 'granted', id: 1 })).toEqual(['admit 1 ann']);
    expect(step({ kind: 'granted', id: 1 })).toEqual([]);
    expect(step({ kind: 'failed', id: 2 })).toEqual(['fail ben']);
  });

  test('serves its queue in order, lets no caller overtake, and keeps requesting while callers wait', () => {
    const step = withQueue();
    expect(step(want('cem', false))).toEqual(['turn-away cem']);
    expect(step({ kind: 'granted', id: 4 })).toEqual(['admit 4 ann', 'ask 5 1 true']);
    expect(step({ kind: 'granted', id: 3 })).toEqual(['admit 3 ben', 'withdraw 5']);
    expect(step({ kind: 'granted', id: 5 })).toEqual(['release 5']);
  });

  test('withdraws the requests of callers that leave', () => {
    const step = withQueue();
    expect(step({ kind: 'leave', caller: 'ann' })).toEqual([]);
    expect(step({ kind: 'leave', caller: 'ben' })).toEqual(['withdraw 3', 'withdraw 4']);
    expect(step({ kind: 'failed', id: 3 })).toEqual([]);
    step(want('cem'));
    expect(step({ kind: 'leave', caller: 'cem' })).toEqual(['withdraw 5']);
  });

  test('fails the first caller when all permits have failed, and starts again for the next', () => {
    const step = withQueue();
    expect(step({ kind: 'failed', id: 3 })).toEqual([]);
    expect(step({ kind: 'failed', id: 4 })).toEqual(['fail ann', 'ask 5 0 true', 'ask 6 1 true']);
  });

  test('lets at most size callers try at once, and serves them in order of arrival', () => {
    const step = open();
    step(want('ann'));
    step(want('ben'));
    expect(step(want('eve', false))).toEqual(['turn-away eve']);
    expect(step(want('cem'))).toEqual(['ask 3 0 true', 'ask 4 1 true']);
    for (const id of [2, 5]) step({ kind: 'refused', id });
    expect(step({ kind: 'granted', id: 3 })).toEqual(['admit 3 ben', 'ask 6 0 true']);
    for (const id of [1, 7]) step({ kind: 'refused', id });
    expect(step({ kind: 'granted', id: 4 })).toEqual(['admit 4 ann', 'ask 8 1 true']);
    expect(step({ kind: 'granted', id: 6 })).toEqual(['admit 6 cem', 'withdraw 8']);
  });

  test('forgets callers that were answered or have left', () => {
    const step = open();
    step(want('ann'));
    step({ kind: 'granted', id: 1 });
    expect(step(want('ann'))).toEqual(['ask 2 1 false']);
    step({ kind: 'leave', caller: 'ann' });
    expect(step(want('ann'))).toEqual(['ask 3 1 false']);
  });

  test('retries a failed permit when the head of the queue changes, or on again', () => {
    const step = withQueue();
    step({ kind: 'failed', id: 3 });
    expect(step(want('cem'))).toEqual([]);
    expect(step({ kind: 'leave', caller: 'cem' })).toEqual([]);
    expect(step({ kind: 'leave', caller: 'ann' })).toEqual(['ask 5 0 true']);
    step({ kind: 'failed', id: 5 });
    expect([step({ kind: 'again' }), step({ kind: 'again' })]).toEqual([['ask 6 0 true'], []]);
  });

  test('also fails the first caller when the permits fail in turn, and resets the count for the next', () => {
    const step = withQueue();
    step({ kind: 'failed', id: 3 });
    step({ kind: 'again' });
    expect(step({ kind: 'failed', id: 4 })).toEqual(['fail ann', 'ask 6 1 true']);
    expect(step({ kind: 'failed', id: 5 })).toEqual([]);
    expect(step({ kind: 'failed', id: 6 })).toEqual(['fail ben']);
  });

  test('rejects invalid numbers by name', () => {
    for (const size of [0, 1.5]) expect(() => new LeaseSemaphore({ size })).toThrow('size must be a positive integer');
    for (const first of [-1, 0.5, 2])
      expect(() => open()(want('ann', true, first))).toThrow('first must be from 0 to 1');
  });
});
