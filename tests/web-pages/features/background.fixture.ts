/** Cron jobs, sagas, locks, services and instances. */
import { services } from 'quorate/services';
import { fail, HOUR_MS, range, type Scenarios, WAIT } from './scenario.fixture.ts';

export const BACKGROUND: Scenarios = {
  async 'a cron job is paused once, and Run now says when no instance declares it'({ shared, operator, name, expect }) {
    const job = await shared.cron(name, { everyMs: 24 * HOUR_MS }, () => {});
    const open = () => operator.open('cron', { job: name });
    await expect.poll(async () => (await open()).fact('Declared by'), WAIT).toContain(`:${process.pid}`);
    const stale = await operator.open('cron', { search: name });
    expect([
      (await stale.button('Pause', name).click()).status,
      (await stale.button('Pause', name).click()).status,
    ]).toEqual([200, 409]);
    expect((await (await open()).button('Resume').click()).status).toBe(200);
    await job.stop();
    await expect.poll(async () => (await open()).text, WAIT).toContain('No live instance declares');
    const run = (await open()).button('Run now');
    expect((await run.click()).message).toContain('No live instance declares');
    expect((await run.click()).status).toBe(409);
  },

  async 'the last error of a cron job is the latest, also if that run was killed'({ shared, operator, name, expect }) {
    const job = await shared.cron(name, { everyMs: 24 * HOUR_MS, attemptsMax: 1 }, fail);
    await job.runNow();
    await expect.poll(() => operator.problems(name), WAIT).toEqual([expect.stringContaining('out of stock')]);
    await job.stop();
    // What another instance records when it finds that the process of a run has gone.
    const { records } = shared.backend;
    const stored = (await records.get(`job/${name}`))!;
    const record = JSON.parse(Buffer.from(stored.value).toString());
    const at = Date.now();
    record.runs.push({
      scheduledAt: at,
      startedAt: at,
      endedAt: at,
      attempts: 1,
      outcome: 'failed',
      error: 'the process exited',
    });
    await records.put(`job/${name}`, Buffer.from(JSON.stringify(record)), stored.revision);
    const screen = await operator.open('cron', { job: name });
    expect(screen.view.blocks.at(-1)).toMatchObject({ title: 'Last error', text: 'the process exited' });
    expect(screen.fact('Last failure')).toBe(new Date(at).toISOString());
  },

  async 'sixty stuck sagas are all counted, listed and retried'({ shared, operator, name, expect }) {
    const sagas = shared.sagas(name, [
      { name: 'pay', run: () => Promise.reject(new Error('declined')), attemptsMax: 1 },
    ]);
    for (const index of range(60)) await sagas.run(`${name}-order-${index}`, {});
    await expect.poll(() => operator.problems(name), WAIT).toEqual([expect.stringMatching(/60 stuck sagas.*declined/)]);
    const first = await operator.open('sagas', { saga: name });
    expect(new Set(await first.allLines()).size).toBe(60);
    expect((await (await first.turn('next')).turn('previous')).lines()).toEqual(first.lines());
    const saga = await (await operator.open('search', { search: `${name}-order-59` })).follow('Saga');
    expect(saga.lines('History')).toContainEqual(expect.stringContaining('declined'));
    expect(saga.lines('History').filter((line) => !line.startsWith('20'))).toEqual([]);
    expect((await saga.button('Retry').click()).status).toBe(200);
    expect(await first.selection('Retry').click()).toMatchObject({
      message: expect.stringContaining('Resumed 25 sagas.'),
    });
    await sagas.run(`${name}-later`, {});
    expect((await first.button('Retry all').click()).status).toBe(200);
    expect(await shared.admin.inspectSaga(name, `${name}-later`)).toMatchObject({ state: 'stuck' });
  },

  async 'a saga that has ended shows how'({ shared, operator, name, expect }) {
    await shared.sagas(name, [{ name: 'pay', run: () => 'receipt 12' }]).run('7', {});
    const { view, text } = await operator.open('sagas', { saga: name, id: '7' });
    expect([view.badges, text]).toMatchObject([[{ text: 'Completed' }], expect.stringContaining('receipt 12')]);
  },

  async 'a lock shows its holder, apart from the leases of other features'({ shared, operator, name, expect }) {
    await using _lock = await shared.lock(name, { ttlMs: HOUR_MS }).acquire();
    await using _registration = await shared.register(name, {});
    const locks = (show: string) =>
      operator.open('locks', { search: name, show }).then((screen) => screen.lines('Held'));
    await expect.poll(() => locks('own'), WAIT).toEqual([expect.stringContaining(`:${process.pid} |`)]);
    expect(await locks('internal')).toEqual([expect.stringContaining('service registration')]);
  },

  async 'an instance shows its workers with their versions'({ shared, operator, name, expect }) {
    await using _ = shared.workflow(name, async () => {}, { version: 3, before: { 2: async () => {} } }).work();
    const list = () => operator.open('instances', { search: name });
    await expect.poll(async () => (await list()).lines(), WAIT).toHaveLength(1);
    const { id: instance } = (await list()).table().rows[0]!;
    expect((await operator.open('instances', { instance, search: name })).lines()).toEqual([
      expect.stringContaining('Workflow | v3, v2'),
    ]);
  },

  async 'the page of a service ignores the case of its name'({ shared, operator, name, expect }) {
    await using _ = await services(shared).register(name, { address: '127.0.0.1', port: 3000, drainMs: 0 });
    expect((await operator.open('services', { service: name.toUpperCase() })).lines()).toEqual([
      expect.stringContaining(':3000'),
    ]);
    expect((await operator.open('cells')).text).toContain('No cells yet');
  },
};
