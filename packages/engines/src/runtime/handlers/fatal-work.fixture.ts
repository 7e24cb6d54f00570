/** Runs a feature in simulation while some of its items end every process that handles them. */
import type { Env } from '@quorate/env';
import { type SimNode, World } from '@quorate/sim/world';
import { expect } from 'vitest';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { LossyLink } from '../../backends/memory/lossy-link.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../async/time.ts';

export const ttlMs = 10_000;
export const RESTART_MS = 300;

export type Handle = (item: number, signal?: AbortSignal) => Promise<void>;

interface Subject {
  readonly itemsMax: number;
  /** With one fatal item, the others are done after this many times `ttlMs`. */
  readonly delayMax: number;
  /** Stores the items, unless `work` does. */
  submit?(shared: Coordinator, items: readonly number[]): Promise<unknown>;
  work(shared: Coordinator, handle: Handle, concurrentMax: number, items: readonly number[]): unknown;
  /** Returns the items that have been given up, or undefined while some are unfinished. */
  givenUp(shared: Coordinator, items: readonly number[]): Promise<readonly number[] | undefined>;
}

const QUEUE: Subject = {
  itemsMax: 1500,
  delayMax: 3,
  submit: (shared, items) => shared.queue('q').addMany(items.map((data) => ({ data }))),
  work: (shared, handle, concurrentMax) =>
    shared.queue<number>('q').work(({ data, signal }) => handle(data, signal), { ttlMs, concurrentMax }),
  async givenUp(shared) {
    const { waiting, delayed, running } = await shared.queue('q').counts();
    if (waiting + delayed + running > 0) return undefined;
    return (await shared.queue<number>('q').list('dead', { limit: 1000 })).jobs.map(({ data }) => data);
  },
};

const sagasOf = (shared: Coordinator, handle: Handle, autoRecover: boolean) =>
  shared.sagas<number>('s', [{ name: 'handle', run: ({ input }) => handle(input), compensate() {} }], {
    ttlMs,
    autoRecover,
  });

export const SUBJECTS: Readonly<Record<string, Subject>> = {
  queues: QUEUE,
  'batch handlers': {
    ...QUEUE,
    work: (shared, handle, sizeMax) =>
      shared
        .queue<number>('q')
        .workBatches(async (jobs) => void (await Promise.all(jobs.map(({ data, signal }) => handle(data, signal)))), {
          ttlMs,
          sizeMax,
        }),
  },
  workflows: {
    itemsMax: 100,
    delayMax: 3,
    submit: (shared, items) => Promise.all(items.map((item) => shared.admin.workflow('w').start(`${item}`, item))),
    work: (shared, handle, concurrentMax) =>
      shared
        .workflow<number, void>('w', (wf, item) => wf.step('handle', ({ signal }) => handle(item, signal)))
        .work({ ttlMs, concurrentMax }),
    async givenUp(shared, items) {
      const runs = await Promise.all(items.map((item) => shared.admin.workflow('w').get(`${item}`)));
      if (!runs.every((run) => run!.state === 'completed' || run!.state === 'stuck')) return undefined;
      return items.filter((item) => runs[item]!.state === 'stuck');
    },
  },
  streams: {
    itemsMax: 300,
    // The later events of its partition wait until the fatal one is poisoned.
    delayMax: 8,
    submit: (shared, items) => shared.stream('e').append(items.map((body) => ({ key: `${body}`, body }))),
    work: (shared, handle, concurrentMax) =>
      shared
        .stream<number>('e')
        .consume('g', ({ body, signal }) => handle(body, signal), { ttlMs, concurrentMax, whenPoisoned: 'skip' }),
    async givenUp(shared) {
      if ((await shared.stream('e').groups())[0]?.lag !== 0) return undefined;
      return Array.fromAsync(shared.stream<number>('e').deadLetters('g').read(), ({ body }) => body);
    },
  },
  outboxes: {
    itemsMax: 100,
    // One relay delivers all messages.
    delayMax: 7,
    async submit(shared, items) {
      for (const body of items) await shared.outbox('o').send(undefined as never, { key: `${body}`, body });
    },
    work: (shared, handle, concurrentMax) =>
      shared.outbox<number>('o').relay(({ body }) => handle(body), { ttlMs, concurrentMax }),
    async givenUp(shared) {
      if ((await shared.outboxes()).some(({ waiting }) => waiting > 0)) return undefined;
      return (await shared.outbox<number>('o').deadLetters()).map(({ body }) => body);
    },
  },
  sagas: {
    itemsMax: 40,
    delayMax: 6,
    work(shared, handle, _concurrentMax, items) {
      const sagas = sagasOf(shared, handle, true);
      void sagas.recover({ pollMs: 1000 });
      for (const item of items) sagas.run(`${item}`, item).catch(() => {});
    },
    async givenUp(shared, items) {
      if ((await shared.openSagas()).length > 0) return undefined;
      const sagas = sagasOf(shared, refuse, false);
      const results = await Promise.all(items.map((item) => sagas.run(`${item}`, item)));
      return items.filter((item) => results[item]!.kind !== 'completed');
    },
  },
  'cron jobs': {
    itemsMax: 20,
    delayMax: 6,
    async work(shared, handle, _concurrentMax, items) {
      const options = { cron: '0 0 29 2 *', ttlMs };
      const jobs = await Promise.all(items.map((item) => shared.cron(`${item}`, options, () => handle(item))));
      await shared.once('start', () => Promise.all(jobs.map((job) => job.runNow()))).catch(() => {});
    },
    async givenUp(shared, items) {
      const jobs = await shared.cronJobs();
      const outcomeOf = (item: number) => jobs.find(({ name }) => name === `${item}`)?.runs[0]?.outcome;
      if (!items.every((item) => outcomeOf(item) === 'done' || outcomeOf(item) === 'failed')) return undefined;
      return items.filter((item) => outcomeOf(item) === 'failed');
    },
  },
};

