import { Instant, WallTime } from '@quorate/patterns/base';
import { describe, expect, test } from 'vitest';
import { simulated } from '../platform/simulated.fixture.ts';
import { actor, failureDetector, idempotent, SagaError, saga } from './index.ts';

describe('saga', () => {
  const trip = 'Rome';
  const done: string[] = [];
  const step = (name: string, error?: Error) => (to: string) => {
    done.push(`${name} ${to}`);
    if (error !== undefined) throw error;
    return name.length;
  };
  test('returns the results of its steps', async () => {
    const results = await saga([[step('fly'), step('stay')], [step('lodge')]], trip);
    expect(results satisfies [number, number]).toEqual([3, 5]);
    const book = async (to: string): Promise<{ id: number; to: string }> => ({ id: 7, to });
    const cancel = (_to: string, { result }: { result: { id: number } | undefined }): unknown => result?.id;
    const [flight, hotel, key] = await saga([[book, cancel], [book], [() => 'key']], trip);
    expect([flight.id + hotel.id, key.length]).toEqual([14, 3]);
  });
  test('compensates in reverse order when a step fails, including the failed step', async () => {
    done.length = 0;
    const failing = saga(
      [
        [step('book'), step('unbook')],
        [step('reserve', new Error('full')), step('release')],
        [step('pay'), step('refund')],
      ],
      trip,
    );
    await expect(failing).rejects.toThrow('step 1 failed (full); the saga was compensated');
    await expect(failing).rejects.toMatchObject({ code: 'undone', outcome: 'not-applied', cause: new Error('full') });
    expect(done).toEqual(['book Rome', 'reserve Rome', 'release Rome', 'unbook Rome']);
  });
  test('passes the result to the compensation, and skips a step whose outcome is not-applied', async () => {
    const undone: unknown[] = [];
    const refused = Object.assign(new Error('refused'), { outcome: 'not-applied' });
    const failing = saga(
      [
        [() => 'ticket 7', (_trip, { result }) => void undone.push(result)],
        [() => Promise.reject(refused), () => void undone.push('never')],
      ],
      trip,
    );
    await expect(failing).rejects.toThrow(SagaError);
    expect(undone).toEqual(['ticket 7']);
  });
  test('retries a compensation, and reports the saga as stuck if it keeps failing', () =>
    simulated(async (env) => {
      let tries = 0;
      const cancel = (): never => {
        tries += 1;
        throw new Error('away');
      };
      const failing = saga([[() => 1, cancel], [() => Promise.reject(new Error('full'))]], trip, {
        env,
        undoAttemptsMax: 4,
      });
      await expect(failing).rejects.toThrow('cancel failed (away); earlier steps were not compensated');
      expect(tries).toBe(4);
    }));
  test('treats a Response that is not ok as a failure', async () => {
    const undone: string[] = [];
    const answer = (status: number) => () => new Response(null, { status });
    const pay = (status: number) =>
      saga(
        [
          [() => 1, () => void undone.push('book')],
          [answer(status), () => void undone.push(`pay ${status}`)],
        ],
        trip,
      );
    await expect(pay(402)).rejects.toThrow('the response has HTTP status 402');
    await expect(pay(503)).rejects.toThrow('the response has HTTP status 503');
    expect(undone).toEqual(['book', 'pay 503', 'book']);
  });
  test('compensates when it is aborted', async () => {
    const controller = new AbortController();
    const undone: string[] = [];
    const aborted = saga(
      [
        [() => controller.abort(new Error('changed my mind')), () => void undone.push('first')],
        [() => undone.push('never'), () => undefined],
      ],
      trip,
      { signal: controller.signal },
    );
    await expect(aborted).rejects.toMatchObject({ code: 'undone', cause: new Error('changed my mind') });
    expect(undone).toEqual(['first']);
  });
  test('rejects an invalid step and names its index', async () => {
    await expect(saga([[step('a')], ['b' as never]], trip)).rejects.toThrow(
      "saga: the action of step 1 must be a function, not 'b'",
    );
  });
});

