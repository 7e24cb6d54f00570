import { setTimeout as sleep } from 'node:timers/promises';
import { fail, HOUR_MS, type Scenarios, WAIT } from './scenario.fixture.ts';

export const FINDING: Scenarios = {
  async 'runs are filtered and sorted by their end, and Delete all covers only that period'({
    shared,
    operator,
    name,
    expect,
  }) {
    const workflow = shared.workflow(name, async (wf) => (await wf.receive('go')) && fail());
    await using _ = workflow.work();
    for (const id of ['a', 'b', 'c']) await workflow.start(id);
    for (const id of ['b', 'c', 'a']) {
      await workflow.signal(id, 'go', true);
      await workflow.result(id).catch(() => {});
      await sleep(5);
    }
    const open = (params: Record<string, string>) =>
      operator.open('workflows', { workflow: name, state: 'failed', ...params });
    const ids = async (params: Record<string, string>) =>
      (await open(params))
        .table(/runs$/)
        .rows.map(({ id }) => id)
        .join('');
    const finishedSince = (await workflow.get('c'))!.finishedAt!.toISOString();
    expect([await ids({}), await ids({ sort: 'first-finished' }), await ids({ finishedSince })]).toEqual([
      'cba',
      'bca',
      'ac',
    ]);
    const recent = await open({ finishedSince });
    expect(recent.fact('Failed')).toBe('2');
    expect((await recent.button('Delete all').click()).message).toContain('Deleted 2 runs');
    expect(await ids({})).toBe('b');
  },

  async 'the failed runs of the overview link to exactly those runs'({ shared, operator, name, expect }) {
    const workflow = shared.workflow(name, async (_, fails: boolean) => fails && fail());
    await using _ = workflow.work();
    for (const id of ['a', 'b', 'good']) await workflow.start(id, id !== 'good');
    await expect
      .poll(() => operator.problems(name), WAIT)
      .toEqual([expect.stringContaining('2 failed runs in the last hour')]);
    const list = await (await operator.open('overview', { figure: 'Failed runs' })).follow(name, 'Problems');
    expect(
      list
        .table('Failed runs')
        .rows.map(({ id }) => id)
        .sort(),
    ).toEqual(['a', 'b']);
    const { finishedSince } = list.button('Delete all').action.params;
    expect(Date.now() - Date.parse(finishedSince!)).toBeCloseTo(HOUR_MS, -5.5);
  },

  async 'the overview says how many failures are no longer kept, and the search finds their queue'({
    shared,
    operator,
    name,
    expect,
  }) {
    const queue = shared.queue(name);
    await queue.addMany(['a', 'b', 'c'].map((id) => ({ id, data: id })));
    await queue.work(fail, { keepDeadMs: HOUR_MS / 2 }).stopWhenEmpty();
    for (const id of ['a', 'b']) await queue.delete(id);
    await expect
      .poll(() => operator.problems(name), WAIT)
      .toContainEqual(expect.stringMatching(/3 dead letters .* 2 no longer kept/));
    const list = await (await operator.open('overview', { figure: 'Dead letters' })).follow(name, 'Problems');
    expect(list.table('Dead letters that match: 1').rows).toMatchObject([{ id: 'c' }]);
    await queue.delete('c');
    expect((await operator.open('search', { search: name })).lines('Matches')).toEqual([
      expect.stringContaining('| Queue |'),
    ]);
  },

  async 'Delete all keeps to what a link with an age has listed'({ shared, operator, name, expect }) {
    const [queue, workflow] = [shared.queue(name), shared.workflow(name, async () => fail())];
    await Promise.all([queue.add('parcel'), workflow.start('1')]);
    await Promise.all([queue.work(fail).stopWhenEmpty(), workflow.work().stopWhenEmpty()]);
    for (const screen of [
      await operator.open('queues', { queue: name, state: 'dead', finishedSince: '1h' }),
      await operator.open('workflows', { workflow: name, state: 'failed', finishedSince: '1h' }),
    ])
      expect(screen.button('Delete all').action.params['finishedSince']).toMatch(/^\d{4}-.*Z$/);
  },

  async 'dead letters are filtered and sorted by their end'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    for (const id of ['a', 'b', 'c']) {
      await queue.add('parcel', { id });
      await queue.work(fail).stopWhenEmpty();
      await sleep(5);
    }
    const finishedSince = (await queue.get('b'))!.finishedAt!.toISOString();
    const table = async (params: Record<string, string>) =>
      (await operator.open('queues', { queue: name, state: 'dead', finishedSince, ...params })).table('Dead letters');
    expect(await table({})).toMatchObject({
      title: 'Dead letters that match: 2',
      rows: [{ id: 'c' }, { id: 'b' }],
      actions: ['Redrive all', 'Delete all'].map((label) => ({ label, params: { finishedSince } })),
    });
    expect((await table({ sort: 'earliest', search: 'parcel' })).rows).toMatchObject([{ id: 'b' }, { id: 'c' }]);
  },

  async 'the search finds the start of an id, tags, the id of an event and groups'({ shared, operator, name, expect }) {
    const term = `${name}-zebra`;
    const workflow = shared.workflow(name, async () => {});
    await workflow.start(`${term}-run`);
    await workflow.schedules.put(`${term}-schedule`, { everyMs: HOUR_MS });
    await workflow.schedules.put('tagged', { everyMs: HOUR_MS, tags: [term] });
    await shared.queue(name).cancel(await shared.queue(name).add(1, { id: 'cancelled', key: term }));
    await shared.stream(name).append([{ id: term, key: 'k', body: 1 }]);
    await using _ = shared.stream(name).consume(`${term}-group`, () => {});
    const found = async () =>
      (await operator.open('search', { search: term })).lines('Matches').map((line) => line.split(' | ', 2).join(' '));
    await expect
      .poll(found, WAIT)
      .toEqual([
        'cancelled Job',
        `${term}-run Run`,
        `${term}-schedule Schedule`,
        'tagged Schedule',
        'Position 1 Event',
        `${term}-group Group`,
      ]);
  },

  async 'a mistyped name has no actions, and suggests the right one'({ shared, operator, name, expect }) {
    await shared.queue(`${name}-emails`).add(1);
    await shared.workflow(`${name}-emails`, async () => {}).start('7');
    for (const kind of ['queue', 'workflow']) {
      const { view } = await operator.open(`${kind}s`, { [kind]: `${name}-emials` });
      expect(view.actions).toBeUndefined();
      expect(view.blocks).toMatchObject([{ text: expect.stringContaining(`did you mean "${name}-emails"`) }]);
    }
    await shared.queue(`${name}-paused`).pause();
    expect((await (await operator.open('queues', { queue: `${name}-paused` })).button('Resume').click()).status).toBe(
      200,
    );
  },

  async 'a running job or run whose worker is gone has a warning'({ shared, operator, name, expect }) {
    await shared.queue(name).add(1, { id: 'a' });
    await shared.workflow(name, async () => {}).start('a');
    // A claim that nobody extends is what a killed worker leaves behind.
    const claim = {
      claimId: 'f'.repeat(24),
      isRepeat: false,
      limit: 1,
      ttlMs: HOUR_MS,
      acceptsSuspect: true,
      versions: [1],
    };
    for (const queue of [name, `workflow/${name}`]) await shared.backend.queues!.exchange(queue, [], claim);
    for (const [section, params] of [
      ['queues', { queue: name }],
      ['queues', { queue: name, job: 'a' }],
      ['workflows', { workflow: name }],
      ['workflows', { workflow: name, run: 'a' }],
    ] as const)
      await expect
        .poll(async () => (await operator.open(section, params)).text, WAIT)
        .toContain('has probably crashed');
  },
};
