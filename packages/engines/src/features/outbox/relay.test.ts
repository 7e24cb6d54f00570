import { AsyncLocalStorage } from 'node:async_hooks';
import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { expect, test, vi } from 'vitest';
import { MemoryBackend, memory } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

function simulated<T>(run: (env: Env) => Promise<T>): Promise<T> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  return world.settle(node.call(run), 7_200_000);
}

test('a delivery that outlasts close() is aborted before another instance can repeat it', () =>
  simulated(async (env) => {
    const shared = memory(env);
    const outbox = shared.outbox();
    await outbox.send(undefined, { key: 'a', body: 1 });
    let told: AbortSignal | undefined;
    const relaying = outbox.relay(({ signal }) => {
      told = signal;
      return new Promise(() => {});
    });
    await sleep(env, 500);
    await shared.close({ timeoutMs: 1000 });
    expect(told?.reason).toMatchObject({ code: 'closed' });
    await relaying;
    expect(await shared.outboxes()).toMatchObject([{ waiting: 1 }]);
  }));

test.each([
  [90_000, 90_000],
  [10, 1000],
  [Number.POSITIVE_INFINITY, 3_600_000],
  [Number.NaN, 1000],
  ['90000', 1000],
])('after an error with a retryAfterMs of %o, a message is retried in %d ms', (retryAfterMs, expectedMs) =>
  simulated(async (env) => {
    const outbox = memory(env).outbox();
    await outbox.send(undefined, { key: 'a', body: 1 });
    const controller = new AbortController();
    const times: number[] = [];
    const deliver = (): void => {
      if (times.push(env.clock.monotonic()) === 1) throw Object.assign(new Error('busy'), { retryAfterMs });
      controller.abort();
    };
    await outbox.relay(deliver, { signal: controller.signal });
    expect(times[1]! - times[0]!).toBeCloseTo(expectedMs, -1);
  }),
);

test('the failed attempts of a message outlast its relays, until it is redriven or delivered', () =>
  simulated(async (env) => {
    const backend = new MemoryBackend(env);
    const open = () => new Coordinator<never>(backend, env, undefined, { onWarning() {} });
    const attempts: number[] = [];
    const relayBriefly = async (isDown: boolean): Promise<void> => {
      const shared = open();
      const deliver = ({ attempt }: { attempt: number }): void => {
        attempts.push(attempt);
        if (isDown) throw new Error('down');
      };
      const relaying = shared.outbox().relay(deliver, { attemptsMax: 3, retryDelayMs: () => 60_000 });
      await sleep(env, 300);
      await shared.close();
      await relaying;
    };
    const outbox = open().outbox();
    await outbox.send(undefined, { key: 'a', body: 1 });
    for (let relays = 0; relays < 4; relays++) await relayBriefly(true);
    expect({ attempts, dead: await outbox.deadLetters() }).toMatchObject({ attempts: [1, 2, 3], dead: [{ key: 'a' }] });
    await outbox.redrive('a');
    for (const isDown of [true, false]) await relayBriefly(isDown);
    const records = await backend.records.list('outbox-attempts/');
    expect({ attempts, records }).toEqual({ attempts: [1, 2, 3, 1, 2], records: [] });
  }));

test('a slow key with more messages than the buffer holds delays no other key, and keeps its order', () =>
  simulated(async (env) => {
    const outbox = memory(env).outbox<number>();
    const slow = Array.from({ length: 5200 }, (_, body) => ({ key: 'slow', body }));
    await outbox.send(undefined, ...slow, { key: 'other', body: -1 });
    const controller = new AbortController();
    const bodies: number[] = [];
    await outbox.relay(
      async ({ body }) => {
        if (bodies.push(body) < 10) await sleep(env, 100);
        if (bodies.length > slow.length) controller.abort();
      },
      { signal: controller.signal },
    );
    expect(bodies.indexOf(-1)).toBe(1);
    expect(bodies.filter((body) => body >= 0)).toEqual(slow.map(({ body }) => body));
  }));

test('a relay that may not delete delivered messages rejects with the reason', () =>
  simulated(async (env) => {
    const engine = new MemoryBackend(env);
    engine.outboxes.remove = () => Promise.reject(new EngineError('refused', 'permission denied'));
    const outbox = new Coordinator(engine, env).outbox();
    await outbox.send(undefined, { key: 'a', body: 1 });
    await expect(outbox.relay(() => {})).rejects.toThrow('permission denied');
  }));

