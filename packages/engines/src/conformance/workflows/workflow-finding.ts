/** Cases for finding, counting, changing and deleting many runs. */

import type { WorkflowRuns } from '../../features/workflow/api/runs.ts';
import type { WorkflowFindOptions } from '../../features/workflow/queries/filter.ts';
import { expectCode, expectEqual } from '../expect.ts';
import { HOUR_MS } from '../queues/queue-worker.ts';
import type { EngineCase } from '../subject.ts';
import { workflowCase } from './workflow-case.ts';

const QUICK = { pollMs: 50 };

const idsOf = async (runs: Pick<WorkflowRuns, 'find'>, options: WorkflowFindOptions): Promise<string> =>
  (await runs.find(options)).runs.map(({ id }) => id).join(' ');

export const workflowFindingCases: readonly EngineCase[] = [
  workflowCase('runs are found by state, key, tag, id and time', async ({ client: { shared }, queue, until }) => {
    const orders = shared.workflow(queue.name, async (wf, end: string) => {
      if (end === 'fail') throw new Error('no stock');
      if (end === 'wait') await wf.receive('never');
    });
    const odd = 'é/~# %\\"';
    const long = '語'.repeat(100);
    await orders.start('a1', 'return', { tags: ['x', odd], key: 'k' });
    await orders.start('a2', 'fail', { tags: ['x'] });
    await orders.start('b1', 'wait', { tags: ['xy', `${long}1`], key: 'k' });
    await orders.start('b2', 'return', { key: 'k' });
    await orders.start(`${long}1`, 'return', { delayMs: HOUR_MS, tags: ['x'] });
    await orders.start(`${long}2`, 'return', { delayMs: HOUR_MS, tags: [`${long}2`] });
    await orders.cancel(`${long}1`);
    await orders.terminate(`${long}2`);
    orders.work(QUICK);
    await until('b1 to wait', async () => (await idsOf(orders, { state: 'waiting' })) === 'b1');
    await orders.result('a2').catch(() => {});

    const admin = shared.admin.workflow(queue.name);
    const { startedAt } = (await admin.get('a1'))!;
    const expectations: [WorkflowFindOptions, string][] = [
      [{}, `${long}2 ${long}1 b2 b1 a2 a1`],
      [{ tag: 'x' }, `${long}1 a2 a1`],
      [{ tag: odd }, 'a1'],
      [{ tag: `${long}1` }, 'b1'],
      [{ key: 'k', tag: 'x' }, 'a1'],
      [{ key: 'k', state: 'queued' }, 'b2'],
      [{ idPrefix: 'b' }, 'b2 b1'],
      [{ idPrefix: `${long}1` }, `${long}1`],
      [{ state: 'failed' }, 'a2'],
      [{ state: 'cancelled' }, `${long}1`],
      [{ state: 'terminated' }, `${long}2`],
      [{ state: 'completed', since: startedAt }, 'a1'],
      [{ state: 'completed', until: startedAt }, ''],
      [{ idPrefix: 'a1', since: new Date(startedAt.getTime() + 1) }, ''],
    ];
    for (const [filter, ids] of expectations) expectEqual(await idsOf(admin, filter), ids, JSON.stringify(filter));
    expectEqual((await admin.get('a1'))?.tags, ['x', odd], 'the tags of a run');

    const first = await admin.find({ key: 'k', limit: 2 });
    const last = await admin.find({ key: 'k', limit: 2, cursor: first.next });
    expectEqual([first.previous, last.runs[0]?.id, last.next], [undefined, 'a1', undefined], 'the ends of the pages');
    expectEqual(await idsOf(admin, { key: 'k', limit: 2, cursor: last.previous }), 'b2 b1', 'the previous page');

    const counts = {
      queued: 1,
      running: 0,
      waiting: 1,
      stuck: 0,
      completed: 1,
      failed: 1,
      cancelled: 1,
      terminated: 1,
    };
    expectEqual(await admin.counts(), counts, 'the counts');
    const tagged = { ...counts, queued: 0, waiting: 0, terminated: 0 };
    expectEqual(
      [await admin.counts({ tag: 'x' }), await admin.counts({ tag: 'x', limit: 1 })],
      [tagged, tagged],
      'by tag',
    );
  }),

  workflowCase('a filter selects the runs to cancel and to redrive', async ({ client: { shared }, queue }) => {
    let isDown = true;
    const orders = shared.workflow(queue.name, (wf) =>
      wf.step('charge', () => (isDown ? Promise.reject(new Error('down')) : 'paid'), { attemptsMax: 1 }),
    );
    orders.work(QUICK);
    for (const tag of ['x', 'y']) {
      await orders.start(`failed-${tag}`, undefined, { tags: [tag] });
      await orders.start(`delayed-${tag}`, undefined, { tags: [tag], delayMs: HOUR_MS });
      await orders.result(`failed-${tag}`).catch(() => {});
    }
    isDown = false;
    await expectCode(() => orders.cancelAll({}), 'invalid-argument', 'cancelAll() without a condition');
    expectEqual([await orders.cancelAll({ tag: 'x' }), await orders.redriveAll({ tag: 'x' })], [1, 0], 'the changes');
    expectEqual(await orders.redriveAll({ tag: 'x', state: 'failed' }), 1, 'the continued runs');
    expectEqual(await orders.result('failed-x'), 'paid', 'the result after the redrive');
    const states = (await orders.find()).runs.map(({ state }) => state);
    expectEqual(states, ['waiting', 'failed', 'cancelled', 'completed'], 'the states');
  }),

  workflowCase('delete() erases a finished run with its descendants', async ({ client: { shared }, queue }) => {
    const leaves = shared.workflow(`${queue.name}-leaves`, (wf) => wf.step('secret', () => 'personal'));
    const branches = shared.workflow(`${queue.name}-branches`, (wf) =>
      wf.child('leaf', leaves, undefined, { tags: ['t'] }),
    );
    const roots = shared.workflow(queue.name, async (wf, restarts: number) => {
      await wf.child('branch', branches, undefined);
      if (restarts > 0) return wf.restart(restarts - 1);
      return wf.receive('end');
    });
    for (const each of [leaves, branches, roots]) each.work(QUICK);
    await roots.start('1', 1);
    await roots.start('1/branch', 0);
    await expectCode(() => roots.delete('1'), 'refused', 'deleting an unfinished run');
    for (const id of ['1', '1/branch']) await roots.signal(id, 'end');
    await Promise.all([roots.result('1'), roots.result('1/branch')]);
    for (const { id } of (await branches.find()).runs) await branches.result(id);
    for (const { id } of (await leaves.find()).runs) await leaves.result(id);
    const totals = () => Promise.all([leaves.find({ tag: 't' }), branches.find(), roots.find()]);
    expectEqual(
      (await totals()).map(({ runs }) => runs.length),
      [3, 3, 2],
      'the runs before',
    );
    expectEqual([await roots.delete('1'), await roots.delete('1')], [true, false], 'the deletions');
    expectEqual(
      (await totals()).map(({ runs }) => runs.length),
      [1, 1, 1],
      'the runs afterwards',
    );
    expectEqual(await roots.start('1', 5), true, 'a start with the same id');
  }),
];
