/** Actions whose targets change between the dialog and its confirmation. */
import { setTimeout as sleep } from 'node:timers/promises';
import { defineActor, startActors } from 'quorate/actors';
import type { Button, Outcome } from './operator.fixture.ts';
import { fail, HOUR_MS, range, type Scenarios, WAIT } from './scenario.fixture.ts';

/** Lets the backend's clock move on, so that what follows has a later time than what came before. */
const tick = (): Promise<void> => sleep(20);
const QUICK = { ...WAIT, interval: 20 };

/** Opens a dialog, and returns its preview with a function that confirms it. */
async function dialog(button: Button): Promise<Outcome & { confirm(): Promise<Outcome> }> {
  const preview = await button.preview();
  await tick();
  return { ...preview, confirm: () => button.confirm(preview.params) };
}

/** A Standard Schema. */
export const AMOUNT = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value: unknown) =>
      typeof Object(value).amount === 'number'
        ? { value }
        : { issues: [{ message: 'must be a number', path: ['amount'] }] },
  },
} as const;

export const clock = defineActor('clock', {
  state: () => 0,
  calls: { start: (self) => self.alarm('tick', { delayMs: 0 }) },
  alarms: {
    tick(self) {
      self.state++;
      self.alarm('tick', { delayMs: 20 });
    },
  },
});