test('a relay buffers only a few large messages', () =>
  simulated(async (env) => {
    const engine = new MemoryBackend(env);
    const read = engine.outboxes.read.bind(engine.outboxes);
    let count = 0;
    engine.outboxes.read = async (...asked) => {
      const found = await read(...asked);
      count += found.length;
      return found;
    };
    const shared = new Coordinator(engine, env);
    const body = 'x'.repeat(999_998);
    for (let key = 0; key < 50; key++) await shared.outbox().send(undefined, { key: `${key}`, body });
    void shared.outbox().relay(() => sleep(env, 5000), { concurrentMax: 1 });
    await sleep(env, 2000);
    expect(count).toBe(32);
    await shared.close();
  }));

test('a slow key with large messages delays no other key, however many small messages fail', () =>
  simulated(async (env) => {
    const shared = memory(env);
    const outbox = shared.outbox<string>();
    for (let key = 0; key < 100; key++) await outbox.send(undefined, { key: `${key}`, body: 'fails' });
    const body = 'x'.repeat(1_000_000);
    for (let count = 0; count < 50; count++) await outbox.send(undefined, { key: 'slow', body });
    let hasCome = false;
    void outbox.relay(async ({ key, body }) => {
      if (body === 'fails') throw new Error('away');
      if (key === 'slow') await sleep(env, 5000);
      else hasCome = true;
    });
    await sleep(env, 1000);
    await outbox.send(undefined, { key: 'well', body: 'tea' });
    await sleep(env, 1000);
    expect(hasCome).toBe(true);
    await shared.close();
  }));

test.each([0, 200, 700, 5000])(
  'messages stay in order if the response to dead-lettering is lost and the key is retried %i ms later',
  (retryMs) =>
    simulated(async (env) => {
      const engine = new MemoryBackend(env);
      const park = engine.outboxes.park.bind(engine.outboxes);
      engine.outboxes.park = async (...asked) => {
        engine.outboxes.park = park;
        await park(...asked);
        throw new EngineError('unavailable', 'the connection broke');
      };
      const shared = new Coordinator(engine, env);
      const outbox = shared.outbox<number>();
      const send = (body: number): Promise<unknown> => outbox.send(undefined, { key: 'k', body });
      for (const body of [1, 2, 3]) await send(body);
      const bodies: number[] = [];
      let isAway = true;
      const deliver = ({ body }: { body: number }): void => {
        if (isAway) throw new Error('away');
        bodies.push(body);
      };
      void outbox.relay(deliver, { attemptsMax: 1, retryDelayMs: () => 3000 });
      while ((await outbox.deadLetters()).length === 0) await sleep(env, 10);
      await sleep(env, retryMs);
      await outbox.redrive('k');
      await sleep(env, 10_000);
      expect(await outbox.deadLetters()).toMatchObject([{ body: 1 }]);
      isAway = false;
      await send(4);
      await sleep(env, 10_000);
      expect(bodies).toEqual([]);
      await outbox.redrive('k');
      await sleep(env, 10_000);
      expect(bodies).toEqual([1, 2, 3, 4]);
      await shared.close();
    }),
);

test.each([2600, 4900])('a slow key delays no other key while %i keys fail', (failing) =>
  simulated(async (env) => {
    const shared = memory(env);
    const outbox = shared.outbox<string>();
    const away = Array.from({ length: failing }, (_, key) => ({ key: `${key}`, body: 'fails' }));
    await outbox.send(undefined, ...away, ...Array.from({ length: 6000 }, () => ({ key: 'slow', body: 'lasts' })));
    await outbox.send(undefined, { key: 'well', body: 'tea' });
    let hasCome = false;
    void outbox.relay(async ({ body }) => {
      if (body === 'fails') throw new Error('away');
      if (body === 'lasts') await sleep(env, 50);
      else hasCome = true;
    });
    await sleep(env, 900);
    expect(hasCome).toBe(true);
    await shared.close();
  }),
);

test.each([
  ['is lost in a failover is delivered again', async () => {}, [1, 1]],
  ['fails for a minute is delivered once', () => Promise.reject(new EngineError('unavailable', 'it only reads')), [1]],
])('a message whose deletion %s, and the outbox ends up empty', (_what, instead, expected) =>
  simulated(async (env) => {
    const engine = new MemoryBackend(env);
    const remove = engine.outboxes.remove.bind(engine.outboxes);
    const until = env.clock.monotonic() + 60_000;
    const bodies: number[] = [];
    engine.outboxes.remove = (...asked) =>
      bodies.length === 1 && env.clock.monotonic() < until ? instead() : remove(...asked);
    const shared = new Coordinator(engine, env);
    await shared.outbox().send(undefined, { key: 'a', body: 1 });
    void shared.outbox<number>().relay(({ body }) => void bodies.push(body));
    await sleep(env, 90_000);
    expect(bodies).toEqual(expected);
    expect(await shared.outboxes()).toEqual([]);
    await shared.close();
  }),
);

