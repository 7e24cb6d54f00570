import { expect, onTestFinished, test, vi } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import type { Coordinator } from '../../coordinator.ts';
import { isInternalQueue } from '../../features/inspection/internal-names.ts';
import { refuseReserved } from './reserved-names.ts';

function open(): Coordinator<unknown> {
  const shared = memory() as Coordinator<unknown>;
  onTestFinished(() => shared.close());
  return shared;
}

test.each<[string, (shared: Coordinator<unknown>) => unknown]>([
  ['lock', (shared) => shared.lock('once/order')],
  ['election', (shared) => shared.election('job/report')],
  ['lock among several', (shared) => shared.lockAll(['a', 'outbox/events'])],
  ['semaphore', (shared) => shared.semaphore('readers/catalog', { size: 2 })],
  ['rate limit', (shared) => shared.limit('queue/all', { perSecond: 1 })],
  ['queue', (shared) => shared.queue('workflow/orders').add(1)],
  ['queue of a batch', (shared) => shared.queue('workflow-signals/orders').addMany([{ data: 1 }])],
  ['stream', (shared) => shared.stream('orders/dead/mail').append([{ key: 'k', body: 1 }])],
  ['idempotency key', (shared) => shared.once('request ["ann","5f0c"]', () => 1)],
])('the name of a %s is refused if a feature could use it', async (_kind, call) => {
  await expect(async () => call(open())).rejects.toThrow('could collide');
});

test('similar names are accepted, and the queue of a workflow can still be managed', async () => {
  const shared = open();
  expect(await shared.lock('jobs/report').run(() => shared.once('request 7', () => 'done'))).toBe('done');
  await shared.queue('workflows/orders').add(1);
  await shared.queue('workflow/orders').pause();
});

test('every lease and queue that the features create has a reserved name', async () => {
  const shared = open();
  const acquire = vi.spyOn(shared.backend.leases, 'acquire');
  await shared.cache('c', () => 1, { freshMs: 1000 }).get('k');
  await (await shared.cron('c', { everyMs: 3_600_000 }, () => {})).runNow();
  await shared.ids('i');
  await shared.register('r', 1);
  await shared.once('o', () => 1);
  void shared.outbox().relay(() => {});
  await shared.readWriteLock('r').write.run(() => {});
  await shared.sagas('s', [{ name: 'a', run() {} }]).run('1', 0);
  await shared.workflow('w', async () => {}).start('1', undefined, { deadlineMs: 60_000 });
  await shared.queue('q').schedules.put('s', { everyMs: 3_600_000 });
  const leases = acquire.mock.calls.map(([{ name }]) => name);
  expect(new Set(leases.map((name) => name.split('/')[0])).size).toBeGreaterThanOrEqual(9);
  for (const name of leases) expect(() => refuseReserved('lock', name), name).toThrow();
  const queues = (await shared.backend.queues!.names()).filter((name) => name !== 'q');
  expect(queues.filter(isInternalQueue).length).toBeGreaterThanOrEqual(2);
  for (const name of queues) expect(() => refuseReserved('queue', name), name).toThrow();
});
