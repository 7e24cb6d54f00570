import { describe, expect, test } from 'vitest';
import { compose } from '../compose.ts';
import { Fallback } from '../fallback.ts';
import { Deferred, FakeTime, outcomeOf, Recorded, settle } from '../world.fixture.ts';
import { Hedge, type HedgeOptions } from './hedge.ts';
import { RetryBudget, RetryThrottle } from './retry-budget.ts';

/** Starts an operation for each attempt, to be ended by the test. */
class Replicas {
  readonly attempts: { at: number; signal: AbortSignal; deferred: Deferred<string> }[] = [];
  readonly time: FakeTime;
  constructor(time: FakeTime) {
    this.time = time;
  }
  readonly ask = (call: { signal: AbortSignal; attempt: number }): Promise<string> => {
    const deferred = new Deferred<string>();
    this.attempts.push({ at: this.time.now, signal: call.signal, deferred });
    expect(call.attempt).toBe(this.attempts.length);
    return deferred.promise;
  };
}

describe('a hedge', () => {
  test('sends no second attempt if the first responds in time', async () => {
    const time = new FakeTime();
    const replicas = new Replicas(time);
    const outcome = outcomeOf(compose(new Hedge(time, { after: { ms: 50 } })).run(replicas.ask));
    await time.advance(49);
    replicas.attempts[0]!.deferred.resolve('first');
    await time.advance(1_000);
    expect(outcome.value).toBe('first');
    expect(replicas.attempts).toHaveLength(1);
    expect(replicas.attempts[0]!.signal.aborted).toBe(false);
  });

  test('returns the first response and cancels the other attempt', async () => {
    const time = new FakeTime();
    const replicas = new Replicas(time);
    const events = new Recorded();
    const outcome = outcomeOf(compose(new Hedge(time, { after: { ms: 50 }, events })).run(replicas.ask));
    await time.advance(60);
    expect(replicas.attempts.map(({ at }) => at)).toEqual([0, 50]);
    replicas.attempts[1]!.deferred.resolve('second');
    await settle();
    expect(outcome.value).toBe('second');
    expect(replicas.attempts.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    replicas.attempts[0]!.deferred.resolve('late');
    await settle();
    expect(outcome.value).toBe('second');
    expect(events.events).toEqual([{ kind: 'hedged', policy: 'hedge', attempt: 2, delayMs: 50 }]);
  });

  test('gRPC A6: a failure starts the next attempt at once; the call fails when all have', async () => {
    const time = new FakeTime();
    const replicas = new Replicas(time);
    const hedge = new Hedge(time, { after: { ms: 50 }, attemptsMax: 3 });
    const outcome = outcomeOf(compose(hedge).run(replicas.ask));
    await time.advance(10);
    replicas.attempts[0]!.deferred.reject(new Error('one'));
    await time.advance(100);
    expect(replicas.attempts.map(({ at }) => at)).toEqual([0, 10, 60]);
    replicas.attempts[2]!.deferred.reject(new Error('three'));
    await settle();
    expect(outcome.state).toBe('pending');
    replicas.attempts[1]!.deferred.reject(new Error('two'));
    await settle();
    expect(outcome.error).toEqual(new Error('two'));
  });

  /** Runs attempts that fail with the given errors, and records their start times. */
  const failing = (options: HedgeOptions, ...errors: (object | undefined)[]) => {
    const time = new FakeTime();
    const starts: number[] = [];
    const outcome = outcomeOf(
      compose(new Hedge(time, options)).run(async () => {
        starts.push(time.now);
        const error = errors.shift();
        if (error !== undefined) throw Object.assign(new Error('busy'), error);
        return new Promise<string>(() => {});
      }),
    );
    return { time, starts, outcome };
  };

  test('gRPC A6: a pushback delays the next attempt, and the one after it gets the full hedging delay', async () => {
    const { time, starts } = failing(
      { after: { ms: 50 }, attemptsMax: 3 },
      { retryAfterMs: 200 },
      undefined,
      undefined,
    );
    await time.advance(1_000);
    expect(starts).toEqual([0, 200, 250]);
  });

  test('gRPC A6: a "do not retry" pushback stops hedging but not the running attempts', async () => {
    const refused = { retryAfterMs: -1 };
    const alone = failing({ after: { ms: 50 }, attemptsMax: 5 }, refused);
    await alone.time.advance(1_000);
    expect([alone.starts, alone.outcome.state]).toEqual([[0], 'failed']);
    const second = failing({ after: { ms: 50 }, attemptsMax: 5 }, undefined, refused);
    await second.time.advance(1_000);
    expect([second.starts, second.outcome.state]).toEqual([[0, 50], 'pending']);
  });

  test('fails calls that are only waiting for their next attempt when disposed', async () => {
    const time = new FakeTime();
    const hedge = new Hedge(time, { after: { ms: 50 } });
    const busy = Object.assign(new Error('busy'), { retryAfterMs: 200 });
    const waiting = outcomeOf(compose(hedge).run(() => Promise.reject(busy)));
    const answer = new Deferred<number>();
    const running = outcomeOf(compose(hedge).run(() => answer.promise));
    await time.advance(10);
    hedge[Symbol.dispose]();
    await time.advance(1_000);
    expect([waiting.error, running.state, time.pending]).toEqual([busy, 'pending', 0]);
    answer.resolve(1);
    await settle();
    expect(running.value).toBe(1);
  });

  test('gRPC A6: only retryable failures consume a token', async () => {
    const time = new FakeTime();
    const budget = new RetryThrottle();
    const pipeline = compose(new Hedge(time, { budget }));
    const fail = (error: object): Promise<unknown> => pipeline.run(() => Promise.reject(error)).catch(() => {});
    await fail({ retryable: false });
    expect(budget.tokens).toBe(10);
    await fail({ retryAfterMs: -1 });
    expect(budget.tokens).toBe(9);
    await fail({});
    expect(budget.tokens).toBe(7);
  });

  test('does not compound the delay when a thousand calls hang together', async () => {
    const time = new FakeTime();
    const hedge = new Hedge(time, { after: { quantile: 0.95, initialMs: 100 } });
    for (let i = 0; i < 1_000; i++) outcomeOf(compose(hedge).run(() => new Promise(() => {})));
    await time.advance(100);
    expect(hedge.delayMs).toBe(200);
    for (let i = 0; i < 2_000; i++) await compose(hedge).run(() => i);
    expect(hedge.delayMs).toBeGreaterThan(0);
  });

  test('gRPC A6: a non-retryable error fails the call and cancels its other attempts', async () => {
    const time = new FakeTime();
    const replicas = new Replicas(time);
    const outcome = outcomeOf(compose(new Hedge(time, { after: { ms: 0 } })).run(replicas.ask));
    await time.advance(1);
    const final = Object.assign(new Error('denied'), { retryable: false });
    replicas.attempts[1]!.deferred.reject(final);
    await settle();
    expect(outcome.error).toBe(final);
    expect(replicas.attempts[0]!.signal.aborted).toBe(true);
  });

  test('sends no further attempt after a synchronous response', async () => {
    const time = new FakeTime();
    let attempts = 0;
    const pipeline = compose(new Hedge(time, { after: { ms: 5 }, attemptsMax: 4 }));
    const outcome = outcomeOf(
      pipeline.run((call) => {
        attempts += 1;
        return call.attempt === 1 ? new Promise<string>(() => {}) : 'at once';
      }),
    );
    await time.advance(100);
    expect([outcome.value, attempts, time.pending]).toEqual(['at once', 2, 0]);
  });

  test('stops all attempts when the caller gives up', async () => {
    const time = new FakeTime();
    const replicas = new Replicas(time);
    const controller = new AbortController();
    const run = compose(new Hedge(time, { after: { ms: 5 } })).run(replicas.ask, { signal: controller.signal });
    const outcome = outcomeOf(run);
    await time.advance(5);
    controller.abort('left');
    await time.advance(1_000);
    expect(outcome.error).toBe('left');
    expect(replicas.attempts.map(({ signal }) => signal.aborted)).toEqual([true, true]);
  });

  test('sends no more than its budget allows, so a service that is slow for all gets a tenth more load', async () => {
    const time = new FakeTime();
    const budget = new RetryBudget({ ratio: 0.1, reservePerSecond: 0 });
    const pipeline = compose(new Hedge(time, { after: { ms: 10 }, budget }));
    let sent = 0;
    for (let i = 0; i < 200; i++) {
      outcomeOf(
        pipeline.run(() => {
          sent += 1;
          return new Promise(() => {});
        }),
      );
      await time.advance(10);
    }
    expect(sent).toBe(220);
  });

  test('learns the 95th percentile of first attempts, regardless of hedged responses', async () => {
    const time = new FakeTime();
    const hedge = new Hedge(time, { after: { quantile: 0.95, initialMs: 10_000 } });
    const pipeline = compose(hedge);
    let hedged = 0;
    for (let i = 0; i < 1_200; i++) {
      const answer = new Deferred<number>();
      const outcome = outcomeOf(
        pipeline.run((call) => {
          if (call.attempt === 1) return answer.promise;
          if (i >= 400) hedged += 1;
          return 0;
        }),
      );
      await time.advance(1 + ((i * 37) % 100));
      answer.resolve(1);
      await settle();
      expect(outcome.state).toBe('ok');
    }
    expect(hedge.delayMs).toBeGreaterThan(80);
    expect(hedge.delayMs).toBeLessThan(110);
    expect(hedged / 800).toBeGreaterThan(0.03);
    expect(hedged / 800).toBeLessThan(0.08);
  });
});

describe('a fallback', () => {
  test('replaces the errors that it handles', async () => {
    const events = new Recorded();
    const fallback = new Fallback({
      answer: (error, call) => `instead of ${(error as Error).message}, ${call.attempt}`,
      handles: (error) => (error as Error).message !== 'final',
      events,
    });
    const pipeline = compose(fallback);
    expect(await pipeline.run(() => 'good')).toBe('good');
    expect(await pipeline.run<unknown>(() => Promise.reject(new Error('bad')))).toBe('instead of bad, 1');
    await expect(pipeline.run(() => Promise.reject(new Error('final')))).rejects.toThrow('final');
    expect(events.events).toMatchObject([{ kind: 'fell-back' }]);
  });

  test('is not used for an AbortError', async () => {
    const left = new DOMException('left', 'AbortError');
    await expect(compose(new Fallback({ answer: () => 1 })).run(() => Promise.reject(left))).rejects.toBe(left);
  });

  test('may fail itself, and is not used for a cancelled call', async () => {
    let asked = 0;
    const broken = new Fallback({
      answer: () => {
        asked += 1;
        throw new Error('no answer either');
      },
    });
    await expect(compose(broken).run(() => Promise.reject(new Error('bad')))).rejects.toThrow('no answer either');
    const controller = new AbortController();
    const operation = new Deferred<number>();
    outcomeOf(compose(broken).run(() => operation.promise, { signal: controller.signal }));
    controller.abort('left');
    operation.reject(new Error('bad'));
    await settle();
    expect(asked).toBe(1);
  });
});
