import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { LossyLink } from '../../backends/memory/lossy-link.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { RelayOptions } from './outbox.ts';

const upTo = (length: number): number[] => Array.from({ length }, (_, i) => i);
const never = (): Promise<never> => new Promise(() => {});

interface Process {
  readonly env: Env;
  /** Crashes the process after this time. It is then restarted. */
  die(afterMs: number): void;
  standStill(ms: number): void;
}

interface Scenario {
  readonly seed?: bigint;
  readonly count?: number;
  readonly instances?: number;
  readonly options?: RelayOptions;
  /** The behaviour of particular deliveries, by message body. All others succeed. */
  readonly special: Readonly<Record<number, (process: Process) => Promise<unknown>>>;
}

/** Relays `count` messages, each with its own key. */
async function simulate({ seed = 1n, count = 30, instances = 3, options = {}, special }: Scenario) {
  using _ = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const world = new World({ seed });
  const random = world.stream('links');
  const server = world.node('server');
  let engine!: MemoryBackend;
  server.start((env) => {
    engine = new MemoryBackend(env);
  });
  await world.run({ forMs: 1 });
  const outbox = new Coordinator(engine, server.env).outbox<number>();
  await world.settle(
    server.call(() => outbox.send(undefined, ...upTo(count).map((body) => ({ key: `${body}`, body })))),
  );
  const taken = new Set<number>();
  let crashes = 0;
  const [isLost, delayMs] = [() => false, () => random.below(20)];
  for (const node of upTo(instances).map((i) => world.node(`instance ${i}`))) {
    node.start((env) => {
      let isDying = false;
      const die = (afterMs: number): void => {
        if (!isDying) world.at(world.nowMs + afterMs, 'death', () => node.restart());
        if (!isDying) crashes += 1;
        isDying = true;
      };
      const standStill = (ms: number): void => void world.at(world.nowMs, 'computes', () => node.pause(ms));
      const deliver = ({ body }: { body: number }): Promise<unknown> =>
        special[body]?.({ env, die, standStill }) ?? sleep(env, 50 + random.below(300)).then(() => taken.add(body));
      const shared = new Coordinator(new LossyLink(env, server, isLost, delayMs).before(engine), env);
      return shared.outbox<number>().relay(deliver, options);
    });
  }
  await world.run({ forMs: 600_000 });
  const parked = (await world.settle(server.call(() => outbox.deadLetters()))).map(({ body }) => body);
  return { crashes, parked: parked.sort((a, b) => a - b), taken: taken.size };
}

const kills =
  (afterMs: number) =>
  ({ die }: Process): Promise<never> => {
    die(afterMs);
    return never();
  };

test.each([0, 200, 20_000])(
  'a message that crashes its process after %d ms is dead-lettered, and no other is',
  async (afterMs) => {
    for (let seed = 1n; seed <= 5n; seed++)
      expect(await simulate({ seed, special: { 13: kills(afterMs) } })).toEqual({
        crashes: 5,
        parked: [13],
        taken: 29,
      });
  },
);

test.each([0, 100, 900])(
  'a message that fails and crashes its process %d ms later is dead-lettered',
  async (afterMs) => {
    const fails = ({ die }: Process): Promise<never> => {
      die(afterMs);
      return Promise.reject(new Error('broken stream'));
    };
    for (let seed = 1n; seed <= 5n; seed++)
      expect(await simulate({ seed, special: { 0: fails } })).toMatchObject({ parked: [0], taken: 29 });
  },
);

test('a poison message is found behind keys that hang', async () => {
  const special = { ...upTo(10).map(() => never), 13: kills(0) };
  expect(await simulate({ special })).toEqual({ crashes: 5, parked: [13], taken: 19 });
});

test('a poison message is found behind many that are refused', async () => {
  const special = { ...upTo(110).map(() => () => Promise.reject(new Error('away'))), 110: kills(0) };
  expect(await simulate({ count: 120, special })).toEqual({ crashes: 5, parked: [110], taken: 9 });
});

test('each of several poison messages costs three crashes', async () => {
  const special = Object.fromEntries(upTo(10).map((i) => [i, kills(0)]));
  expect(await simulate({ special })).toEqual({ crashes: 2 + 3 * 10, parked: upTo(10), taken: 20 });
});

test('a message that blocks the only instance beyond its lease is dead-lettered', async () => {
  const computes = async ({ env, standStill }: Process): Promise<never> => {
    standStill(15_000);
    await sleep(env, 10);
    throw new Error('aborted');
  };
  expect(await simulate({ instances: 1, special: { 0: computes } })).toEqual({ crashes: 0, parked: [0], taken: 29 });
});

