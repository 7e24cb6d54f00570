import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { intercept, viewOf } from '../../runtime/intercept.ts';

const HOUR = 3_600_000;
const STREAMS = 10_000;

test('10,000 streams are created, read and left to expire, and then cost nothing', { timeout: 240_000 }, () =>
  simulated(async (_shared, env, backend) => {
    let requests = 0;
    const streams = intercept(backend.streams, (_method, _subject, send) => {
      requests += 1;
      return send();
    });
    const remote = viewOf(backend, (member) => {
      // On a shared backend, the coordinator also looks for the reminders of other processes.
      const value: unknown = { streams, isInProcess: false }[member as 'streams'] ?? Reflect.get(backend, member);
      return typeof value === 'function' ? value.bind(backend) : value;
    });
    const shared = new Coordinator<never>(remote, env);
    const idleRequests = async (): Promise<number> => {
      await sleep(env, 3 * HOUR);
      requests = 0;
      await sleep(env, 24 * HOUR);
      return requests;
    };
    shared.stream('orders').consume('mail', () => {});
    const before = await idleRequests();

    let read = 0;
    for (let number = 0; number < STREAMS; number++) {
      const chat = shared.stream(`chat-${number}`, { partitions: 1, keepMs: HOUR });
      await chat.append(Array.from({ length: 10 }, (_, body) => ({ key: 'text', body })));
      for await (const _ of chat.read()) read += 1;
    }
    expect(read).toBe(10 * STREAMS);

    // The hours of the two days need not be aligned.
    expect(await idleRequests()).toBeLessThanOrEqual(before + 1);
    const names = await backend.streams.names();
    const left = await Promise.all(names.map((name) => backend.streams.read(name, [{ after: 0, limit: 10 }], 0)));
    expect([names.length, left.flat(), (await backend.streams.reminders()).earliest]).toEqual([STREAMS + 1, [], []]);
    await shared.close();
  }, 100 * HOUR),
);
