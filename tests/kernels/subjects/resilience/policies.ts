import {
  Bulkhead,
  CircuitBreaker,
  compose,
  Hedge,
  LimitConcurrency,
  type Policy,
  RateLimit,
  ResilienceError,
  Retry,
  RetryBudget,
  ShedLoad,
  StaleWhileRevalidate,
  Timeout,
} from '@quorate/patterns/resilience';
import { type Call, type PolicyRun, policyTrial } from '../../policy-trial.ts';
import type { Trial } from '../../trial.ts';

function composed(...policies: Policy[]): Pick<PolicyRun, 'run'> {
  const pipeline = compose(...policies);
  return { run: (operation, options) => pipeline.run(operation, options) };
}

const isRunning = ({ attempts }: Call): boolean => attempts.some(({ endedAt }) => endedAt === undefined);

const hasCode = (error: unknown, code: string): boolean => error instanceof ResilienceError && error.code === code;

/** Checks FIFO order: reports a call that was sent while an earlier call is still queued. */
function overtaken(call: Call, calls: readonly Call[]): string | undefined {
  const passed = calls.slice(0, calls.indexOf(call)).some((other) => other.attempts.length === 0 && waits(other));
  return passed ? 'a call was sent ahead of an earlier queued call' : undefined;
}

const waits = ({ settledAt, caller }: Call): boolean => settledAt === undefined && !caller.signal.aborted;

/** In every interval that ends at the latest request, the request count may not exceed the burst plus the refill. */
const rateLimit = policyTrial((time, random) => {
  const ratePerSecond = 1 + random(20);
  const burst = 1 + random(4);
  const sentAt: number[] = [];
  return {
    ...composed(new RateLimit(time, { ratePerSecond, burst, waitMaxMs: 60_000 })),
    onSent(call, now, calls) {
      sentAt.push(now);
      for (const [at, from] of sentAt.entries()) {
        const allowed = burst + ((now - from) * ratePerSecond) / 1000;
        if (sentAt.length - at > allowed + 0.01)
          return `${sentAt.length - at} calls were sent within ${now - from} ms, with a rate of ${ratePerSecond}/s and a burst of ${burst}`;
      }
      return overtaken(call, calls);
    },
    // Allow two token intervals, because the previous call may have borrowed a future token.
    callMs: 2_000 / ratePerSecond + 20,
  };
});

const bulkhead = policyTrial((_time, random) => {
  const concurrentMax = 1 + random(3);
  return {
    ...composed(new Bulkhead({ concurrentMax, waitersMax: random(20) })),
    onSent(call, _now, calls) {
      const running = calls.filter(isRunning).length;
      return running > concurrentMax
        ? `${running} calls are running, but the limit is ${concurrentMax}`
        : overtaken(call, calls);
    },
  };
});

const limitConcurrency = policyTrial((time) => {
  const policy = new LimitConcurrency(time, { waitersMax: 100 });
  return {
    ...composed(policy),
    onSent: (call, _now, calls) => overtaken(call, calls),
    broken: () => (policy.limit >= 1 ? undefined : `the concurrency limit fell to ${policy.limit}`),
  };
});

const circuitBreaker = policyTrial((time, random) => {
  const openMs = 1_000 + random(10_000);
  const breaker = new CircuitBreaker(time, { openMs, failuresInARow: 3, openMaxMs: openMs * (1 + random(2)) });
  let openedAt = Number.NEGATIVE_INFINITY;
  let failures = 0;
  return {
    ...composed(breaker),
    onSent: (_call, now) =>
      breaker.state === 'open' || now < openedAt + openMs - 1e-3
        ? `a call was sent ${now - openedAt} ms after the circuit opened`
        : undefined,
    onSettled(call, now) {
      if (call.error instanceof Error && call.error.message === '503') failures += 1;
      if (breaker.state !== 'open') openedAt = Number.NEGATIVE_INFINITY;
      else if (openedAt === Number.NEGATIVE_INFINITY) openedAt = now;
      return breaker.state !== 'closed' && failures < 3
        ? `the circuit opened after only ${failures} of 3 failures`
        : undefined;
    },
    recoversMs: 4 * openMs,
  };
});