test('attemptsMax sets how many isolated deliveries of a message may crash', async () => {
  expect(await simulate({ options: { attemptsMax: 1 }, special: { 13: kills(0) } })).toMatchObject({ crashes: 3 });
});

const RECORD = '{"relays":2,"blamed":{"7 5f0c2d1e9a7b4c3d2e1f0a9b":1},"turn":"9 0a9b5f0c2d1e9a7b4c3d2e1f"}';

/** Returns when each of `count` messages was first attempted by a relay that finds this crash record. */
function afterCrashRecord(note: string, count: number, takesMs: (body: number) => number) {
  return simulated(async (shared, env, engine) => {
    using warned = vi.spyOn(process, 'emitWarning').mockReturnValue();
    await engine.records.put('outbox/mail', new TextEncoder().encode(note), 0n);
    const outbox = shared.outbox<number>('mail');
    await outbox.send(undefined, ...upTo(count).map((body) => ({ key: `${body}`, body })));
    const since = env.clock.monotonic();
    const begunMs: number[] = [];
    void outbox.relay(({ body }) => {
      begunMs[body] ??= Math.round(env.clock.monotonic() - since);
      return sleep(env, takesMs(body));
    });
    await sleep(env, 61_000);
    expect(await engine.records.list('outbox/')).toEqual([]);
    await shared.close();
    return { begunMs, isTold: warned.mock.calls.some(([text]) => `${text}`.includes('one at a time')) };
  });
}

test.each([
  ['of two crashed relays', RECORD, [0, 100, 200]],
  ['of one', RECORD.replace('"relays":2', '"relays":1'), [0, 0, 0]],
  ['that is not JSON', '{', [0, 0, 0]],
  ['that is null', 'null', [0, 0, 0]],
])('a crash record %s decides whether deliveries are isolated, with a warning', async (_what, note, begunMs) => {
  expect(await afterCrashRecord(note, 3, () => 100)).toEqual({ begunMs, isTold: note === RECORD });
});

test('a receiver that hangs delays the other isolated deliveries for its own time slice only', async () => {
  expect((await afterCrashRecord(RECORD, 3, (body) => (body === 0 ? 1e6 : 100))).begunMs).toEqual([0, 2500, 2600]);
});

test('other work waits for an isolated delivery that outlasts its time slice, and later messages do not', () =>
  simulated(async (shared, env, engine) => {
    using _ = vi.spyOn(process, 'emitWarning').mockReturnValue();
    await engine.records.put('outbox/mail', new TextEncoder().encode(RECORD), 0n);
    const [outbox, queue] = [shared.outbox<string>('mail'), shared.queue('jobs')];
    const events: string[] = [];
    await outbox.send(undefined, { key: 'a', body: 'slow' });
    void outbox.relay(async ({ body }) => {
      await sleep(env, body === 'slow' ? 10_000 : 100);
      events.push(body);
    });
    await sleep(env, 4000);
    queue.work(() => void events.push('job'));
    await queue.add({});
    await outbox.send(undefined, { key: 'b', body: 'later' });
    await sleep(env, 7000);
    expect(events).toEqual(['later', 'slow', 'job']);
    await shared.close();
  }));

test('many receivers that hang delay the others for at most a minute', async () => {
  expect((await afterCrashRecord(RECORD, 40, () => 1e6)).begunMs.at(39)).toBe(60_000);
});

test('deliveries are concurrent again once the oldest messages have had their time slices', async () => {
  expect((await afterCrashRecord(RECORD, 190, () => 100)).begunMs.at(189)).toBe(12_800);
});

test.each([
  ['refused', () => Promise.reject(new EngineError('refused', 'permission denied'))],
  ['not answered', never],
])('messages are delivered even if the crash record is %s', (_what, put) =>
  simulated(async (shared, _env, engine) => {
    engine.records.put = put;
    const [outbox, controller] = [shared.outbox(), new AbortController()];
    await outbox.send(undefined, { key: 'a', body: 1 });
    await outbox.relay(() => controller.abort(), { signal: controller.signal });
    expect(await shared.outboxes()).toEqual([]);
  }),
);

test('a delivery that close() interrupts does not count as a crash', () =>
  simulated(async (shared, env, engine) => {
    const outbox = shared.outbox();
    await outbox.send(undefined, { key: 'a', body: 1 });
    void outbox.relay(never);
    await sleep(env, 500);
    expect(await engine.records.list('outbox/')).toHaveLength(1);
    await shared.close({ timeoutMs: 1000 });
    const { value } = (await engine.records.get('outbox/outbox'))!;
    expect(new TextDecoder().decode(value)).toBe('{"relays":0,"blamed":{}}');
  }));
