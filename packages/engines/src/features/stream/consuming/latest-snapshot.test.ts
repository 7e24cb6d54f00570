/** Consumers on a store with `exchange`, whose wake-ups the test sends. `faults.sim.test.ts` covers their failures. */
import { expect, test } from 'vitest';
import { simulated } from '../../../api/simulated.fixture.ts';
import { Coordinator } from '../../../coordinator.ts';
import type { StreamNews } from '../../../ports/stream-store.ts';
import { Notifier } from '../../../runtime/async/notifier.ts';
import { sleep } from '../../../runtime/async/time.ts';
import { intercept, viewOf } from '../../../runtime/intercept.ts';
import { exchangeOn } from '../exchange.fixture.ts';
import type { Stream } from '../stream.ts';

interface Site {
  /** Of another coordinator. It has one partition. */
  readonly stream: Stream<string>;
  /** The requests of the consumer, and the bodies that it has handled. */
  readonly trace: string[];
  /** Announces an offset, and lets the consumer act on it. */
  wake(offset: number): Promise<void>;
}

function scenario(name: string, run: (site: Site) => Promise<void>): void {
  test(name, () =>
    simulated(async (shared, env, backend) => {
      const trace: string[] = [];
      const news = new Notifier<StreamNews>();
      const own = { exchange: exchangeOn(backend.streams), wakeups: news.listen.bind(news) };
      const store = viewOf(backend.streams, (key) => Reflect.get(own, key) ?? bound(backend.streams, key));
      const streams = intercept(store, (method, _subject, send) => {
        trace.push(method);
        return send();
      });
      const replaced = { streams, isInProcess: false };
      const remote = viewOf(backend, (key) => Reflect.get(replaced, key) ?? bound(backend, key));
      const stream = shared.stream<string>('s', { partitions: 1 });
      await stream.seek('g', 'earliest');
      await using consuming = new Coordinator<never>(remote, env);
      consuming.stream<string>('s').consume('g', ({ body }) => trace.push(body), { pollMs: 60_000 });
      await sleep(env, 100);
      trace.length = 0;
      const wake = (offset: number): Promise<void> => {
        news.notify('s', { partition: 0, offset });
        return sleep(env, 1);
      };
      await run({ stream, trace, wake });
    }),
  );
}

function bound(target: object, key: PropertyKey): unknown {
  const value: unknown = Reflect.get(target, key);
  return typeof value === 'function' ? value.bind(target) : value;
}

scenario('one request leads from a wake-up to the event, also back to back', async ({ stream, trace, wake }) => {
  for (const offset of [1, 2]) {
    await stream.append([{ key: 'a', body: `a${offset}` }]);
    await wake(offset);
  }
  expect(trace).toEqual(['exchange', 'a1', 'exchange', 'exchange', 'a2', 'exchange']);
});

scenario('a wake-up for an event that does not exist leaves the partition as it was', async ({ stream, wake }) => {
  await wake(7);
  expect(await stream.groups()).toMatchObject([{ lag: 0, partitions: [{ state: 'idle', failures: 0 }] }]);
});

scenario('a pause that the consumer has not heard of stops its next claim', async ({ stream, trace, wake }) => {
  await stream.pause('g');
  await stream.append([{ key: 'a', body: 'a1' }]);
  await wake(1);
  expect(trace).toEqual(['exchange']);
  await stream.resume('g');
  await wake(1);
  expect(trace).toContain('a1');
});

scenario('a seek that the consumer has not heard of applies to its next claim', async ({ stream, trace, wake }) => {
  await stream.append(['a1', 'a2'].map((body) => ({ key: 'a', body })));
  await stream.seek('g', 2);
  await wake(1);
  expect(trace.filter((entry) => entry.startsWith('a'))).toEqual(['a2']);
});