/** A response that arrived in time must be accepted, even if a blocked event loop handles it late. */
const timeout = policyTrial((time, random) => {
  const timeoutMs = 50 + random(2_000);
  return {
    ...composed(new Timeout(time, { timeoutMs })),
    onSettled({ error, madeAt, busyMsBefore, attempts }, now) {
      const waitedMs = now - madeAt;
      const [attempt] = attempts;
      if (hasCode(error, 'timed-out') && attempt!.answersAt < madeAt + timeoutMs)
        return `a call timed out although its response arrived after ${attempt!.answersAt - madeAt} of ${timeoutMs} ms`;
      if (hasCode(error, 'timed-out') && waitedMs < timeoutMs - 1e-3)
        return `a call timed out after only ${waitedMs} of ${timeoutMs} ms`;
      const busyMs = time.busyMs - busyMsBefore;
      // When its timer fires late, the policy extends a call by up to its timeout, at most twice.
      return waitedMs > 3 * (timeoutMs + busyMs) + 10
        ? `a call took ${waitedMs} ms with a timeout of ${timeoutMs} ms`
        : undefined;
    },
  };
});

const retry = policyTrial((time, random) => {
  const attemptsMax = 2 + random(3);
  const budget = random(2) === 0 ? undefined : new RetryBudget({ reservePerSecond: 1_000 });
  return {
    ...composed(
      new Retry(time, () => random(1_000) / 1_000, { attemptsMax, backoff: { baseMs: 10 }, ...(budget && { budget }) }),
    ),
    onSent({ attempts }, now) {
      const before = attempts.at(-2);
      if (attempts.length > attemptsMax)
        return `a call made ${attempts.length} attempts, but the limit is ${attemptsMax}`;
      if (before === undefined) return undefined;
      if (before.error === undefined) return 'a call was retried without having failed';
      const { retryAfterMs = 0 } = before.error as { retryAfterMs?: number };
      return now < before.endedAt! + retryAfterMs - 1e-3
        ? `a call was retried after ${now - before.endedAt!} ms despite a retryAfterMs of ${retryAfterMs}`
        : undefined;
    },
    onSettled: ({ error, attempts, caller }) =>
      error !== undefined && attempts.length < attemptsMax && !caller.signal.aborted
        ? `a call failed after only ${attempts.length} of ${attemptsMax} attempts`
        : undefined,
  };
});

/** Each failure may start one attempt early. All other attempts must wait for the hedging delay. */
const hedge = policyTrial((time, random) => {
  const ms = 50 + random(500);
  const attemptsMax = 2 + random(3);
  return {
    ...composed(new Hedge(time, { after: { ms }, attemptsMax })),
    onSent({ attempts }, now) {
      if (attempts.length > attemptsMax)
        return `a call made ${attempts.length} attempts, but the limit is ${attemptsMax}`;
      const early = attempts.filter(({ at }, i) => i > 0 && at < attempts[i - 1]!.at + ms - 1e-3).length;
      const failed = attempts.filter(({ error }) => error !== undefined).length;
      return early > failed
        ? `at ${now}, ${early} attempts had started before the ${ms} ms delay, but only ${failed} had failed`
        : undefined;
    },
    retryAfterChoicesMs: [300],
  };
});

const shedLoad = policyTrial((time, random) => {
  const isOverload = (error: unknown): boolean => error instanceof Error && error.message === '503';
  return {
    ...composed(new ShedLoad(time, () => random(1_000) / 1_000, { isOverload, windowMs: 2_000 })),
    // The policy rejects at random while its window holds rejections. This value spaces the recovery calls further
    // apart than the window, so that it empties.
    recoversMs: 60_000,
  };
});

const staleWhileRevalidate = policyTrial((time) => {
  const cache = new StaleWhileRevalidate<unknown>(time, { freshMs: 100, staleMs: 1_000, refreshMaxMs: 5_000 });
  return {
    run: async (fetch, { signal }) => (await cache.get('key', fetch, signal)).value,
    hangsForever: true,
    recoversMs: 10_000,
  };
});

/** The policies composed in the order that the README recommends. */
const all = policyTrial((time, random) => {
  const draw = (): number => random(1_000) / 1_000;
  return {
    ...composed(
      new Timeout(time, { timeoutMs: 5_000 }),
      new Retry(time, draw, { backoff: { baseMs: 1 }, budget: new RetryBudget() }),
      new CircuitBreaker(time, { failureRate: 0.5, openMs: 2_000 }),
      new RateLimit(time, { ratePerSecond: 100, burst: 10, waitMaxMs: 1_000 }),
      new Timeout(time, { timeoutMs: 500 }),
      new Bulkhead({ concurrentMax: 3, waitersMax: 5 }),
    ),
    recoversMs: 20_000,
  };
});

export const policies: Readonly<Record<string, Trial>> = {
  'rate limit': rateLimit,
  bulkhead,
  'limited concurrency': limitConcurrency,
  'circuit breaker': circuitBreaker,
  timeout,
  retry,
  hedge,
  'load shedding': shedLoad,
  'stale while revalidate': staleWhileRevalidate,
  'policies together': all,
};
