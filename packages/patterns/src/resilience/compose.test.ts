import { describe, expect, test } from 'vitest';
import type { Policy } from './call.ts';
import { CircuitBreaker } from './circuit/circuit-breaker.ts';
import { compose } from './compose.ts';
import { Bulkhead } from './limits/bulkhead.ts';
import { Retry } from './retries/retry.ts';
import { Timeout } from './timeout.ts';
import { Deferred, FakeTime, outcomeOf, settle } from './world.fixture.ts';

const half = (): number => 0.5;
/** A thenable that is not a promise. */
const thenable = (value: unknown): unknown => ({ then: (resolve: (value: unknown) => void) => resolve(value) });

describe('a pipeline', () => {
  test('without policies returns the result of the operation, synchronous or not', async () => {
    const pipeline = compose();
    expect(await pipeline.run(() => 1)).toBe(1);
    expect(await pipeline.run(async () => 2)).toBe(2);
    await expect(
      pipeline.run(() => {
        throw new Error('at once');
      }),
    ).rejects.toThrow('at once');
    await expect(pipeline.run(() => Promise.reject(new Error('later')))).rejects.toThrow('later');
    expect(await pipeline.wrap((call, a: number, b: number) => a + b + call.attempt)(1, 2)).toBe(4);
  });

  test('applies the first policy outermost: a timeout outside of retries ends them all, inside it ends one attempt', async () => {
    const time = new FakeTime();
    let attempts = 0;
    const hang = (): Promise<never> => {
      attempts += 1;
      return new Promise(() => {});
    };
    const timeout = new Timeout(time, { timeoutMs: 100 });
    const retry = new Retry(time, half, { attemptsMax: 3, backoff: { baseMs: 10, jitter: { kind: 'none' } } });
    const outside = outcomeOf(compose(timeout, retry).run(hang));
    await time.advance(1_000);
    expect(outside).toMatchObject({
      state: 'failed',
      error: { code: 'timed-out', outcome: 'unknown', retryable: true },
    });
    expect(attempts).toBe(1);
    const inside = outcomeOf(compose(retry, timeout).run(hang));
    await time.advance(1_000);
    expect(inside).toMatchObject({ state: 'failed', error: { code: 'timed-out' } });
    expect(attempts).toBe(4);
  });

  test('is rejected with the reason of the signal at once, and hands it to the operation', async () => {
    const time = new FakeTime();
    const controller = new AbortController();
    let seen: AbortSignal | undefined;
    const pipeline = compose(
      new Retry(time, half),
      new CircuitBreaker(time),
      new Timeout(time, { timeoutMs: 1_000 }),
      new Bulkhead({ concurrentMax: 1 }),
    );
    const outcome = outcomeOf(
      pipeline.run(
        (call) => {
          seen = call.signal;
          return new Promise(() => {});
        },
        { signal: controller.signal },
      ),
    );
    expect(seen?.aborted).toBe(false);
    controller.abort('enough');
    await settle();
    expect(outcome).toEqual({ state: 'failed', error: 'enough' });
    expect(seen?.reason).toBe('enough');
    await expect(pipeline.run(() => 1, { signal: controller.signal })).rejects.toBe('enough');
  });

  test('stops waiting for the next attempt when the signal is aborted, and leaves no timer behind', async () => {
    const time = new FakeTime();
    const controller = new AbortController();
    let attempts = 0;
    const retry = new Retry(time, half, { attemptsMax: 5 });
    const run = compose(retry).run(
      () => {
        attempts += 1;
        throw new Error('no');
      },
      { signal: controller.signal },
    );
    const outcome = outcomeOf(run);
    expect(time.pending).toBe(1);
    controller.abort('enough');
    await settle();
    expect(outcome.error).toBe('enough');
    expect(time.pending).toBe(0);
    await time.advance(100_000);
    expect(attempts).toBe(1);
  });

  test('starts no attempt after the signal was aborted while one ran', async () => {
    const time = new FakeTime();
    const controller = new AbortController();
    const operation = new Deferred<number>();
    let attempts = 0;
    const run = compose(new Retry(time, half)).run(
      () => {
        attempts += 1;
        return operation.promise;
      },
      { signal: controller.signal },
    );
    const outcome = outcomeOf(run);
    controller.abort('enough');
    operation.reject(new Error('aborted'));
    await settle();
    expect(time.pending).toBe(0);
    await time.advance(100_000);
    expect([outcome.error, attempts]).toEqual(['enough', 1]);
  });

  test('never runs the operation of a cancelled call or its child', async () => {
    const cancelling: Policy = {
      bind: (next) => ({
        start: (call, sink) => {
          call.cancel('not wanted');
          const child = call.child(2);
          expect([child.isCancelled, child.signal.reason]).toEqual([true, 'not wanted']);
          next.start(call, sink);
        },
      }),
    };
    let started = false;
    const run = compose(cancelling).run(() => {
      started = true;
    });
    await expect(run).rejects.toBe('not wanted');
    expect(started).toBe(false);
  });

  test('lets a policy settle a running call, unless it declares endsWithAttempts', async () => {
    const hasty = (endsWithAttempts?: boolean): Policy => ({
      ...(endsWithAttempts !== undefined && { endsWithAttempts }),
      bind: (next) => ({
        start: (call, sink) => {
          next.start(call, { succeed: () => {}, fail: () => {} });
          sink.succeed('soon');
        },
      }),
    });
    const hang = (): Promise<string> => new Promise(() => {});
    expect(await compose(hasty()).run(hang)).toBe('soon');
    expect(await compose(new Retry(new FakeTime(), half), hasty(false)).run(hang)).toBe('soon');
    const bound = outcomeOf(compose(hasty(true)).run(hang));
    await settle();
    expect(bound.state).toBe('pending');
  });

  test('follows any thenable, including functions, until its first result', async () => {
    const time = new FakeTime();
    const callable = (value: unknown) => Object.assign(() => {}, thenable(value));
    expect(await compose().run(() => callable(1))).toBe(1);
    const twice = { then: (yes: (value: number) => void, no: (error: Error) => void) => [yes(1), no(new Error('2'))] };
    const faulty = Object.defineProperty({}, 'then', {
      get: () => {
        throw new Error('no then');
      },
    });
    const bulkhead = new Bulkhead({ concurrentMax: 1 });
    const guarded = compose(new Retry(time, half, { attemptsMax: 1 }), bulkhead);
    expect(await guarded.run<unknown>(() => twice)).toBe(1);
    await expect(guarded.run(() => faulty)).rejects.toThrow('no then');
    expect(bulkhead.running).toBe(0);
  });

  test('continues after the first attempt for synchronous and asynchronous results', async () => {
    const time = new FakeTime();
    const pipeline = compose(
      new Retry(time, half, { attemptsMax: 3, backoff: { baseMs: 10, jitter: { kind: 'none' } } }),
    );
    const answers = (...all: (() => unknown)[]) => outcomeOf(pipeline.run(() => all.shift()!()));
    const later = () => Promise.reject(new Error('later'));
    const atOnce = () => {
      throw new Error('at once');
    };
    const outcomes = [
      answers(later, later, () => 1),
      answers(atOnce, later, () => Promise.resolve(2)),
      answers(later, atOnce, () => thenable(3)),
      answers(later, later, atOnce),
      answers(() => thenable(4)),
    ];
    await time.advance(100);
    expect(outcomes.map(({ value, error }) => value ?? (error as Error).message)).toEqual([1, 2, 3, 'at once', 4]);
  });

  test('settles once and ignores later outcomes', async () => {
    const again: Policy = {
      endsWithAttempts: true,
      bind: (next) => ({
        start: (call, sink) => {
          const first = { succeed: () => sink.fail('changed'), fail: () => sink.succeed('changed') };
          next.start(call, {
            succeed: (value) => [sink.succeed(value), first.succeed()],
            fail: (error) => [sink.fail(error), first.fail()],
          });
        },
      }),
    };
    for (const pipeline of [compose(again), compose(new Timeout(new FakeTime(), { timeoutMs: 9 }), again)]) {
      expect(await pipeline.run(() => 1)).toBe(1);
      expect(await pipeline.run(async () => 2)).toBe(2);
      await expect(pipeline.run(() => Promise.reject('no'))).rejects.toBe('no');
    }
  });

  test('rejects what a policy throws as it starts', async () => {
    const broken: Policy = {
      endsWithAttempts: true,
      bind: () => ({
        start: () => {
          throw new Error('broken');
        },
      }),
    };
    await expect(compose(broken).run(() => 1)).rejects.toThrow('broken');
    await expect(compose({ bind: broken.bind }).run(() => 1)).rejects.toThrow('broken');
  });

  test('creates the signal lazily and only once', async () => {
    const pipeline = compose();
    await pipeline.run((call) => {
      expect(call.signal).toBe(call.signal);
    });
  });

  test('does not start an operation whose call was cancelled on the way', async () => {
    const gate = new Deferred<number>();
    const controller = new AbortController();
    const pipeline = compose(new Bulkhead({ concurrentMax: 1, waitersMax: 1 }));
    const first = pipeline.run(() => gate.promise);
    let started = false;
    const second = outcomeOf(
      pipeline.run(
        () => {
          started = true;
        },
        { signal: controller.signal },
      ),
    );
    controller.abort('left');
    gate.resolve(1);
    expect(await first).toBe(1);
    await settle();
    expect(second.error).toBe('left');
    expect(started).toBe(false);
  });
});

