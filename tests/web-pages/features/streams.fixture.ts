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

  async 'an event shows what has become of it in each group'({ shared, operator, name, expect }) {
    const stream = shared.stream<string>(name, { partitions: 1 });
    await stream.append(['early', 'bad', 'behind'].map((body) => ({ key: 'ann', body })));
    const handle = ({ body }: { readonly body: string }) => body !== 'bad' || fail();
    await stream.consume('skips', handle, { attemptsMax: 1, whenPoisoned: 'skip', from: 2 }).stopWhenCaughtUp();
    await stream.seek('idle', 'earliest');
    await using _ = stream.consume('stops', handle, { attemptsMax: 1 });
    const outcomes = async (event: number) =>
      (await operator.open('streams', { stream: name, event: String(event) })).lines('What has become');
    const lines = (...patterns: RegExp[]) => patterns.map((pattern) => expect.stringMatching(pattern));
    await expect
      .poll(() => outcomes(2), WAIT)
      .toEqual(lines(/Pending/, /Dead letter.*out of stock/, /stopped.*out of stock/));
    expect(await outcomes(1)).toEqual(lines(/^idle \| Pending/, /^skips \| Before its start/, /^stops \| Handled/));
    expect(await outcomes(3)).toEqual(lines(/Pending/, /Handled/, /Blocked.*event 2/));
    const dead = await operator.open('streams', { stream: name, group: 'stops', show: 'dead' });
    expect(dead.lines('block')).toEqual(lines(/^2 \| Stopped/));
    expect((await operator.open('streams', { stream: name, event: '1' })).fact('Version')).toBeUndefined();
    expect((await operator.open('streams', { stream: name, group: 'absent' })).text).toContain('does not exist');
    const letters = await operator.open('streams', { stream: name, group: 'skips', show: 'dead' });
    expect((await letters.button('Delete all').click()).status).toBe(200);
    expect((await outcomes(2))[1]).toContain('Handled or skipped');
    await stream.pause('stops');
    const retry = (await operator.open('streams', { stream: name, group: 'stops' })).button('Retry now', 'bad');
    expect((await retry.click()).message).toContain('The group is paused');
    expect((await operator.open('streams', { stream: name, group: 'stops' })).text).not.toContain('(resolved)');
  },

  async 'an event links to what its triggers did, and a run says why it still waits'({
    shared,
    operator,
    name,
    expect,
  }) {
    const stream = shared.stream<string>(name);
    const workflow = shared.workflow(name, (wf) =>
      wf.waitFor('paid', stream, { key: 'ann', when: ({ body }) => body === 'paid' }),
    );
    await using _worker = workflow.work();
    await using _runs = workflow.on(
      stream,
      ({ body }) => {
        if (body === 'lost') return { signal: 'nobody', name: 'hello' };
        return body === 'joined' ? { start: 'welcome' } : undefined;
      },
      { from: 'earliest' },
    );
    await using _jobs = shared
      .queue(name)
      .on(stream, ({ body }) => ({ data: body }), { group: 'jobs', from: 'earliest' });
    await stream.append(['joined', 'browsed', 'lost'].map((body) => ({ key: 'ann', body })));
    const outcomes = async (event: number) =>
      (await operator.open('streams', { stream: name, event: String(event) })).lines('What has become').join('\n');
    await expect.poll(() => outcomes(3), WAIT).toMatch(/Trigger of workflow.*(Action failed|An action waits)/);
    await expect.poll(() => outcomes(1), WAIT).toMatch(/Handled \| Added .*\n.*Handled \| Started welcome/);
    expect(await outcomes(2)).toContain('started no run');
    const run = () => operator.open('workflows', { workflow: name, run: 'welcome' });
    await expect.poll(async () => (await run()).text, WAIT).toContain('has turned down 2 events');
    expect((await run()).fact('Trigger')).toBe(`event 1 of ${name}`);
    expect((await operator.open('workflows', { workflow: name })).lines('Triggers')).toHaveLength(1);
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

  async 'a seek backwards says that it passes over the events of a stopped partition'({
    shared,
    operator,
    name,
    expect,
  }) {
    const stream = shared.stream(name, { partitions: 2 });
    await stream.append(range(24).map((body) => ({ key: `key ${body % 8}`, body })));
    const { events } = await stream.browse();
    const consumer = stream.consume('mail', ({ body }) => body !== 0 || fail(), { attemptsMax: 1 });
    const unhandled = events.filter(({ partition }) => partition === events[0]!.partition);
    await expect.poll(() => stream.groups(), WAIT).toMatchObject([{ stopped: 1, lag: unhandled.length }]);
    await consumer.stop();
    const seek = (await operator.open('streams', { stream: name, group: 'mail' })).button('Seek');
    const skipped = unhandled.filter(({ position }) => position < 13).length;
    expect((await seek.preview({ to: '13' })).message).toMatch(
      new RegExp(`never handle ${skipped} events.*events again`),
    );
    expect((await seek.confirm({ to: '13', skipped: '0' })).status).toBe(409);
    expect((await seek.click({ to: '13' })).status).toBe(200);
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
    expect(latest.message).toContain('never handle 30 events');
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
