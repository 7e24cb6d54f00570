import type { KernelSubject } from '@quorate/patterns/base';
import {
  NEVER,
  RetryQueue,
  type RetryQueueEffect,
  type RetryQueueInput,
  TokenBucket,
} from '@quorate/patterns/resilience';
import { type Trial, trial } from '../../trial.ts';
import { policies } from './policies.ts';

type Random = (bound: number) => number;

const ATTEMPT_MAX_MS = 5_000;

/**
 * Attempts fail half of the time, and some results are lost. Every item must eventually succeed or be dead-lettered.
 */
const retryQueue: KernelSubject<RetryQueueInput<number>, RetryQueueEffect<number>> = {
  open(random) {
    const runningMax = 1 + random(3);
    const attemptsMax = 2 + random(5);
    const queue = new RetryQueue<number>(() => random(1_000) / 1_000, {
      runningMax,
      attemptsMax,
      attemptMaxMs: ATTEMPT_MAX_MS,
    });
    const ended = new Map<string, number>();
    let count = 0;
    let violation: string | undefined;
    return {
      kernel: {
        get deadline() {
          return queue.deadline;
        },
        step(input, now, out) {
          queue.step(input, now, out);
          for (const effect of out) {
            if (effect.kind === 'attempt' && effect.attempt > attemptsMax)
              violation = `attempt ${effect.attempt} exceeds the limit of ${attemptsMax}`;
            if (effect.kind === 'attempt' && ended.has(effect.id))
              violation = `${effect.id} was retried after it was dead-lettered`;
            if (effect.kind === 'dead') ended.set(effect.id, (ended.get(effect.id) ?? 0) + 1);
          }
        },
      },
      move() {
        count += 1;
        return { kind: 'add', id: `item ${count}`, item: count };
      },
      answer(effect) {
        if (effect.kind !== 'attempt') return [];
        const { id, attempt } = effect;
        if (random(2) === 0) return [{ kind: 'succeeded', id, attempt }];
        return [{ kind: 'failed', id, attempt, error: new Error('503') }];
      },
      broken: () =>
        violation ??
        (queue.running > runningMax
          ? `${queue.running} attempts are running, but the limit is ${runningMax}`
          : undefined) ??
        ([...ended.values()].some((times) => times > 1) ? 'an item was dead-lettered twice' : undefined),
      unfinished: () => (queue.size === 0 ? undefined : `${queue.size} items are left`),
    };
  },
};

/**
 * Compares the bucket with a reference model. A NaN time must be rejected with an error that names `now`, and change
 * nothing.
 */
function tokenBucketTrial(random: Random): string | undefined {
  let [rate, burst] = [1 + random(20), 1 + random(10)];
  const bucket = new TokenBucket({ ratePerSecond: rate, burst });
  let tokens = burst;
  let now = random(10_000);
  for (let i = 0; i < 60; i++) {
    const passedMs = random(3) === 0 ? random(5_000) : 0;
    now += passedMs;
    tokens = Math.min(burst, tokens + (passedMs * rate) / 1_000);
    if (random(4) === 0) {
      try {
        bucket.take(1, Number.NaN);
        return 'the bucket accepted NaN as a time';
      } catch (error) {
        if (!String(error).includes('now')) return `the error does not name the argument now: ${error}`;
      }
    }
    const count = 1 + random(3);
    switch (random(8)) {
      case 0:
        burst = 1 + random(10);
        tokens = Math.min(burst, tokens);
        bucket.setBurst(burst, now);
        break;
      case 1:
        rate = 1 + random(20);
        bucket.setRate(rate, now);
        break;
      case 2: {
        // Reserve future tokens, then cancel the reservations out of order.
        const dueAt = [0, 1, 2].map(() => now + bucket.reserve(count, now));
        if (random(2) === 0) dueAt.reverse();
        for (const at of [...dueAt.slice(1), dueAt[0]!]) if (at !== NEVER) bucket.cancel(count, at, now);
        break;
      }
      default: {
        // Skip cases that rounding could decide either way.
        if (Math.abs(tokens - count) < 1e-6) break;
        const isThere = tokens >= count;
        if (bucket.take(count, now) !== isThere)
          return `a request for ${count} of ${tokens} tokens was ${isThere ? 'denied' : 'granted'}`;
        if (isThere) tokens -= count;
      }
    }
    if (Math.abs(bucket.tokens(now) - tokens) > 1e-6)
      return `the bucket holds ${bucket.tokens(now)} tokens, expected ${tokens}`;
  }
  return undefined;
}

export const resilience: Readonly<Record<string, Trial>> = {
  'retry queue': trial(retryQueue),
  'token bucket': tokenBucketTrial,
  ...policies,
};
