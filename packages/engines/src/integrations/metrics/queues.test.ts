import { Registry } from 'prom-client';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../features/queue/queue.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { sandbox } from '../../testing/sandbox.ts';
import { measureQueues } from './queues.ts';

const samples = async (registry: Registry): Promise<string[]> =>
  (await registry.metrics()).split('\n').filter((line) => /^\w/.test(line));

test('a scrape reads the depth and the age of queues once, and survives an outage', async () => {
  let queues: unknown;
  let schedules: unknown;
  await simulated(async (open, env) => {
    const { shared, queue } = open();
    await queue.addMany([{ data: 1 }, { data: 2 }, { data: 3, delayMs: 60_000 }]);
    await queue.schedules.put('s', { everyMs: 1 });
    await sleep(env, 5000);
    schedules = await shared.schedules();
    queues = await shared.queues();
  });
  const source = {
    schedules: vi.fn().mockResolvedValue(schedules),
    queues: vi.fn().mockResolvedValueOnce(queues).mockRejectedValue(new Error('unreachable')),
  };
  const registry = new Registry();
  const measuring = measureQueues(registry, source);
  expect(await samples(registry)).toEqual(
    expect.arrayContaining([
      'quorate_queue_jobs{queue="q",state="waiting"} 2',
      'quorate_queue_jobs{queue="q",state="dead"} 0',
      'quorate_queue_oldest_waiting_seconds{queue="q"} 5',
      'quorate_schedules_active{kind="queue",name="q"} 1',
      expect.stringMatching(/^quorate_schedules_overdue_seconds{kind="queue",name="q"} 4\.99/),
      'quorate_queue_up 1',
    ]),
  );
  expect(await samples(registry)).toEqual(['quorate_queue_up 0']);
  expect(() => measureQueues(registry, source)).toThrow('already called');
  measuring[Symbol.dispose]();
  expect(await samples(registry)).toEqual([]);
});

test('an empty queue that has a worker exports zeros', async () => {
  await using box = sandbox();
  box
    .instance()
    .queue('mail')
    .work(() => {});
  await box.advance(5000);
  const registry = new Registry();
  measureQueues(registry, box.instance());
  expect(await box.result(samples(registry))).toEqual(
    expect.arrayContaining([
      'quorate_queue_jobs{queue="mail",state="waiting"} 0',
      'quorate_queue_oldest_waiting_seconds{queue="mail"} 0',
    ]),
  );
});
