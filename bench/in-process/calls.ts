/**
 * Compares each call wrapper of `@quorate/in-process` with its npm peers, and with the policy it wraps, to show its overhead.
 */
import { createNodeEnv } from '@quorate/env/node';
import { bulkhead, cached, circuitBreaker, resilient, retry, timeout } from '@quorate/in-process';
import {
  Bulkhead,
  type CallContext,
  CircuitBreaker,
  compose,
  Retry,
  RetryBudget,
  Timeout,
} from '@quorate/patterns/resilience';
import * as cockatiel from 'cockatiel';
import { LRUCache } from 'lru-cache';
import Opossum from 'opossum';
import pLimit from 'p-limit';
import pRetry from 'p-retry';
import type { Row, Rows, TimedSide } from '../patterns/row.ts';

const CALLS = 2_000;
const env = createNodeEnv();
const answer = async (): Promise<number> => 1;
/** An operation that reads its abort signal, which forces the signal to be created. */
const readsSignal = async ({ signal }: Pick<CallContext, 'signal'>): Promise<number> => (signal.aborted ? 0 : 1);

const side = (name: string, call: () => Promise<number>): TimedSide => ({
  name,
  run: async () => {
    let sum = 0;
    for (let i = 0; i < CALLS; i++) sum += await call();
    return sum;
  },
});

/** The target ratio for "no slower", with an allowance for measurement noise. */
const PARITY = 0.8;
const rowsOf = (
  label: string,
  ours: () => Promise<number>,
  policy: () => Promise<number>,
  peers: readonly TimedSide[],
  target = 2,
): Row[] => [
  { measures: 'time', label, ops: CALLS, target, sides: [side('ready', ours), ...peers] },
  {
    measures: 'time',
    label: `${label}: wrapper compared with the bare policy`,
    ops: CALLS,
    target: PARITY,
    sides: [side('ready', ours), side('policy', policy)],
  },
];

const retries = (): Row[] => {
  const policy = compose(new Retry(env, Math.random, { attemptsMax: 5 }));
  const theirs = cockatiel.retry(cockatiel.handleAll, {
    maxAttempts: 4,
    backoff: new cockatiel.ExponentialBackoff(),
  });
  return rowsOf(
    'retry, first attempt succeeds',
    () => retry(answer, { attemptsMax: 5 }),
    () => policy.run(answer),
    [side('p-retry', () => pRetry(answer, { retries: 4 })), side('cockatiel', () => theirs.execute(answer))],
    PARITY,
  );
};

const timeouts = (): Row[] => {
  const policy = compose(new Timeout(env, { timeoutMs: 1_000 }));
  const theirs = cockatiel.timeout(1_000, cockatiel.TimeoutStrategy.Aggressive);
  return rowsOf(
    'timeout that does not expire',
    () => timeout(answer, 1_000),
    () => policy.run(answer),
    [side('cockatiel', () => theirs.execute(answer))],
  );
};

const breakers = (): Row[] => {
  const own = circuitBreaker();
  const policy = compose(new CircuitBreaker(env));
  // Disable opossum's timeout, which is measured in a separate row.
  const opossum = new Opossum(answer, { timeout: false });
  const theirs = cockatiel.circuitBreaker(cockatiel.handleAll, {
    halfOpenAfter: 30_000,
    breaker: new cockatiel.CountBreaker({ size: 100, threshold: 0.5 }),
  });
  return rowsOf(
    'circuit breaker, closed',
    () => own(answer),
    () => policy.run(answer),
    [side('opossum', () => opossum.fire()), side('cockatiel', () => theirs.execute(answer))],
    PARITY,
  );
};

const bulkheads = (): Row[] => {
  const own = bulkhead({ concurrentMax: 10 });
  const policy = compose(new Bulkhead({ concurrentMax: 10, waitersMax: 1_000 }));
  const limit = pLimit(10);
  return rowsOf(
    'bulkhead with free capacity',
    () => own(answer),
    () => policy.run(answer),
    [side('p-limit', () => limit(answer))],
  );
};

const TIMEOUT_MS = 1_000;
const CONCURRENCY = 500;

/** Builds rows in which every side combines retry, circuit breaker, timeout and bulkhead. */
const composed = (label: string, call: (context: Pick<CallContext, 'signal'>) => Promise<number>): Row[] => {
  const own = resilient({
    timeoutMs: Number.POSITIVE_INFINITY,
    attemptTimeoutMs: TIMEOUT_MS,
    concurrentMax: CONCURRENCY,
  });
  const policy = compose(
    new Retry(env, Math.random, { budget: new RetryBudget() }),
    new CircuitBreaker(env),
    new Timeout(env, { timeoutMs: TIMEOUT_MS }),
    new Bulkhead({ concurrentMax: CONCURRENCY }),
  );
  const theirs = cockatiel.wrap(
    cockatiel.retry(cockatiel.handleAll, { maxAttempts: 2, backoff: new cockatiel.ExponentialBackoff() }),
    cockatiel.circuitBreaker(cockatiel.handleAll, {
      halfOpenAfter: 30_000,
      breaker: new cockatiel.CountBreaker({ size: 100, threshold: 0.5 }),
    }),
    cockatiel.timeout(TIMEOUT_MS, cockatiel.TimeoutStrategy.Aggressive),
    cockatiel.bulkhead(CONCURRENCY),
  );
  return rowsOf(
    label,
    () => own(call),
    () => policy.run(call),
    [side('cockatiel', () => theirs.execute(call))],
    10,
  );
};

const caches = (): Row => {
  const own = cached(async (key: string) => key.length, { freshMs: 3_600_000 });
  const theirs = new LRUCache<string, number>({
    max: 1_000,
    ttl: 3_600_000,
    fetchMethod: async (key) => key.length,
  });
  return {
    measures: 'time',
    label: 'cache hit',
    ops: CALLS,
    target: PARITY,
    sides: [side('ready', () => own('user:7')), side('lru-cache', async () => (await theirs.fetch('user:7'))!)],
  };
};

export const rows: Rows = [
  ...twoOf(retries),
  ...twoOf(timeouts),
  ...twoOf(breakers),
  ...twoOf(bulkheads),
  ...twoOf(() => composed('four policies', answer)),
  ...twoOf(() => composed('four policies, the operation reads its signal', readsSignal)),
  caches,
];

function twoOf(make: () => Row[]): (() => Row)[] {
  return [() => make()[0]!, () => make()[1]!];
}
