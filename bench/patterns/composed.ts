/** Policies composed in their usual order, from the outside in: retry, circuit breaker, timeout, bulkhead. */
import { createNodeEnv } from '@quorate/env/node';
import {
  Bulkhead,
  type CallContext,
  CircuitBreaker,
  compose,
  type Pipeline,
  Retry,
  Timeout,
} from '@quorate/patterns/resilience';
import {
  bulkhead,
  CountBreaker,
  circuitBreaker,
  ExponentialBackoff,
  handleAll,
  type IDefaultPolicyContext,
  retry,
  TimeoutStrategy,
  timeout,
  wrap,
} from 'cockatiel';
import Opossum from 'opossum';
import pRetry from 'p-retry';
import type { Row, Rows, TimedSide } from './row.ts';

const TARGET = 10;
const CALLS = 500;
const TIMEOUT_MS = 1_000;
const CONCURRENCY = 500;
const env = createNodeEnv();
const random = (): number => env.random.stream('bench').float();

const pipeline = (): Pipeline =>
  compose(
    new Retry(env, random),
    new CircuitBreaker(env),
    new Timeout(env, { timeoutMs: TIMEOUT_MS }),
    new Bulkhead({ concurrentMax: CONCURRENCY }),
  );

type Wrapped = { execute<T>(operation: (context: IDefaultPolicyContext) => Promise<T>): Promise<T> };
const wrapped = (strategy: TimeoutStrategy): Wrapped =>
  wrap(
    retry(handleAll, { maxAttempts: 2, backoff: new ExponentialBackoff() }),
    circuitBreaker(handleAll, {
      halfOpenAfter: 30_000,
      breaker: new CountBreaker({ size: 100, threshold: 0.5 }),
    }),
    timeout(TIMEOUT_MS, strategy),
    bulkhead(CONCURRENCY),
  );
/** The same pipeline built from other packages: p-retry around opossum's timeout, breaker and bulkhead. */
const retried = <T>(operation: () => Promise<T>): (() => Promise<T>) => {
  const breaker = new Opossum(operation, { timeout: TIMEOUT_MS, capacity: CONCURRENCY, errorThresholdPercentage: 50 });
  return () => pRetry(() => breaker.fire(), { retries: 2 });
};

const sequential = (name: string, call: () => Promise<number>): TimedSide => ({
  name,
  run: async () => {
    let sum = 0;
    for (let i = 0; i < CALLS; i++) sum += await call();
    return sum;
  },
});
const concurrent = (name: string, call: () => Promise<number>): TimedSide => ({
  name,
  run: async () => (await Promise.all(Array.from({ length: CALLS }, call))).reduce((sum, one) => sum + one, 0),
});

const operation = async (): Promise<number> => 1;
/** An operation that reads its abort signal, which forces the signal to be created. */
const readsSignal = async ({ signal }: Pick<CallContext, 'signal'>): Promise<number> => (signal.aborted ? 0 : 1);

const calls = (label: string, side: typeof sequential): Row => {
  const own = pipeline();
  const aggressive = wrapped(TimeoutStrategy.Aggressive);
  const cooperative = wrapped(TimeoutStrategy.Cooperative);
  return {
    measures: 'time',
    label,
    ops: CALLS,
    target: TARGET,
    sides: [
      side('compose', () => own.run(operation)),
      side('cockatiel, aggressive timeout', () => aggressive.execute(operation)),
      side('cockatiel, cooperative timeout', () => cooperative.execute(operation)),
      side('p-retry around opossum', retried(operation)),
    ],
  };
};

const withSignal = (): Row => {
  const own = pipeline();
  const theirs = wrapped(TimeoutStrategy.Aggressive);
  return {
    measures: 'time',
    label: 'four policies, the operation reads its signal',
    ops: CALLS,
    target: TARGET,
    sides: [
      sequential('compose', () => own.run(readsSignal)),
      sequential('cockatiel, aggressive timeout', () => theirs.execute(readsSignal)),
    ],
  };
};

export const rows: Rows = [
  () => calls('retry, breaker, timeout, bulkhead; sequential calls', sequential),
  () => calls(`retry, breaker, timeout, bulkhead; ${CALLS} concurrent calls`, concurrent),
  withSignal,
];
