/** The problems that another program causes in the same PostgreSQL database. */
import pg from 'pg';
import { type Coordinator, openBackend } from 'quorate/engines';
import { test } from 'vitest';
import { Operator } from './operator.fixture.ts';
import { WAIT } from './scenario.fixture.ts';
import { QUIET } from './suite.fixture.ts';

export function describeOtherWriters(url: () => string): void {
  test.concurrent('rejected messages from SQL are a problem, and are redriven or deleted', async ({ expect }) => {
    await using shared = await openBackend(url(), QUIET);
    const operator = new Operator(shared as Coordinator);
    const reviews = shared.workflow('reviews', (wf) => wf.receive('verdict'));
    await reviews.start('other');
    const pool = new pg.Pool({ connectionString: url() });
    await pool
      .query(`select quorate_signal('reviews', id, 'verdict', '"fine"') from unnest(array['early', 'wrong']) id`)
      .finally(() => pool.end());
    await using _ = reviews.work();
    await expect
      .poll(() => operator.problems('reviews'), WAIT)
      .toEqual([expect.stringContaining('2 rejected messages')]);
    const page = await (await operator.open('overview')).follow('reviews: intake', 'Problems');
    expect([page.fact('Rejected'), page.lines().length]).toEqual(['2', 2]);
    await reviews.start('early');
    expect((await page.button('Redrive', 'early').click()).status).toBe(200);
    expect(await reviews.result('early')).toBe('fine');
    expect(await page.button('Delete all').click()).toMatchObject({ message: 'Deleted 1 job.' });
    expect(await operator.problems('reviews')).toEqual([]);
  });

  // It runs last and alone, because coordinators without its codec store no values afterwards.
  test('a schedule that cannot start is a problem, and shows its error', async ({ expect }) => {
    await using writer = await openBackend(url(), { ...QUIET, codec: { encode: btoa, decode: atob } });
    await using shared = await openBackend(url(), QUIET);
    const operator = new Operator(shared as Coordinator);
    await writer.admin.workflow('reports').schedules.put('acme', { everyMs: 1000, input: 'sales' });
    await using _ = shared.workflow('reports', async () => {}).work();
    await expect
      .poll(() => operator.problems('reports'), WAIT)
      .toEqual([expect.stringMatching(/1 schedule that cannot start.*acme: .*codec/)]);
    const list = await (await operator.open('overview')).follow('reports: schedules', 'Problems');
    expect(list.lines()).toEqual([expect.stringMatching(/^acme.*codec/)]);
    const schedule = await operator.open('schedules', { workflow: 'reports', schedule: 'acme' });
    expect(schedule.view.blocks).toContainEqual(expect.objectContaining({ title: 'It cannot start' }));
    expect((await schedule.button('Delete').click()).status).toBe(200);
    await expect.poll(() => operator.problems('reports'), WAIT).toEqual([]);
  });
}