describe('a timeout', () => {
  test('ends the call, aborts its signal, and ignores what comes later', async () => {
    const time = new FakeTime();
    const timeout = new Timeout(time, { timeoutMs: 50, name: 'read' });
    const late = new Deferred<number>();
    let signal: AbortSignal | undefined;
    const outcome = outcomeOf(
      compose(timeout).run((call) => {
        signal = call.signal;
        return late.promise;
      }),
    );
    await time.advance(49);
    expect(outcome.state).toBe('pending');
    await time.advance(1);
    expect(outcome.error).toMatchObject({ code: 'timed-out', message: 'read: no answer within 50 ms' });
    expect(signal?.aborted).toBe(true);
    late.resolve(1);
    await settle();
    expect(outcome.state).toBe('failed');
    expect(timeout.pending).toBe(0);
  });

  test('processes pending responses first after the event loop was blocked', async () => {
    const time = new FakeTime();
    const breaker = new CircuitBreaker(time, { failuresInARow: 1 });
    const pipeline = compose(breaker, new Timeout(time, { timeoutMs: 100 }));
    const answer = new Deferred<number>();
    const [answered, hung] = [answer.promise, new Promise<number>(() => {})].map((of) =>
      outcomeOf(pipeline.run(() => of)),
    );
    time.block(130);
    // Timers run before I/O callbacks.
    await time.advance(0);
    answer.resolve(1);
    await time.advance(29);
    expect([answered!.value, hung!.state, breaker.state]).toEqual([1, 'pending', 'closed']);
    await time.advance(1);
    expect(hung!.error).toMatchObject({ code: 'timed-out' });
  });

  test('fires eventually even if the event loop is always blocked', async () => {
    const time = new FakeTime();
    const hung = outcomeOf(compose(new Timeout(time, { timeoutMs: 100 })).run(() => new Promise(() => {})));
    for (let i = 0; i < 3; i++) {
      time.block(1_000);
      await time.advance(0);
    }
    expect(hung.error).toMatchObject({ code: 'timed-out' });
  });

  test('grants a later call its own grace period after earlier event-loop stalls', async () => {
    const time = new FakeTime();
    const pipeline = compose(new Timeout(time, { timeoutMs: 100 }));
    const hung = outcomeOf(pipeline.run(() => new Promise(() => {})));
    for (let i = 0; i < 2; i++) {
      time.block(1_000);
      await time.advance(0);
    }
    const answer = new Deferred<number>();
    const answered = outcomeOf(pipeline.run(() => answer.promise));
    time.block(1_000);
    await time.advance(0);
    answer.resolve(1);
    await settle();
    expect([hung.state, answered.value]).toEqual(['failed', 1]);
  });

  test('has one timer however many calls run, and keeps none armed for longer than a quarter of a second', async () => {
    const time = new FakeTime();
    const pipeline = compose(new Timeout(time, { timeoutMs: 10_000 }));
    for (let i = 0; i < 1_000; i++) await pipeline.run(async () => i);
    expect(time.armings).toBe(1);
    await time.advance(250);
    expect(time.pending).toBe(0);
  });

  test('ends each of many calls at its own time', async () => {
    const time = new FakeTime();
    const pipeline = compose(new Timeout(time, { timeoutMs: 400 }));
    const ended: number[] = [];
    for (let i = 0; i < 3; i++) {
      pipeline.run(() => new Promise(() => {})).catch(() => ended.push(time.now));
      await time.advance(100);
    }
    await time.advance(1_000);
    expect(ended).toEqual([400, 500, 600]);
  });
});