describe('idempotent', () => {
  test('runs once per key, and duplicates get the same result', async () => {
    const once = idempotent();
    let charges = 0;
    const charge = async (): Promise<number> => ++charges;
    expect(await Promise.all([once('a', charge), once('a', charge), once('b', charge)])).toEqual([1, 1, 2]);
    expect(await once('a', charge)).toBe(1);
  });
  test('replays an error, unless its outcome is not-applied', async () => {
    const once = idempotent();
    let calls = 0;
    const fail = (outcome: string) => () => {
      calls += 1;
      throw Object.assign(new Error(`failure ${calls}`), { outcome });
    };
    await expect(once('a', fail('unknown'))).rejects.toThrow('failure 1');
    await expect(once('a', fail('unknown'))).rejects.toThrow('failure 1');
    await expect(once('b', fail('not-applied'))).rejects.toThrow('failure 2');
    expect(await once('b', () => 'done')).toBe('done');
  });
  test('gives each caller its own Response, and does not store a 4xx response', async () => {
    const once = idempotent();
    const ask = (): Promise<Response> => once('a', () => new Response('tea'));
    expect(await Promise.all([ask(), ask()].map(async (answer) => (await answer).text()))).toEqual(['tea', 'tea']);
    expect(await (await ask()).text()).toBe('tea');
    expect((await once('b', () => new Response(null, { status: 429 }))).status).toBe(429);
    expect((await once('b', () => new Response(null, { status: 201 }))).status).toBe(201);
  });
  test('evicts results after keepMs, or beyond keysMax', () =>
    simulated(async (env, sleep) => {
      let calls = 0;
      const work = (): number => ++calls;
      const once = idempotent({ env, keepMs: 1_000, keysMax: 2 });
      expect(await once('a', work)).toBe(1);
      await sleep(1_001);
      expect(await once('a', work)).toBe(2);
      await once('b', work);
      await once('c', work);
      expect(await once('a', work)).toBe(5);
    }));
});

describe('failureDetector', () => {
  test('suspects a silent peer, and allows more time for one with a longer heartbeat interval', () =>
    simulated(async (env, sleep) => {
      const peers = failureDetector({ env });
      for (let second = 0; second < 120; second++) {
        peers.heartbeat('often');
        if (second % 10 === 0) peers.heartbeat('seldom');
        await sleep(1_000);
      }
      expect(peers.suspects()).toEqual([]);
      await sleep(8_000);
      expect(peers.suspects()).toEqual(['often']);
      expect([peers.isAlive('seldom'), peers.isAlive('often'), peers.isAlive('stranger')]).toEqual([
        true,
        false,
        false,
      ]);
      peers.remove('often');
      expect(peers.suspects()).toEqual([]);
    }));
});

test('a failure detector does not suspect peers for time during which its own process was paused', () => {
  let now = 0;
  let armed: { readonly when: number; readonly fn: () => void } | undefined;
  const env = {
    clock: { monotonic: () => Instant.of(now), wall: () => WallTime.of(now) },
    timers: {
      at: (when: Instant, fn: () => void) => {
        armed = { when, fn };
        return { [Symbol.dispose]: () => undefined };
      },
    },
    random: { stream: () => expect.fail('nothing is drawn') },
  };
  const peers = failureDetector({ env });
  const pass = (ms: number): void => {
    for (const end = now + ms; now < end; now += 100) if (armed !== undefined && armed.when <= now) armed.fn();
  };
  for (let second = 0; second < 20; second++) {
    peers.heartbeat('b');
    pass(1_000);
  }
  now += 60_000;
  expect(peers.suspects()).toEqual([]);
  pass(10_000);
  expect(peers.suspects()).toEqual(['b']);
});

describe('actor', () => {
  const handlers = {
    deposit: (state: { balance: number }, amount: number) => ({ balance: state.balance + amount }),
    async withdraw(state: { balance: number }, amount: number) {
      await Promise.resolve();
      if (amount > state.balance) throw new RangeError('not enough');
      return { balance: state.balance - amount };
    },
  };
  test('handles one call at a time, even with asynchronous handlers', async () => {
    const account = actor({ balance: 0 }, handlers);
    const states = await Promise.all([account.deposit(5), account.withdraw(3), account.deposit(1)]);
    expect(states).toEqual([{ balance: 5 }, { balance: 2 }, { balance: 3 }]);
  });
  test('keeps its state when a handler throws, and rejects with that error', async () => {
    const account = actor({ balance: 1 }, handlers);
    await expect(account.withdraw(3)).rejects.toThrow(new RangeError('not enough'));
    expect(await account.deposit(0)).toEqual({ balance: 1 });
  });
  test('infers its method types from the handlers', () => {
    const account = actor(
      { balance: 1 },
      { deposit: (state, amount: number) => ({ balance: state.balance + amount }) },
    );
    const call: (amount: number) => Promise<{ balance: number }> = account.deposit;
    // @ts-expect-error: the argument is a number.
    const wrong: (amount: string) => Promise<{ balance: number }> = account.deposit;
    expect([call, wrong]).toHaveLength(2);
  });
  test('rejects a handler named "then"', () => {
    expect(() => actor(1, { then: (state) => state })).toThrow('a handler cannot be named "then"');
  });
});
