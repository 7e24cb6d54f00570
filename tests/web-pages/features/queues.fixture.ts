import type { Queue } from 'quorate/engines';
import { fail, HOUR_MS, range, type Scenarios, WAIT } from './scenario.fixture.ts';

async function addDeadLetters(queue: Queue, ids: readonly string[]): Promise<void> {
  await queue.addMany(ids.map((id) => ({ id, data: id })));
  await queue.work(fail).stopWhenEmpty();
}

export const QUEUES: Scenarios = {
  async 'deleting dead letters leaves those that were redriven meanwhile'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    await addDeadLetters(queue, ['a', 'b', 'c']);
    expect(await operator.problems(name)).toEqual([expect.stringContaining('3 dead letters')]);
    const stale = await operator.open('queues', { queue: name, state: 'dead' });
    const job = await operator.open('queues', { queue: name, job: 'a' });
    expect(await stale.button('Redrive all').click()).toMatchObject({
      message: expect.stringContaining('Redrove 3 jobs.'),
    });
    for (const button of [
      stale.selection('Delete'),
      stale.button('Delete all'),
      job.button('Delete'),
      job.button('Redrive'),
    ])
      expect(await button.click()).toMatchObject({ status: 409 });
    expect(await queue.counts()).toMatchObject({ waiting: 3 });
  },

  async 'a job behind a dead letter names it, and its key can be redriven'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    await queue.addMany(['a1', 'a2', 'b1'].map((id) => ({ id, data: id, key: id[0] })));
    await queue.work(fail).stopWhenEmpty();
    expect((await operator.open('queues', { queue: name, job: 'a2' })).text).toContain('Dead letter a1');
    const holder = await operator.open('queues', { queue: name, job: 'a1' });
    expect(await holder.button('Redrive its key').click()).toMatchObject({
      message: expect.stringContaining('Redrove 1 job'),
    });
    expect((await queue.list('dead')).jobs).toMatchObject([{ id: 'b1' }]);
  },

  async 'an action on all dead letters leaves those that have failed since'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    await addDeadLetters(queue, ['seen']);
    const stale = await operator.open('queues', { queue: name, state: 'dead' });
    await new Promise((resolve) => setTimeout(resolve, 50));
    await addDeadLetters(queue, ['unseen']);
    expect(await stale.button('Delete all').click()).toMatchObject({ message: 'Deleted 1 job.' });
    const fresh = await operator.open('queues', { queue: name, state: 'dead' });
    expect(fresh.table().rows).toMatchObject([{ id: 'unseen' }]);
    expect(await fresh.selection('Delete').click()).toMatchObject({ message: 'Deleted 1 job.' });
  },

  async 'delaying a job adds an hour to its due time, once'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    const id = await queue.add(1, { delayMs: 7 * 24 * HOUR_MS });
    const before = Number((await queue.get(id))!.runAt);
    const button = (await operator.open('queues', { queue: name, job: id })).button('Delay an hour');
    expect((await button.preview()).facts).toContainEqual([
      'Due afterwards',
      { kind: 'time', atMs: expect.closeTo(before + HOUR_MS, -2) },
    ]);
    expect([(await button.click()).status, (await button.click()).status]).toEqual([200, 409]);
    expect(Number((await queue.get(id))!.runAt)).toBeCloseTo(before + HOUR_MS, -2);
  },

  async 'Run now says which job of its key is ahead'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    for (const id of ['first', 'second']) await queue.add(id, { id, key: `${name}-ann`, delayMs: HOUR_MS });
    expect((await operator.open('search', { search: `${name}-ann` })).lines()).toHaveLength(2);
    const delayed = await operator.open('queues', { queue: name, state: 'delayed' });
    expect((await delayed.button('Run now', 'second').click()).message).toContain('Job first has the same key');
    expect((await operator.open('queues', { queue: name, job: 'second' })).text).toContain(
      'Job first has the same key',
    );
  },

  async 'a queue is paged, searched, paused, cancelled and deleted'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    const long = 'x'.repeat(400);
    await queue.addMany(range(30).map((index) => ({ id: `${index}-${long}`, data: `parcel of ${name}-order` })));
    await queue.add(1, { id: `${name}-order` });
    expect((await operator.open('queues', { search: name })).lines()).toEqual([expect.stringMatching(/^s\d+x \| 31 /)]);
    const first = await operator.open('queues', { queue: name });
    expect(new Set(await first.allLines()).size).toBe(31);
    const found = await operator.open('queues', { queue: name, search: `${name}-order` });
    expect(await found.allLines()).toHaveLength(31);
    expect((await operator.open('search', { search: `${name}-order` })).lines()).toEqual([
      expect.stringContaining('Job'),
    ]);
    const job = await operator.open('queues', { queue: name, job: `${name}-order` });
    expect([
      (await job.button('Highest priority').click()).status,
      (await job.button('Cancel job').click()).status,
    ]).toEqual([200, 200]);
    expect([(await first.button('Pause').click()).status, (await first.button('Pause').click()).status]).toEqual([
      200, 409,
    ]);
    const paused = await operator.open('queues', { queue: name });
    expect((await paused.button('Resume').click()).status).toBe(200);
    expect(await paused.selection('Cancel').click()).toMatchObject({ message: 'Cancelled 25 jobs.' });
    expect(await paused.button('Cancel all').click()).toMatchObject({ message: 'Cancelled 5 jobs.' });
    expect((await paused.button('Delete queue').click()).message).toContain('31 jobs');
  },

  async 'selected dead letters of a key are redriven in its order'({ shared, operator, name, expect }) {
    const queue = shared.queue<number>(name);
    await queue.addMany(range(5).map((data) => ({ data, key: 'acme' })));
    await queue.work(fail, { whenPoisoned: 'skip' }).stopWhenEmpty();
    const order: number[] = [];
    await using _ = queue.work(({ data }) => void order.push(data), { whenPoisoned: 'skip' });
    await (await operator.open('queues', { queue: name, state: 'dead' })).selection('Redrive').click();
    await expect.poll(() => order, WAIT).toEqual(range(5));
  },

  async 'cancelling a running job is a request, which marks the job'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    const handled = Promise.withResolvers<void>();
    await queue.add(1, { id: 'deaf' });
    await using _ = queue.work(() => handled.promise);
    await expect.poll(() => queue.counts(), WAIT).toMatchObject({ running: 1 });
    const open = () => operator.open('queues', { queue: name, job: 'deaf' });
    const { message } = await (await open()).button('Cancel job').click();
    const { badges } = (await open()).view;
    handled.resolve();
    expect(message).toMatch(/^Cancellation requested/);
    expect(badges).toMatchObject([{ text: 'Running' }, { text: 'Cancellation requested' }]);
  },

  async 'a key shows the dead letter that holds it, and only its own jobs'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    await queue.addMany(['acme', 'acme', 'acme-eu', 'acme-eu'].map((key, data) => ({ id: `job-${data}`, data, key })));
    await queue.work(fail).stopWhenEmpty();
    const held = (await operator.open('queues', { queue: name })).lines('Keys that');
    expect(held.sort()).toEqual(['acme | job-0 | out of stock', 'acme-eu | job-2 | out of stock'].sort());
    const key = await operator.open('queues', { queue: name, key: 'acme' });
    expect([key.fact('Dead'), key.fact('Waiting')]).toEqual(['1', '1']);
    expect(key.view.blocks[0]).toMatchObject({ kind: 'notice', links: [{ to: { job: 'job-0' } }] });
    expect(key.lines('Dead letters')).toEqual([expect.stringMatching(/^job-0 Holds its key/)]);
  },

  async 'failed and paused schedules are found among many, and link to their jobs'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    for (const index of range(30)) await queue.schedules.put(`daily/t${index}.`, { cron: '0 0 1 1 *' });
    await queue.schedules.pause('daily/t7.');
    await queue.schedules.put('daily/t9.', { everyMs: 50 });
    await using _ = queue.work(fail);
    const ids = async (params: object) =>
      (await operator.open('schedules', { queue: name, ...params })).table().rows.map(({ id }) => id);
    await expect.poll(() => ids({ show: 'failed' }), WAIT).toEqual(['daily/t9.']);
    expect([await ids({ show: 'paused' }), await ids({ search: 't17' })]).toEqual([['daily/t7.'], ['daily/t17.']]);
    const [job] = (await queue.list('dead')).jobs;
    expect((await operator.open('queues', { queue: name, job: job!.id })).fact('Schedule')).toBe('daily/t9.');
    await queue.schedules.delete('daily/t9.');
  },

  async 'a long value is shortened in a list, and can be read in full'({ shared, operator, name, expect }) {
    const text = `${'x'.repeat(3000)} the end`;
    await shared.queue(name).add({ text });
    const screen = await operator.open('queues', { queue: name });
    expect(screen.text).not.toContain('the end');
    expect(await screen.fullText(/"digest":"(\w+)"/.exec(screen.text)![1]!)).toBe(JSON.stringify({ text }, null, 2));
  },

  async 'the queue of a workflow is neither listed nor changed'({ shared, operator, name, expect }) {
    const workflow = shared.workflow(name, async () => {});
    await workflow.start('7');
    await workflow.schedules.put('daily', { everyMs: HOUR_MS });
    expect((await operator.open('queues', { search: name })).lines()).toEqual([]);
    const query = { api: 'action', section: 'queues', action: 'delete-queue' };
    expect(await operator.send(query, { queue: `workflow/${name}` })).toMatchObject({ status: 404 });
    expect(await workflow.get('7')).toMatchObject({ state: 'queued' });
  },

  async 'a schedule shows its times and its last job, and is paused and deleted once'({
    shared,
    operator,
    name,
    expect,
  }) {
    const queue = shared.queue(name);
    await queue.schedules.put(`${name}-often`, { everyMs: 1000, overlap: 'allow' });
    await using _ = queue.work(() => {});
    const list = () => operator.open('schedules', { search: name }).then((owners) => owners.follow(name));
    await expect.poll(async () => (await list()).lines(), WAIT).toEqual([expect.stringContaining('Started')]);
    const stale = await (await operator.open('search', { search: `${name}-often` })).follow('Schedule');
    expect([stale.lines('Next times').length, stale.fact('Last job')]).toEqual([5, expect.stringMatching(/^\w+$/)]);
    expect((await stale.button('Pause').click()).status).toBe(200);
    expect((await stale.button('Delete').click()).status).toBe(409);
    expect((await (await list()).button('Run now', name).click()).status).toBe(200);
    expect((await (await list()).button('Resume', name).click()).status).toBe(200);
    expect((await (await list()).button('Delete', name).click()).status).toBe(200);
    expect(await queue.schedules.get(`${name}-often`)).toBeUndefined();
  },
};