export const ACTIONS: Scenarios = {
  async 'Cancel all leaves the jobs that have become due while others left'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    const waiting = await queue.addMany(range(19).map((data) => ({ data })));
    const delayed = await queue.addMany(range(3).map((data) => ({ data, delayMs: HOUR_MS })));
    await tick();
    const all = await dialog((await operator.open('queues', { queue: name })).button('Cancel all'));
    expect(all.message).toBe('This cancels 19 jobs.');
    for (const id of delayed) await queue.runNow(id);
    for (const id of waiting.slice(0, 4)) await queue.update(id, { delayMs: HOUR_MS });
    expect(await all.confirm()).toMatchObject({ message: 'Cancelled 15 jobs.' });
    expect(await queue.counts()).toMatchObject({ waiting: 3, delayed: 4 });
    expect((await all.confirm()).status).toBe(409);
  },

  async 'an action on dead letters keeps to their period, and to one failure'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    const failAll = () => queue.work(fail).stopWhenEmpty().then(tick);
    await queue.add('old', { id: 'old' });
    await failAll();
    await queue.addMany(['again', 'seen'].map((id) => ({ id, data: id })));
    await failAll();
    const finishedSince = new Date(Number((await queue.get('old'))!.finishedAt) + 1).toISOString();
    const list = await operator.open('queues', { queue: name, state: 'dead', finishedSince });
    const all = await dialog(list.button('Delete all'));
    expect(all.message).toBe('This deletes 2 jobs.');
    await queue.redrive('again');
    await failAll();
    expect(await all.confirm()).toMatchObject({ message: 'Deleted 1 job.' });
    expect((await queue.list('dead')).jobs).toMatchObject([{ id: 'again' }, { id: 'old' }]);
  },

  async 'Delete queue leaves later jobs, and refuses after a new schedule'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    const open = async () =>
      dialog((await tick().then(() => operator.open('queues', { queue: name }))).button('Delete queue'));
    await queue.addMany([{ data: 'leaves' }, { data: 'seen', delayMs: HOUR_MS }]);
    const stale = await open();
    await queue.schedules.put('yearly', { cron: '0 0 1 1 *' });
    expect((await stale.confirm()).status).toBe(409);
    await queue.pause();
    const all = await open();
    expect(all.message).toContain('1 schedule.');
    await queue.delete((await queue.list('waiting')).jobs[0]!.id);
    await queue.add('unseen');
    expect((await all.confirm()).message).toMatch(/^Deleted 1 job\. .* still exists/);
    expect(await queue.counts()).toMatchObject({ waiting: 1, delayed: 0, cancelled: 0, isPaused: true });
    expect((await (await open()).confirm()).message).toContain(`Deleted ${name} with 1 job.`);
    expect([await queue.schedules.get('yearly'), (await queue.counts()).isPaused]).toEqual([undefined, false]);
  },

  async 'Delete all and Redrive all leave an older run that has failed since'({ shared, operator, name, expect }) {
    const workflow = shared.workflow(name, async (wf) => {
      if (wf.id === 'older') await wf.receive('go');
      await wf.step('pay', fail);
    });
    const worker = workflow.work();
    for (const id of ['older', 'a', 'b', 'c']) await workflow.start(id);
    await expect.poll(() => workflow.counts(), QUICK).toMatchObject({ failed: 3 });
    await tick();
    const list = await operator.open('workflows', { workflow: name, state: 'failed' });
    const [remove, redrive] = [await dialog(list.button('Delete all')), await dialog(list.button('Redrive all'))];
    const plan = [['3 runs', expect.stringContaining('step "pay"')]];
    expect([remove.message, redrive.facts]).toEqual(['This deletes 3 runs.', plan]);
    expect((await list.selection('Redrive').preview()).facts).toEqual(plan);
    await workflow.delete('a');
    await workflow.signal('older', 'go');
    await workflow.redrive('b');
    await expect.poll(() => workflow.counts(), QUICK).toMatchObject({ failed: 3 });
    await worker.stop();
    expect((await list.button('Redrive', 'b').click()).status).toBe(409);
    expect(await remove.confirm()).toMatchObject({ message: 'Deleted 1 run.' });
    expect((await redrive.confirm()).status).toBe(409);
    expect((await workflow.find({ state: 'failed' })).runs).toMatchObject([{ id: 'b' }, { id: 'older' }]);
  },

  async 'Cancel all leaves a run that has entered the list, and not one that has moved on'({
    shared,
    operator,
    name,
    expect,
  }) {
    const workflow = shared.workflow(name, (wf) => wf.receive('never'));
    const worker = workflow.work();
    for (const id of ['enters', 'leaves']) await workflow.start(id);
    await expect.poll(() => workflow.counts(), QUICK).toMatchObject({ waiting: 2 });
    await worker.stop();
    await workflow.signal('leaves', 'wake');
    await tick();
    const all = await dialog(
      (await operator.open('workflows', { workflow: name, state: 'queued' })).button('Cancel all'),
    );
    expect(all.message).toBe('This cancels 1 run.');
    const again = workflow.work();
    await expect.poll(() => workflow.counts(), QUICK).toMatchObject({ waiting: 2 });
    await again.stop();
    await workflow.signal('enters', 'wake');
    expect((await all.confirm()).message).toContain('Asked 1 run');
    const cancelledAt = async (id: string) => (await workflow.get(id))!.cancelledAt;
    expect([await cancelledAt('enters'), await cancelledAt('leaves')]).toEqual([undefined, expect.any(Date)]);
  },

  async 'a signal answers one wait, and its dialog says why the schema rejects it'({ shared, operator, name, expect }) {
    const signals = { approve: AMOUNT };
    const workflow = shared.workflow(name, async (wf) => [await wf.receive('approve'), await wf.receive('approve')], {
      signals,
    });
    await using _ = workflow.work();
    await workflow.start('7');
    await expect.poll(() => workflow.counts(), QUICK).toMatchObject({ waiting: 1 });
    const open = () => operator.open('workflows', { workflow: name, run: '7' });
    const send = (await open()).button('Send signal');
    for (const [value, reason] of [
      ['{"amount":"all"}', 'amount'],
      ['{"amount":9007199254740993123}', 'would be rounded'],
    ] as const)
      expect(await send.click({ value })).toMatchObject({
        status: 400,
        field: 'value',
        message: expect.stringContaining(reason),
      });
    expect((await open()).lines('Signals')).toEqual([expect.stringMatching(/"all".*amount/)]);
    const outcomes = await Promise.all([1, 2].map((amount) => send.click({ value: JSON.stringify({ amount }) })));
    expect(outcomes.map(({ status }) => status).sort()).toEqual([200, 409]);
    expect((await send.click({ value: '{"amount":3}' })).status).toBe(409);
    await expect.poll(async () => (await open()).text, QUICK).toContain('approve #2');
    expect((await (await open()).button('Send signal').click({ value: '{"amount":4}' })).status).toBe(200);
    expect(await workflow.result('7')).toEqual([{ amount: outcomes[0]!.status === 200 ? 1 : 2 }, { amount: 4 }]);
  },

  async 'a redrive from a step also lists the earlier steps that were compensated'({ shared, operator, name, expect }) {
    const workflow = shared.workflow(name, async (wf) => {
      await wf.step('reserve stock', () => {}, { compensate: () => {} });
      await wf.receive('payment');
    });
    await using _ = workflow.work();
    await workflow.start('7');
    await expect.poll(() => workflow.counts(), QUICK).toMatchObject({ waiting: 1 });
    await workflow.cancel('7');
    await expect.poll(() => workflow.counts(), QUICK).toMatchObject({ cancelled: 1 });
    const rewind = (await operator.open('workflows', { workflow: name, run: '7' })).button('Redrive from step');
    expect((await rewind.preview({ step: 'payment#1', afterUndone: 'repeat' })).facts![0]![1]).toMatch(
      /again.*"reserve stock".*"payment"/,
    );
  },

  async 'resuming a schedule says what starts now'({ shared, operator, name, expect }) {
    const { schedules } = shared.queue(name);
    const resume = async (id: string, definition: Parameters<typeof schedules.put>[1]) => {
      await schedules.put(id, definition);
      await schedules.pause(id);
      await sleep(50);
      return (await operator.open('schedules', { queue: name, schedule: id })).button('Resume');
    };
    const messageOf = async (button: Promise<Button>) => (await (await button).preview()).message;
    expect(await messageOf(resume('early', { cron: '0 0 1 1 *' }))).toBe('Nothing starts now.');
    expect(await messageOf(resume('none', { everyMs: 10, missed: 'none' }))).toBe('Nothing starts now.');
    expect(await messageOf(resume('all', { everyMs: 10, missed: 'all' }))).toMatch(/^\d+ jobs start now/);
    const last = await resume('last', { everyMs: 10 });
    expect((await last.preview()).message).toMatch(/^A job starts now/);
    expect([(await last.confirm({ starts: '0' })).status, (await last.click()).status]).toEqual([409, 200]);
  },

  async 'a frequent cron job can be run now, and resuming it says what starts'({ shared, operator, name, expect }) {
    let runs = 0;
    await using job = await shared.cron(name, { everyMs: 1000 }, () => void runs++);
    const stale = (await operator.open('cron', { job: name })).button('Run now');
    await expect.poll(() => runs, QUICK).toBeGreaterThan(0);
    await job.pause();
    await expect.poll(async () => (await stale.click()).message, QUICK).toContain('Requested a run');
    const resume = (await operator.open('cron', { job: name })).button('Resume');
    await expect.poll(async () => (await resume.preview()).message, QUICK).toMatch(/^A run starts now/);
  },

  async 'an event is skipped at its first failure, and later dead letters outlast Delete all'({
    shared,
    operator,
    name,
    expect,
  }) {
    const stream = shared.stream(name);
    await stream.append(['first', 'second'].map((body) => ({ key: 'ann', body })));
    await stream.seek('mail', 'earliest');
    await using _ = stream.consume('mail', () => Promise.reject(new Error('HTTP 503')));
    const open = (show: object = {}) => operator.open('streams', { stream: name, group: 'mail', ...show });
    const skip = async (body: string): Promise<void> => {
      await expect.poll(() => stream.blocked('mail'), QUICK).toMatchObject([{ event: { body } }]);
      expect((await (await open()).button('Skip', body).click()).status).toBe(200);
      await tick();
    };
    await skip('first');
    const stale = (await open({ show: 'dead' })).button('Delete all');
    await tick();
    await skip('second');
    expect(await stale.click()).toMatchObject({ message: 'Deleted 1 dead letter.' });
    expect((await stale.click()).status).toBe(409);
    expect((await open({ show: 'dead' })).lines()).toEqual([expect.stringContaining('second')]);
  },

  async 'an actor whose alarm keeps changing its state can be deleted'({ shared, operator, name, expect }) {
    await using actors = await startActors(shared, { clock }, { group: name, shards: 1, tls: false });
    await actors.clock('big-ben').start();
    const open = () => operator.open('actors', { group: name, type: 'clock', id: 'big-ben' });
    const stale = await open();
    await expect.poll(async () => (await open()).text, QUICK).not.toBe(stale.text);
    expect((await stale.button('Delete').click()).status).toBe(200);
    await sleep(100);
    expect((await operator.open('actors', { group: name, type: 'clock' })).lines()).toEqual([]);
  },

  async 'an invalid filter is explained, and its list has neither rows nor actions'({
    shared,
    operator,
    name,
    expect,
  }) {
    await shared.workflow(name, async () => {}).start('7');
    await tick();
    const open = (params: object) => operator.open('workflows', { workflow: name, state: 'queued', ...params });
    const { filters, rows, actions } = (await open({ since: 'soon', until: '16:40', tag: 'x'.repeat(600) })).table(
      'runs',
    );
    expect([rows, actions]).toEqual([[], undefined]);
    expect(filters!.flatMap(({ name, error }) => (error === undefined ? [] : `${name}: ${error}`))).toEqual([
      expect.stringMatching(/^tag: .*at most/),
      expect.stringMatching(/^since: Enter a time such as/),
      expect.stringMatching(/^until: .*time zone/),
    ]);
    expect([
      (await open({ since: '1h' })).lines('runs').length,
      (await open({ until: '1h' })).lines('runs').length,
    ]).toEqual([1, 0]);
  },
};
