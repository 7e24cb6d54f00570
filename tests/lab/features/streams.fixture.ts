import { fail, range, type Scenarios, WAIT } from './scenario.fixture.ts';

export const STREAMS: Scenarios = {
  async 'Skip shows the event that blocks a partition, and a second Skip leaves the next one'({
    shared,
    operator,
    name,
    expect,
  }) {
    const stream = shared.stream(name, { partitions: 2 });
    await stream.append(['first', 'second'].map((body) => ({ key: 'ann', body })));
    await using _ = stream.consume('mail', fail, { attemptsMax: 1 });
    const open = () => operator.open('streams', { stream: name, group: 'mail' });
    const blocking = async () =>
      (await open()).tables.flatMap((table) => (table.title.includes('block') ? JSON.stringify(table) : []));
    await expect.poll(blocking, WAIT).toEqual([expect.stringMatching(/Stopped.*ann.*first/)]);
    const stale = (await open()).button('Skip', 'first');
    expect(JSON.stringify(stale.action.facts)).toMatch(/ann.*first.*out of stock/);
    expect((await stale.click()).status).toBe(200);
    await expect.poll(blocking, WAIT).toEqual([expect.stringMatching(/Stopped.*second/)]);
    expect(await stale.click()).toMatchObject({ status: 409, message: expect.stringContaining('skipped already') });
    expect((await open()).fact('Dead letters')).toBe('1');
    expect((await (await open()).button('Retry now', 'second').click()).status).toBe(200);
    await expect.poll(blocking, WAIT).toEqual([expect.stringMatching(/Stopped.*second/)]);
    expect((await (await open()).button('Skip', 'second').click()).status).toBe(200);
    const healthy = await open();
    expect(healthy.view.blocks).not.toContainEqual(expect.objectContaining({ kind: 'text', tone: 'bad' }));
    expect(healthy.fact('Last error')).toMatch(/^20/);
    const instances = async () => (await operator.open('instances', { search: `${name}: mail` })).lines();
    await expect.poll(instances, WAIT).toHaveLength(1);
  },

  async 'the dead letters of a group are a problem, and all are listed with their positions'({
    shared,
    operator,
    name,
    expect,
  }) {
    const stream = shared.stream<number>(name, { partitions: 1 });
    await stream.append(range(31).map((body) => ({ key: 'ann', body })));
    await stream
      .consume('mail', ({ body }) => body === 0 || fail(), { attemptsMax: 1, whenPoisoned: 'skip' })
      .stopWhenCaughtUp();
    expect(await operator.problems(name)).toEqual([expect.stringContaining('30 dead letters')]);
    expect((await operator.open('streams', { search: name })).lines()).toHaveLength(1);
    const dead = await operator.open('streams', { stream: name, group: 'mail', show: 'dead' });
    const lines = await dead.allLines();
    expect([lines.length, lines.at(-1)]).toEqual([30, expect.stringMatching(/ann \| 1 \| 2 \| out of stock$/)]);
    expect((await dead.follow('ann')).fact('Original position')).toBe('31');
    expect(await dead.button('Delete all').click()).toMatchObject({ message: 'Deleted 30 dead letters.' });
    expect(await operator.problems(name)).toEqual([]);
  },

  async 'events are browsed in both directions, by position, time and key'({ shared, operator, name, expect }) {
    const stream = shared.stream(name);
    await stream.append(range(60).map((body) => ({ key: body === 7 ? `${name}-7` : 'ann', body })));
    const positions = async (params: Record<string, string>) =>
      (await operator.open('streams', { stream: name, ...params })).table('Events').rows.map(({ id }) => Number(id));
    const first = await operator.open('streams', { stream: name });
    expect(new Set(await first.allLines('Events')).size).toBe(60);
    expect((await (await first.turn('next', 'Events')).turn('previous', 'Events')).lines('Events')).toEqual(
      first.lines('Events'),
    );
    expect(await positions({ from: '3' })).toEqual([3, 2, 1]);
    expect(await positions({ from: '2020-01-01 00:00 +01:00' })).toEqual([]);
    expect(await positions({ key: `${name}-7` })).toHaveLength(1);
    const event = await (await operator.open('search', { search: `${name}-7` })).follow('Event');
    expect(event.view.blocks.at(-1)).toMatchObject({ title: 'Body', text: '7' });
  },

  async 'a seek shows its effect first, and refuses impossible times'({ shared, operator, name, expect }) {
    const stream = shared.stream(name);
    await stream.append(range(40).map((body) => ({ key: 'ann', body })));
    await stream.seek('mail', 11);
    const screen = await operator.open('streams', { stream: name, group: 'mail' });
    const seek = screen.button('Seek');
    for (const to of ['2020-01-05 13:00', '2020-02-31 00:00Z', '2099-01-01 00:00Z', 'soon', '42'])
      expect((await seek.click({ to })).status, to).toBe(400);
    expect((await seek.preview({ to: '2020-01-05 13:00 +01:00' })).message).toMatch(/position 1,.* 10 events again/);
    const latest = await seek.preview({ to: 'latest' });
    expect(latest.message).toContain('never handles at least 30 events');
    await stream.append([{ key: 'ann', body: 'unseen' }]);
    expect(await seek.confirm(latest.params)).toMatchObject({
      message: 'mail continues at position 41, with 1 event to handle.',
    });
    expect([(await screen.button('Pause').click()).status, (await screen.button('Pause').click()).status]).toEqual([
      200, 409,
    ]);
    expect(await operator.problems(name)).toEqual([expect.stringContaining('1 event waiting while paused')]);
    expect(
      (await (await operator.open('streams', { stream: name, group: 'mail' })).button('Resume').click()).status,
    ).toBe(200);
  },
};
