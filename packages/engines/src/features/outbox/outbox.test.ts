import { World } from '@quorate/sim/world';
import { seedsOfTier } from '@quorate-private/tools/seeds';
import { describe, expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import type { Backend } from '../../ports/backend.ts';
import { sleep } from '../../runtime/async/time.ts';
import { checkDeliveries } from './deliveries.fixture.ts';

describe('an outbox', () => {
  test('delivers every message in order per key, despite pauses, crashes and lost messages', async () => {
    let repeated = 0;
    const seeds = seedsOfTier({ fixed: 5, added: 40 });
    for (const seed of seeds) repeated += await checkDeliveries(BigInt(seed));
    expect(repeated).toBeGreaterThan(seeds.length);
  });

  test('stops by finishing the deliveries in flight and starting no others', async () => {
    const world = new World({ seed: 1n });
    const node = world.node('a');
    node.start(() => {});
    const seen: unknown[] = [];
    const run = node.call(async (env) => {
      const shared = memory(env);
      const outbox = shared.outbox('x');
      await outbox.send(undefined, { key: 'a', body: 1 }, { key: 'a', body: 2 }, { key: 'b', body: 3 });
      const relaying = outbox.relay(async ({ body, signal }) => {
        await sleep(env, 1000);
        seen.push([body, signal.aborted]);
      });
      await sleep(env, 500);
      await shared.close();
      await relaying;
      seen.push('ended');
      await memory(env);
    });
    await world.settle(run, 60_000);
    expect(seen).toEqual([[1, false], [3, false], 'ended']);
  });

  test('does not let an unreachable receiver with a large backlog delay other keys', async () => {
    const world = new World({ seed: 1n });
    const node = world.node('a');
    node.start(() => {});
    let isAway = true;
    const seen: unknown[] = [];
    const run = node.call(async (env) => {
      const outbox = memory(env).outbox<number>();
      const many = Array.from({ length: 8000 }, (_, body) => ({ key: 'away', body }));
      await outbox.send(undefined, ...many, { key: 'here', body: -1 });
      const controller = new AbortController();
      const deliver = ({ key, body }: { key: string; body: number }): void => {
        if (key === 'away' && isAway) throw new Error('nobody is there');
        seen.push(body);
        if (body === 7999) controller.abort();
      };
      const relaying = outbox.relay(deliver, { signal: controller.signal });
      await sleep(env, 5000);
      expect(seen).toEqual([-1]);
      isAway = false;
      await relaying;
    });
    await world.settle(run, 600_000);
    expect(seen).toEqual([-1, ...Array.from({ length: 8000 }, (_, i) => i)]);
  });

  test('catches up on thousands of keys after an outage with few reads and no duplicates', () =>
    simulated(async (shared, env, { outboxes }) => {
      const [keys, rounds] = [2000, 3];
      const outbox = shared.outbox<number>();
      const messages = Array.from({ length: keys * rounds }, (_, body) => ({ key: `k${body % keys}`, body }));
      await outbox.send(undefined as never, ...messages);
      const search = outboxes.readOf.bind(outboxes);
      const searches = vi
        .spyOn(outboxes as Required<typeof outboxes>, 'readOf')
        .mockImplementation(async (...parameters) => {
          await sleep(env, 5);
          return search(...parameters);
        });
      const backAt = env.clock.monotonic() + 5000;
      const seen = new Map<string, number[]>();
      let count = 0;
      const controller = new AbortController();
      await outbox.relay(({ key, body }) => {
        if (env.clock.monotonic() < backAt) throw new Error('nobody is there');
        seen.set(key, [...(seen.get(key) ?? []), Math.floor(body / keys)]);
        if (++count === messages.length) controller.abort();
      }, controller);
      expect([...seen.values()]).toEqual(Array.from({ length: keys }, () => [0, 1, 2]));
      expect(searches.mock.calls.filter(([, , , of]) => of !== undefined).length).toBeLessThan(keys / 10);
    }));

  test('aborts a delivery that hangs, and retries it', async () => {
    const world = new World({ seed: 1n });
    const node = world.node('a');
    node.start(() => {});
    const seen: unknown[] = [];
    const run = node.call(async (env) => {
      const outbox = memory(env).outbox();
      await outbox.send(undefined, { key: 'a', body: { n: 1 } });
      const controller = new AbortController();
      const deliver = ({ attempt, body, signal }: { attempt: number; body: unknown; signal: AbortSignal }) => {
        signal.addEventListener('abort', () => seen.push(signal.reason.code));
        seen.push([attempt, body]);
        if (attempt === 2) controller.abort();
        return attempt === 1 ? new Promise(() => {}) : undefined;
      };
      await outbox.relay(deliver, { runMaxMs: 1000, signal: controller.signal });
    });
    await world.settle(run, 60_000);
    expect(seen).toEqual([[1, { n: 1 }], 'timed-out', [2, { n: 1 }]]);
  });

  test('dead-letters a message with its error, whatever value is thrown', async () => {
    const world = new World({ seed: 1n });
    const node = world.node('a');
    node.start(() => {});
    const thrown: Record<string, unknown> = {
      fetch: new TypeError('fetch failed', { cause: new Error('no route') }),
      nobody: Object.create(null),
    };
    const parked = node.call(async (env) => {
      const outbox = memory(env).outbox();
      await outbox.send(undefined, ...Object.keys(thrown).map((key) => ({ key, body: 1 })));
      void outbox.relay(({ key }) => Promise.reject(thrown[key]), { attemptsMax: 1 });
      await sleep(env, 1000);
      return outbox.deadLetters();
    });
    expect((await world.settle(parked, 60_000)).map(({ key, why }) => [key, why])).toEqual([
      ['fetch', 'fetch failed: no route'],
      ['nobody', 'an object that cannot be shown'],
    ]);
  });

  test.each<[string, () => number, number]>([
    ['a negative delay', () => -5, 3],
    ['no number', () => Number.NaN, 2],
    ['an error', () => JSON.parse('soon'), 2],
  ])('retries a message although retryDelayMs returns %s', async (_what, retryDelayMs, attempts) => {
    const world = new World({ seed: 1n });
    const node = world.node('a');
    node.start(() => {});
    const tried = node.call(async (env) => {
      const outbox = memory(env).outbox();
      await outbox.send(undefined, { key: 'a', body: 1 });
      let count = 0;
      const fail = (): never => {
        count += 1;
        throw new Error('no route');
      };
      void outbox.relay(fail, { attemptsMax: 3, retryDelayMs });
      // The default delays are 1 and 2 seconds.
      await sleep(env, 2000);
      return count;
    });
    expect(await world.settle(tried, 60_000)).toBe(attempts);
  });

  test('rejects invalid arguments and backends without transactions', async () => {
    const shared = memory();
    const outbox = shared.outbox();
    await expect(outbox.send(undefined, { key: 'a', body: () => {} })).rejects.toThrow('body is a function');
    await expect(outbox.send(undefined, { key: 'a', body: Symbol() })).rejects.toThrow('body is a symbol');
    await expect(outbox.send(undefined, { key: 'a\0', body: 1 })).rejects.toThrow('key must not contain');
    await expect(outbox.relay('http://x' as never)).rejects.toThrow('deliver must be a function');
    await expect(outbox.relay(() => {}, { runMaxMs: 0 })).rejects.toThrow('runMaxMs must be a number > 0');
    await expect(outbox.relay(() => {}, { retryDelayMs: 5 as never })).rejects.toThrow(
      'retryDelayMs must be a function, not 5',
    );
    const whenPoisoned = 'skipp' as never;
    await expect(outbox.relay(() => {}, { whenPoisoned })).rejects.toThrow("whenPoisoned must be 'hold-key' or 'skip'");
    await expect(outbox.send({ key: 'a', body: 1 } as never)).rejects.toThrow('send() needs the transaction first');
    await expect(outbox.send(undefined, [] as never)).rejects.toThrow('send(tx, ...messages)');
    const { name, guarantees, leases, records, logs } = shared.backend;
    const engine: Backend = { name, guarantees, leases, records, logs };
    expect(() => new Coordinator(engine, {} as never).outbox()).toThrow('memory does not support outboxes');
  });
});

test('deadLetters() rejects a limit that is not an integer', async () => {
  await expect(memory().outbox('x').deadLetters({ limit: 1.5 })).rejects.toMatchObject({ code: 'invalid-argument' });
});

test('a body that is not JSON is dead-lettered immediately, and listed as a string', () =>
  simulated(async (shared, env, { outboxes }) => {
    await outboxes.append(undefined as never, 'x', [{ id: '1', key: 'k', body: '{typo' }]);
    void shared.outbox('x').relay(() => {});
    await sleep(env, 1000);
    expect(await shared.outbox('x').deadLetters()).toMatchObject([{ key: 'k', body: '{typo' }]);
    await shared.close();
  }));

test('refuses message properties other than key and body', async () => {
  await using shared = memory();
  const message = { key: '7', body: 1, delayMs: 1000 };
  await expect(shared.outbox().send(undefined as never, { key: '7', body: 0 }, message)).rejects.toMatchObject({
    code: 'invalid-argument',
    message: expect.stringContaining('delayMs'),
  });
});

test("a dead letter's error details last until it is dropped", () =>
  simulated(async (shared, env, { records }) => {
    const outbox = shared.outbox('x');
    void outbox.relay(() => Promise.reject(Object.assign(new TypeError('no address'), { retryable: false })));
    await outbox.send(undefined, { key: 'a', body: 1 }, { key: 'b', body: 2 });
    await sleep(env, 1000);
    await outbox.drop('a');
    expect(await outbox.deadLetters()).toMatchObject([{ key: 'b', errorDetails: { name: 'TypeError' } }]);
    expect(await records.list('outbox-error/')).toHaveLength(1);
    await shared.close();
  }));
