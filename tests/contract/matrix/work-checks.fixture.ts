/** The checks that need running handlers: order, declarations, and callbacks that fail. */
import type { Capability, Coordinator, Queue } from '@quorate/engines';
import { expect } from 'vitest';
import type { Trial } from '../trial.fixture.ts';
import { CARRIERS, encrypting } from '../values.fixture.ts';
import type { Check } from './cells.fixture.ts';
import { fail } from './scenes.fixture.ts';

type Work = (
  queue: Queue,
  handle: (data: unknown) => void,
  options: { pollMs: number; whenPoisoned?: 'skip' },
) => unknown;

export const singly: Work = (queue, handle, options) => queue.work(({ data }) => handle(data), options);
export const inBatches: Work = (queue, handle, options) =>
  queue.workBatches((jobs) => jobs.forEach(({ data }) => void handle(data)), { ...options, sizeMax: 1 });

/** Leaves the dead letters `a1` and `b1`, and returns the payloads that have succeeded since. */
async function poison(
  trial: Trial,
  queue: Queue,
  work: Work,
  options: { whenPoisoned?: 'skip' } = {},
): Promise<unknown[]> {
  const [done, failed] = [[] as unknown[], new Set<unknown>()];
  await queue.addMany(['a1', 'a2', 'b1', 'b2'].map((id) => ({ id, key: id[0]!, data: id })));
  const handle = (data: unknown): void => {
    if (String(data).endsWith('1') && failed.size < failed.add(data).size) fail();
    done.push(data);
  };
  work(queue, handle, { pollMs: 20, ...options });
  await trial.until('the dead letters', async () => (await queue.counts()).dead === 2);
  return done;
}

/** A dead letter holds its key until `release` has run, which must free no other key. */
export function holdsKeyUntil(
  release: (queue: Queue) => Promise<unknown>,
  then: readonly string[],
  work = singly,
): Check {
  return {
    capability: 'queues',
    async run(trial) {
      const queue = trial.instance().shared.queue(trial.name);
      const done = await poison(trial, queue, work);
      await queue.result(await queue.add('unrelated'));
      expect(done).toEqual(['unrelated']);
      expect((await queue.list('dead', { key: 'a' })).jobs).toMatchObject([{ id: 'a1' }]);
      await release(queue);
      for (const id of then) await queue.result(id);
      expect(done).toEqual(['unrelated', ...then]);
    },
  };
}

export function skipsDeadLetters(work: Work): Check {
  return {
    capability: 'queues',
    async run(trial) {
      const queue = trial.instance().shared.queue(trial.name);
      const done = await poison(trial, queue, work, { whenPoisoned: 'skip' });
      for (const id of ['a2', 'b2']) await queue.result(id);
      expect(done.toSorted()).toEqual(['a2', 'b2']);
    },
  };
}

/** The latest payload is handled last, also if an earlier one is retried. */
export function debounces(add: (queue: Queue, data: string) => Promise<unknown>): Check {
  return {
    capability: 'queues',
    async run(trial) {
      const [queue, done] = [trial.instance().shared.queue(trial.name), [] as unknown[]];
      await add(queue, 'old');
      const worker = queue.work(
        async ({ data, attempt }) => {
          if (data !== 'old' || attempt > 1) return void done.push(data);
          await add(queue, 'new');
          throw new Error('try again');
        },
        { pollMs: 20, retryDelayMs: () => 200 },
      );
      await trial.until('the new payload', () => done.includes('new'));
      await worker.stopWhenEmpty({ includeDelayed: true });
      expect(done.at(-1)).toBe('new');
    },
  };
}

/** Another function object under the name is refused until the first has stopped. */
export function oneHandler(
  capability: Capability,
  start: (shared: Coordinator, name: string, handler: () => void) => { stop(): Promise<void> },
): Check {
  return {
    capability,
    async run(trial) {
      const { shared } = trial.instance();
      const declare = () => start(shared, trial.name, () => {});
      const first = declare();
      expect(declare).toThrow('hotReload');
      await first.stop();
      await declare().stop();
    },
  };
}

/** A limit with a larger number under the same name is refused, or leaves the smaller one in force. */
export function keepsSmallerLimit(take: (shared: Coordinator, name: string, size: number) => Promise<boolean>): Check {
  return {
    async run(trial) {
      const { shared } = trial.instance();
      const attempt = (size: number): Promise<unknown> =>
        (async () => take(shared, trial.name, size))().catch((error) =>
          expect(error).toMatchObject({ code: 'invalid-argument' }),
        );
      expect(await attempt(1)).toBe(true);
      await attempt(5);
      expect(await attempt(1)).toBe(false);
    },
  };
}

export const writerExcludesReaders: Check = {
  async run(trial) {
    const open = (readersMax: number) => trial.instance().shared.readWriteLock(trial.name, { readersMax });
    const readers = await Promise.all([1, 2, 3].map(() => open(4).read.acquire()));
    const write = () => open(1).write.acquire({ waitMaxMs: 300 });
    for (const reader of readers) {
      await expect(write()).rejects.toMatchObject({ code: 'timed-out' });
      await reader.release();
    }
  },
};

/** The names that Quorate gives to its own locks, queues or streams are refused. */
export function refusesInternalName(use: (shared: Coordinator) => unknown, capability?: Capability): Check {
  return {
    capability,
    run: (trial) =>
      expect(async () => use(trial.instance().shared)).rejects.toMatchObject({ code: 'invalid-argument' }),
  };
}

/** A handler receives its value although the codec fails at first. */
export function outlastsCodec(carrierName: string): Check {
  const carrier = CARRIERS.find(({ name }) => name === carrierName)!;
  return {
    capability: carrier.capability,
    async run(trial) {
      const codec = encrypting();
      let failures = 0;
      const decode = (text: string): string => {
        if (failures++ === 0) throw new Error('the key service is down');
        return codec.decode(text);
      };
      await carrier.store(trial.instance({ codec }).shared, trial.name, 'value');
      const { shared } = trial.instance({ codec: { encode: codec.encode, decode } });
      expect(await carrier.load(shared, trial.name)).toBe('value');
      expect(failures).toBeGreaterThan(1);
    },
  };
}

/** A listener that throws or rejects is called again for the next change. Vitest fails on an unhandled rejection. */
export function outlastsListener(
  listen: (shared: Coordinator, name: string, onChange: () => never) => Promise<(value: number) => unknown>,
): Check {
  return {
    async run(trial) {
      let calls = 0;
      const onChange = (): never => (calls++ % 2 === 0 ? fail() : (Promise.reject(new Error('no')) as never));
      const change = await listen(trial.instance().shared, trial.name, onChange);
      for (const value of [1, 2, 3]) {
        const before = calls;
        await change(value);
        await trial.until('the listener', () => calls > before);
      }
    },
  };
}