const refuse: Handle = () => Promise.reject(new Error('the observer handles no items'));

/** Checks that exactly the fatal items are given up, and that a single one delays the others only briefly. */
export async function runWithFatalItems(name: string, seed: bigint): Promise<void> {
  const subject = SUBJECTS[name]!;
  // The cron library reads the process's clock.
  const world = new World({ seed, guard: false });
  const dice = world.stream('setup');
  const pick = <T>(...choices: readonly T[]): T => choices[dice.below(choices.length)]!;
  const [fatalShare, concurrentMax, workers] = [pick(0, 0, 0.02, 0.1), pick(1, 10, 100), pick(1, 2, 3)];
  const [durationMax, fatalAfterMs] = [pick(0, 5, 20), pick(0, 0, 30)];
  const items = Array.from(
    { length: fatalShare === 0 ? subject.itemsMax : Math.min(subject.itemsMax, 200) },
    (_, n) => n,
  );
  const fatal = new Set([dice.below(items.length), ...items.filter(() => dice.below(100) < 100 * fatalShare)]);

  const server = world.node('server');
  server.start(() => {});
  await world.run({ forMs: 1 });
  const backend = new MemoryBackend(server.env);
  const handledAt = new Map<number, number>();
  const start = (node: SimNode, env: Env): void => {
    const link = new LossyLink(
      env,
      server,
      () => false,
      () => 1 + dice.below(2),
    );
    const handle: Handle = async (item) => {
      if (fatal.has(item)) {
        world.at(world.nowMs + fatalAfterMs, 'crash', () => node.isRunning && node.env === env && restart(node));
        await new Promise(() => {});
      }
      if (durationMax > 0) await sleep(env, dice.below(durationMax));
      if (!handledAt.has(item)) handledAt.set(item, world.nowMs);
    };
    const shared = new Coordinator<never>(link.before(backend), env, undefined, { onWarning() {} });
    subject.work(shared, handle, concurrentMax, items);
  };
  const restart = (node: SimNode): void => {
    node.crash();
    world.at(world.nowMs + RESTART_MS, 'restart', () => node.start((env) => start(node, env)));
  };

  const observe = async (env: Env): Promise<readonly number[]> => {
    const shared = new Coordinator<never>(backend, env, undefined, { onWarning() {} });
    await subject.submit?.(shared, items);
    for (let n = 0; n < workers; n++) {
      const node = world.node(`worker-${n}`);
      world.at(world.nowMs, 'start', () => node.start((own) => start(node, own)));
    }
    for (;;) {
      await sleep(env, ttlMs / 4);
      const givenUp = await subject.givenUp(shared, items);
      if (givenUp !== undefined) return givenUp;
    }
  };
  const setup = JSON.stringify({ fatal: fatal.size, concurrentMax, workers, durationMax, fatalAfterMs });
  const replay = `runWithFatalItems('${name}', ${seed}n) with ${setup}`;
  const givenUp = await world.settle(server.call(observe), (10 + 10 * fatal.size) * ttlMs).catch((cause: unknown) => {
    throw new Error(`${replay}: ${(cause as Error).message}`, { cause });
  });
  expect({ givenUp: new Set(givenUp), handled: handledAt.size }, replay).toEqual({
    givenUp: fatal,
    handled: items.length - fatal.size,
  });
  // Without prefetching, each item can also take a request of 4 ms.
  const workMs = (items.length * (durationMax + 4)) / concurrentMax;
  if (fatal.size === 1) expect(Math.max(...handledAt.values()), replay).toBeLessThan(workMs + subject.delayMax * ttlMs);
}