test('the delivered messages of a key are deleted before its next message is dead-lettered', () =>
  simulated(async (env) => {
    const engine = new MemoryBackend(env);
    const shared = new Coordinator(engine, env);
    vi.spyOn(engine.outboxes, 'remove').mockImplementationOnce(() => sleep(env, 5000));
    const outbox = shared.outbox('x');
    await outbox.send(undefined, { key: 'a', body: 'good' }, { key: 'a', body: 'bad' });
    void outbox.relay(({ body }) => {
      if (body === 'bad') throw Object.assign(new Error('too large'), { retryable: false });
    });
    await sleep(env, 1000);
    expect(await engine.outboxes.list()).toEqual([{ name: 'x', waiting: 0, parked: 1 }]);
    await shared.close();
  }));

test('a restarted relay dead-letters nothing that its predecessor had queued', () =>
  simulated(async (env) => {
    const engine = new MemoryBackend(env);
    const shared = new Coordinator(engine, env);
    const park = engine.outboxes.park.bind(engine.outboxes);
    const later = async (...given: Parameters<typeof park>) => {
      await sleep(env, 10);
      return (await park(...given)) !== false;
    };
    vi.spyOn(engine.outboxes, 'park')
      .mockImplementation(later)
      .mockImplementationOnce((): Promise<boolean> => sleep(env, 10).then(() => false));
    const [outbox, refused] = [shared.outbox('x'), new Set<string>()];
    await outbox.send(undefined, ...[...'abcde'].map((key) => ({ key, body: 1 })));
    void outbox.relay(async ({ key }) => {
      if (refused.has(key)) return sleep(env, 100);
      refused.add(key);
      throw Object.assign(new Error('refused'), { retryable: false });
    });
    await sleep(env, 1000);
    expect(await engine.outboxes.list()).toEqual([]);
    await shared.close();
  }));

test('many pending dead letters delay no other key, are written once each, and stop at close', () =>
  simulated(async (env) => {
    const engine = new MemoryBackend(env);
    const shared = new Coordinator(engine, env);
    const park = vi
      .spyOn(engine.outboxes, 'park')
      .mockImplementation((): Promise<boolean> => sleep(env, 10).then(() => true));
    const [outbox, delivered] = [shared.outbox('x'), vi.fn()];
    const sendBad = (of: string) =>
      outbox.send(undefined, ...Array.from({ length: 500 }, (_, i) => ({ key: of + i, body: 0 })));
    await sendBad('a');
    void outbox.relay(({ body }) => (body === 0 ? Promise.reject(new Error('away')) : delivered()), {
      attemptsMax: 1,
      runMaxMs: 1000,
    });
    await sleep(env, 500);
    await outbox.send(undefined, { key: 'good', body: 1 });
    await sleep(env, 200);
    expect(delivered).toHaveBeenCalledOnce();
    await sleep(env, 6000);
    expect(park).toHaveBeenCalledTimes(500);
    await sendBad('b');
    await sleep(env, 500);
    await shared.close();
    park.mockClear();
    await sleep(env, 6000);
    expect(park).not.toHaveBeenCalled();
  }));

test('deliveries run in the async context of relay(), whichever context fires its timers', () =>
  simulated(async (env) => {
    const tenant = new AsyncLocalStorage<string>();
    const shared = memory({
      ...env,
      timers: { at: (when, fire) => env.timers.at(when, () => tenant.run('other', fire)) },
    });
    const [outbox, seen] = [shared.outbox('x'), [] as unknown[]];
    void tenant.run('relay', () => outbox.relay(() => void seen.push(tenant.getStore())));
    await sleep(env, 1000);
    await outbox.send(undefined, { key: 'a', body: 1 });
    await sleep(env, 1000);
    expect(seen).toEqual(['relay']);
    await shared.close();
  }));

test.each([
  ['takes longer than runMaxMs', () => 600, 10_000],
  ['is slow for reads of any size', () => 5500, 60_000],
  ['is behind a slow link', (count: number) => 12 * count, 40_000],
  ['has large messages behind a slow link', (count: number) => 750 * count, 2_000_000],
])('every message is delivered from a store that %s', (_what, takesMs, withinMs) =>
  simulated(async (env) => {
    const engine = new MemoryBackend(env);
    const shared = new Coordinator(engine, env);
    const read = engine.outboxes.read.bind(engine.outboxes);
    vi.spyOn(engine.outboxes, 'read').mockImplementation(async (...given) => {
      const found = await read(...given);
      await sleep(env, takesMs(found.length));
      return found;
    });
    const [outbox, deliver] = [shared.outbox('x'), vi.fn()];
    await outbox.send(undefined, ...Array.from({ length: 1500 }, (_, i) => ({ key: `${i}`, body: 0 })));
    void outbox.relay(deliver, { runMaxMs: 500 });
    await sleep(env, withinMs);
    expect(deliver).toHaveBeenCalledTimes(1500);
    await shared.close();
  }),
);
