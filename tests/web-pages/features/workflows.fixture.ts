import { setTimeout as sleep } from 'node:timers/promises';
import type { Value } from '@quorate/dashboard/internal';
import { fail, HOUR_MS, range, type Scenarios, WAIT } from './scenario.fixture.ts';

export const WORKFLOWS: Scenarios = {
  async 'a workflow whose runs all fail is a problem, and they are redriven by a filter'({
    shared,
    operator,
    name,
    expect,
  }) {
    let works = false;
    const workflow = shared.workflow(name, (wf) => wf.step('pay', () => works || fail()));
    await using _ = workflow.work();
    for (const index of range(6))
      await workflow.start(`order-${index}`, undefined, { tags: [index < 2 ? 'acme' : 'other'] });
    await expect
      .poll(() => operator.problems(name), WAIT)
      .toEqual([expect.stringMatching(/6 failed runs.*out of stock/)]);
    const all = await (await operator.open('workflows', { search: name })).follow(name);
    expect([all.fact('Failed'), all.fact('Completed'), all.lines('runs').length]).toEqual(['6', '0', 6]);
    works = true;
    const tagged = await operator.open('workflows', { workflow: name, state: 'failed', tag: 'acme' });
    expect(await tagged.button('Redrive all').preview()).toMatchObject({ message: 'This continues 2 runs.' });
    expect((await tagged.button('Redrive all').click()).message).toContain('2 runs will continue');
    await expect.poll(() => workflow.counts(), WAIT).toMatchObject({ completed: 2, failed: 4 });
    expect((await tagged.selection('Delete').click()).status).toBe(409);
    expect((await tagged.button('Redrive', 'order-0').click()).status).toBe(409);
    const failed = await operator.open('workflows', { workflow: name, state: 'failed' });
    expect((await failed.button('Redrive', 'order-2').click()).status).toBe(200);
    expect(await failed.button('Delete all').click()).toMatchObject({ message: 'Deleted 3 runs.' });
    const completed = await operator.open('workflows', { workflow: name, run: 'order-0' });
    expect([(await completed.button('Delete').click()).status, await workflow.get('order-0')]).toEqual([
      200,
      undefined,
    ]);
  },

  async 'runs are found by id, key, tag, input and time, and paged in both directions'({
    shared,
    operator,
    name,
    expect,
  }) {
    const workflow = shared.workflow(name, async (_wf, _input: string) => {});
    for (const index of range(27)) await workflow.start(`bulk-${index}`, 'tea');
    await workflow.start(`${name}-7`, 'lamp');
    await workflow.start('by-key', 'tea', { key: `${name}-7` });
    await workflow.start('by-tag', 'tea', { tags: [`${name}-7`] });
    const ids = async (params: Record<string, string>): Promise<string[]> =>
      (await operator.open('workflows', { workflow: name, ...params })).table().rows.map(({ id }) => id);
    expect(await ids({ key: `${name}-7` })).toEqual(['by-key']);
    expect(await ids({ search: 'LAMP' })).toEqual([`${name}-7`]);
    expect((await ids({ id: 'by-' })).sort()).toEqual(['by-key', 'by-tag']);
    expect(await ids({ since: new Date(Date.now() + HOUR_MS).toISOString() })).toEqual([]);
    expect(await ids({ since: '2020-01-05 13:00' })).toEqual([]);
    expect((await operator.open('search', { search: `${name}-7` })).lines()).toHaveLength(3);
    const first = await operator.open('workflows', { workflow: name });
    const second = await first.turn('next');
    expect([first.lines().length, second.lines().length]).toEqual([25, 5]);
    expect((await second.turn('previous')).table().rows.map(({ id }) => id)).toEqual(
      first.table().rows.map(({ id }) => id),
    );
    const stale = await operator.open('workflows', { workflow: name, id: 'by-' });
    await sleep(50);
    await workflow.start('by-nobody', 'tea');
    expect((await stale.button('Cancel all').click()).message).toContain('Asked 2 runs');
    expect(await workflow.get('by-nobody')).toMatchObject({ state: 'queued', cancelledAt: undefined });
  },

  async 'a run shows its calls to scale, its output and its descendants, and is rewound'({
    shared,
    operator,
    name,
    expect,
  }) {
    const calls: string[] = [];
    const leaf = shared.workflow(`${name}-leaf`, async () => 'green');
    const branch = shared.workflow(`${name}-branch`, (wf) => wf.child('grow', leaf, undefined));
    const workflow = shared.workflow(name, async (wf) => {
      await wf.step('quick', () => void calls.push('quick'));
      await wf.child('plant', branch, undefined);
      wf.progress({ done: 2 });
      await wf.step('slow', async ({ emit }) => {
        calls.push('slow');
        for (const token of ['Hel', 'lo']) emit(token);
        await sleep(500);
      });
    });
    const workers = [workflow, branch, leaf].map((each) => each.work());
    await workflow.start('7');
    await workflow.result('7');
    const screen = await operator.open('workflows', { workflow: name, run: '7' });
    const spans = screen.table('Timeline').rows.map(({ cells }) => cells[3] as Extract<Value, { kind: 'span' }>);
    expect([spans[0]!.from, spans[2]!.to]).toEqual([0, 1]);
    const { steps } = (await workflow.get('7'))!;
    const share =
      (Number(steps[2]!.finishedAt) - Number(steps[2]!.startedAt)) /
      (Number(steps[2]!.finishedAt) - Number(steps[0]!.startedAt));
    expect(spans[2]!.to - spans[2]!.from).toBeCloseTo(share);
    expect(screen.view.blocks).toContainEqual(expect.objectContaining({ title: 'Output of slow', text: 'Hel\nlo\n' }));
    expect(screen.view.blocks).toContainEqual(expect.objectContaining({ title: 'Progress' }));
    expect(screen.table('Children').rows).toMatchObject([{ depth: 0 }, { depth: 1 }]);
    expect(screen.lines('Children')[1]).toMatch(/^grow .*Completed.*green/);
    const rewind = screen.button('Redrive from step');
    expect((await rewind.preview()).facts![0]![1]).toMatch(/^Runs again with a new key: step "slow"\. Kept/);
    expect((await rewind.click()).status).toBe(200);
    await workflow.result('7');
    expect(calls).toEqual(['quick', 'slow', 'slow']);
    await Promise.all(workers.map((worker) => worker.stop()));
  },

  async 'Redrive all asks for the choice that its runs need, in the words of its fields'({
    shared,
    operator,
    name,
    expect,
  }) {
    const workflow = shared.workflow(name, (wf) =>
      wf.step('pay', fail).catch((error: unknown) => wf.step('apologise', () => {}).then(() => Promise.reject(error))),
    );
    for (const id of ['a', 'b']) await workflow.start(id);
    await workflow.work().stopWhenEmpty();
    await sleep(20);
    const all = (await operator.open('workflows', { workflow: name, state: 'failed' })).button('Redrive all');
    const undecided = await all.preview();
    expect(undecided).toMatchObject({
      status: 400,
      field: 'afterUndone',
      message: expect.stringContaining('"apologise"'),
    });
    expect(undecided.message).not.toMatch(/fromStep|afterUndone/);
    expect((await all.click({ afterUndone: 'repeat' })).message).toMatch(/^2 runs will continue/);
  },

  async 'a run is redriven after a later one of its key only if the operator says so'({
    shared,
    operator,
    name,
    expect,
  }) {
    const workflow = shared.workflow(name, (wf) => wf.step('pay', () => wf.id === 'later' || fail()));
    for (const id of ['earlier', 'later']) await workflow.start(id, undefined, { key: 'acme' });
    await workflow.work().stopWhenEmpty();
    const redrive = (await operator.open('workflows', { workflow: name, run: 'earlier' })).button('Redrive');
    expect(await redrive.click()).toMatchObject({
      field: 'outOfOrder',
      message: expect.stringMatching(/run later.*Continue it anyway/),
    });
    expect((await redrive.click({ outOfOrder: 'true' })).status).toBe(200);
  },

  async 'the tiles count the matches of a search, and an empty period is explained'({
    shared,
    operator,
    name,
    expect,
  }) {
    const workflow = shared.workflow(name, async (_wf, _input: string) => {});
    for (const input of ['tea', 'lamp']) await workflow.start(input, `a ${input}`);
    const found = await operator.open('workflows', { workflow: name, search: 'a lamp' });
    expect([found.fact('Queued'), found.text]).toEqual([
      '1',
      expect.stringContaining('"search":"a lamp","state":"queued"'),
    ]);
    const errorsOf = async (params: object) =>
      (await operator.open('workflows', { workflow: name, ...params }))
        .table('runs')
        .filters!.flatMap(({ error }) => error ?? []);
    expect(await errorsOf({ since: '1h', until: '2h' })).toEqual([expect.stringContaining('end after it begins')]);
    expect(await errorsOf({ since: new Date(Date.now() + HOUR_MS).toISOString() })).toEqual([
      expect.stringContaining('future'),
    ]);
    expect(await errorsOf({ since: 'last hour' })).toEqual([]);
  },

  async 'a signal may be large, and its name is trimmed'({ shared, operator, name, expect }) {
    const workflow = shared.workflow(name, (wf) => wf.receive('parcel'));
    await using _ = workflow.work();
    await workflow.start('7');
    const send = (await operator.open('workflows', { workflow: name, run: '7' })).button('Send signal');
    expect(send.action.fields).toMatchObject([{ name: 'signal' }, { value: 'true' }]);
    for (const value of ['{', '']) expect((await send.click({ signal: 'parcel', value })).status).toBe(400);
    const value = 'x'.repeat(20_000);
    expect(await send.click({ signal: 'parcel ', value: JSON.stringify(value) })).toMatchObject({
      message: 'The run has received parcel.',
    });
    expect(await workflow.result('7')).toBe(value);
  },

  async 'a stuck run has not finished, and a stale page does not terminate it once it runs again'({
    shared,
    operator,
    name,
    expect,
  }) {
    let ms: number | null = null;
    const workflow = shared.workflow(name, (wf) => wf.sleep('pause', ms!));
    await using _ = workflow.work();
    await workflow.start('7');
    await expect.poll(() => operator.problems(name), WAIT).toEqual([expect.stringContaining('1 stuck run')]);
    const stale = await operator.open('workflows', { workflow: name, run: '7' });
    expect([stale.fact('Finished'), stale.fact('Stuck since')]).toEqual([undefined, expect.any(String)]);
    ms = HOUR_MS;
    expect((await stale.button('Redrive').click()).status).toBe(200);
    expect((await stale.button('Terminate').click()).status).toBe(409);
    expect(
      (await (await operator.open('workflows', { workflow: name, run: '7' })).button('Terminate').click()).status,
    ).toBe(200);
  },

  async 'cancelling says that a run is stuck again, and still cancels the other selected runs'({
    shared,
    operator,
    name,
    expect,
  }) {
    let stepName = 'reserve';
    const workflow = shared.workflow(name, async (wf, isAffected: boolean) => {
      await wf.step(isAffected ? stepName : 'reserve', () => {}, { compensate: () => {} });
      await wf.receive('never');
    });
    const first = workflow.work();
    await workflow.start('healthy', false);
    await workflow.start('broken', true);
    await expect.poll(() => workflow.counts(), WAIT).toMatchObject({ waiting: 2 });
    await first.stop();
    stepName = 'renamed';
    await using _ = workflow.work();
    await workflow.signal('broken', 'wake');
    await expect.poll(() => workflow.counts(), WAIT).toMatchObject({ stuck: 1 });
    const run = await operator.open('workflows', { workflow: name, run: 'broken' });
    expect(await run.button('Cancel run').click()).toMatchObject({
      message: expect.stringMatching(/Stuck again.*broken/),
    });
    const list = await operator.open('workflows', { workflow: name });
    expect((await list.selection('Cancel').click()).message).toMatch(/^Asked 2 runs to stop\. Stuck again.*broken/);
    await expect.poll(() => workflow.counts(), WAIT).toMatchObject({ stuck: 1, cancelled: 1 });
  },

  async 'cancelling says when nothing will run the compensations'({ shared, operator, name, expect }) {
    await shared.workflow(name, async () => {}).start('7');
    await shared.queue(`workflow/${name}`).pause();
    expect(await operator.problems(name)).toEqual([expect.stringContaining('1 run waiting while paused')]);
    const run = await operator.open('workflows', { workflow: name, run: '7' });
    expect((await run.button('Cancel run').click()).message).toContain('The workflow is paused');
    expect((await (await operator.open('workflows', { workflow: name })).button('Resume').click()).status).toBe(200);
  },
};
