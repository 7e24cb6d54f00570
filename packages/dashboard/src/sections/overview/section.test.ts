import { memory } from '@quorate/engines/memory';
import { expect, test, vi } from 'vitest';
import { DashboardApi } from '../../api.ts';
import { clusterOf, member } from '../../cluster/cluster.fixture.ts';
import type { ClusterStatus, Member } from '../../cluster/status.ts';
import type { Shared } from '../../section.ts';
import type { Badge, Link } from '../../views.ts';

const open = (): Shared => memory({ onWarning: () => {} }) as Shared;
const fail = (): never => {
  throw Object.assign(new Error('out of stock'), { retryable: false });
};

async function overview(shared: Shared, status?: ClusterStatus) {
  const api = new DashboardApi(shared, undefined, status && { kind: 'client', read: async () => status });
  const { blocks } = await api.view({ section: 'overview' });
  const rows = blocks.flatMap((block) => (block.kind === 'table' && block.title === 'Problems' ? block.rows : []));
  return {
    notices: blocks.flatMap((block) => (block.kind === 'notice' ? block.text : [])),
    problems: rows.map(({ cells: [name, problem] }) => [(problem as Badge).text, (name as Link).to]),
  };
}

test('work that is merely waiting is no problem', async () => {
  await using shared = open();
  await shared.queue('emails').add('hello');
  const healthy = clusterOf([member('n1'), member('n2')]);
  expect(await overview(shared, healthy)).toEqual({ notices: ['Nothing needs attention.'], problems: [] });
});

test('dead letters, stuck runs, stopped consumers and failing cron jobs each link to their view', async () => {
  await using shared = open();
  shared.queue('emails').work(fail);
  await shared.queue('emails').add('hello');
  await shared.sagas('refunds', [{ name: 'pay', run: fail, attemptsMax: 1 }]).run('r1', {});
  await shared.stream('events').append([{ key: 'a', body: 1 }]);
  shared.stream('events').consume('sales', fail);
  await shared.cron('report', { everyMs: 100 }, fail);
  await expect
    .poll(async () => (await overview(shared)).problems, { timeout: 30_000 })
    .toEqual([
      ['1 dead letter', { section: 'queues', queue: 'emails', state: 'dead' }],
      [expect.stringContaining('stopped partition'), { section: 'streams', stream: 'events', group: 'sales' }],
      ['1 stuck saga', { section: 'sagas', saga: 'refunds' }],
      ['The last run failed', { section: 'cron', job: 'report' }],
    ]);
});

test('an unreachable member and an alarm are problems, and a member that has not responded yet is none', async () => {
  await using shared = open();
  const members = [member('n1'), member('n2', { problem: 'connection refused' }), member('n3', { said: null })];
  const status = clusterOf(members, { alarms: [{ alarm: 'no-space', memberId: 1 }] });
  expect((await overview(shared, status)).problems).toEqual([
    ['Alarm: no-space', { section: 'members' }],
    ['n2 is unreachable', { section: 'members' }],
  ]);
});

test('only the member that is down is unhealthy, although the others miss its replicas', async () => {
  await using shared = open();
  const problems = [{ code: 'under-replicated', severity: 'warning', message: 'a replica is unreachable' }];
  const health = { ...member('n1').health!, stores: [{ store: 'kv', problems }] } as unknown as Member['health'];
  const members = [member('n1', { health }), member('n2', { health }), member('n3', { problem: 'connection refused' })];
  expect((await overview(shared, clusterOf(members))).problems).toEqual([
    ['n3 is unreachable', { section: 'members' }],
  ]);
});

test('a check that fails is reported without its message, and does not hide the others', async () => {
  await using shared = open();
  vi.spyOn(shared.backend.queues!, 'names').mockRejectedValue(new Error('cannot reach postgres://app:secret@db'));
  expect(await overview(shared, clusterOf([member('n1')], { leaderId: null }))).toEqual({
    notices: ['1 problem needs attention.', 'Not checked: queues, workflows (the request failed).'],
    problems: [['No leader', { section: 'members' }]],
  });
});

test('during an outage, the overview does not say that there is nothing to show', async () => {
  await using shared = open();
  await shared.queue('emails').add('hello');
  vi.spyOn(shared.backend.queues!, 'names').mockRejectedValue(new Error('connection reset'));
  const { blocks } = await new DashboardApi(shared).view({ section: 'overview' });
  expect(JSON.stringify(blocks)).not.toMatch(/Nothing|"count":0/);
});
