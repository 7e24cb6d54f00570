import { defineActor, startActors } from '@quorate/actors';
import { Coordinator } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { type DashboardOptions, dashboard } from './dashboard.ts';
import type { Params, Table, View } from './views.ts';

const OWN = { 'x-quorate-dashboard': '1' };
const PAUSE = { api: 'action', section: 'queues', action: 'pause', queue: 'emails' };

let shared: Coordinator;
beforeEach(() => {
  shared = memory({ onWarning: () => {} });
  return () => shared.close();
});

function send(params: Params, headers: Params = OWN, options: Partial<DashboardOptions> = {}): Promise<Response> {
  const method = params['api'] === 'action' ? 'POST' : 'GET';
  const request = new Request(`http://shop.test/admin?${new URLSearchParams(params)}`, { method, headers });
  return dashboard(shared, { authorize: () => true, ...options })(request);
}

const viewOf = async (section: string, params: Params = {}): Promise<View> =>
  (await send({ api: 'view', section, ...params })).json();

const tableOf = async (section: string, params?: Params): Promise<Table> =>
  (await viewOf(section, params)).blocks.find((block) => block.kind === 'table')!;

const isPaused = async (): Promise<boolean> => (await shared.queue('emails').counts()).isPaused;

describe('access', () => {
  test.each<[unknown, string]>([
    [undefined, 'authorize is required'],
    [{ authorize: true }, 'authorize is required'],
    [{ authorize: () => true, readonly: true }, '"readOnly"'],
    [{ authorize: () => true, readOnly: 'true' }, 'readOnly must be a boolean'],
  ])('the options %j are refused', (options, message) => {
    expect(() => dashboard(shared, options as never)).toThrow(message);
  });

  test.each([false, undefined, 'yes', { user: 'ann' }])(
    'a result of %j from authorize grants nothing',
    async (result) => {
      for (const params of [{}, { file: 'database.js' }, { api: 'session' }, PAUSE])
        expect((await send(params, OWN, { authorize: async () => result as never })).status).toBe(403);
      expect(await isPaused()).toBe(false);
    },
  );

  test.each([{ readOnly: true }, { authorize: () => 'read-only' as const }])(
    'read-only access shows views and refuses actions (%#)',
    async (options) => {
      expect(await (await send({ api: 'session' }, OWN, options)).json()).toMatchObject({ isReadOnly: true });
      expect((await send({ api: 'view', section: 'queues' }, OWN, options)).status).toBe(200);
      expect([(await send(PAUSE, OWN, options)).status, await isPaused()]).toEqual([403, false]);
    },
  );

  test.each([
    {},
    { ...OWN, 'sec-fetch-site': 'cross-site' },
    { ...OWN, 'sec-fetch-site': 'same-site' },
    { ...OWN, origin: 'http://other.test' },
    { ...OWN, origin: 'http://shop.test:81' },
    { ...OWN, origin: 'null' },
  ])('a request with the headers %j can neither read nor act', async (headers) => {
    expect((await send({ api: 'view', section: 'queues' }, headers)).status).toBe(403);
    expect([(await send(PAUSE, headers)).status, await isPaused()]).toEqual([403, false]);
  });

  test.each([{ origin: 'http://shop.test' }, { origin: 'https://proxy.test', 'sec-fetch-site': 'same-origin' }])(
    'the page itself can act, with the headers %j',
    async (headers) => {
      expect([(await send(PAUSE, { ...OWN, ...headers })).status, await isPaused()]).toEqual([200, true]);
    },
  );

  test('a GET request never acts', async () => {
    const request = new Request(`http://shop.test/?${new URLSearchParams(PAUSE)}`, { headers: OWN });
    const { status } = await dashboard(shared, { authorize: () => true })(request);
    expect([status, await isPaused()]).toEqual([405, false]);
  });
});

test.each<[Params, number]>([
  [{ file: '../../package.json' }, 404],
  [{ api: 'other' }, 404],
  [{ api: 'view' }, 400],
  [{ api: 'view', section: 'other' }, 404],
  [{ api: 'view', section: 'queues', page: '-1' }, 400],
  [{ api: 'view', section: 'queues', queue: 'a', state: 'constructor' }, 400],
  [{ api: 'view', section: 'queues', queue: 'a', page: 'x' }, 400],
  [{ api: 'view', section: 'queues', queue: 'a\0' }, 400],
  [{ api: 'view', section: 'queues', search: 'a'.repeat(9000) }, 414],
  [{ ...PAUSE, action: 'constructor' }, 404],
  [{ ...PAUSE, action: 'delete', state: 'waiting' }, 400],
  [{ api: 'view', section: 'queues', sort: 'constructor' }, 400],
  [{ ...PAUSE, action: 'cancel', state: 'gone', asOf: '1' }, 400],
  [{ ...PAUSE, action: 'cancel', rows: '{' }, 400],
  [{ ...PAUSE, action: 'delay', rows: '[]' }, 400],
  [{ ...PAUSE, action: 'redrive', job: 'gone', seen: 'dead.1.0' }, 409],
  [{ ...PAUSE, action: 'redrive', job: 'gone' }, 400],
  [{ ...PAUSE, queue: 'workflow/orders' }, 404],
  [{ api: 'action', section: 'cron', action: 'run', job: 'gone', seen: '0' }, 404],
])('bad request %# is refused with a message', async (params, status) => {
  await shared.queue('a').add(1);
  const response = await send(params);
  expect([response.status, await response.json()]).toMatchObject([status, { message: expect.any(String) }]);
});

test('a backend without queues has no such section', async () => {
  Object.assign(shared.backend, { queues: undefined });
  const { sections } = await (await send({ api: 'session' })).json();
  expect(sections.slice(0, 3)).toMatchObject([{ id: 'overview' }, { id: 'cron' }, { id: 'outboxes' }]);
  expect((await send({ api: 'view', section: 'queues' })).status).toBe(404);
});

describe('large queues', () => {
  test('pages cover every job once, and a search finds a job by its payload or id', async () => {
    const ids = await shared.queue('emails').addMany(Array.from({ length: 60 }, (_, i) => ({ data: `User ${i}.` })));
    const listed: string[] = [];
    for (let page: Params | undefined = {}; page !== undefined;) {
      const { rows, next }: Table = await tableOf('queues', { queue: 'emails', ...page });
      listed.push(...rows.map(({ id }) => id));
      page = next === undefined ? undefined : { page: next };
    }
    expect(listed).toEqual(ids);
    for (const params of [{ search: 'user 57.' }, { search: ids[57]!, state: 'dead' }])
      expect((await tableOf('queues', { queue: 'emails', ...params })).rows).toMatchObject([{ id: ids[57] }]);
  });

  test('a search stops at a limit of bytes, and continues on the next page', async () => {
    const queue = shared.queue('emails');
    for (let i = 0; i < 40; i++) await queue.add('x'.repeat(256 * 1024));
    const id = await queue.add('needle');
    const first = await tableOf('queues', { queue: 'emails', search: 'needle' });
    expect(first).toMatchObject({ rows: [], note: expect.stringContaining('continues') });
    let last = first;
    while (last.next !== undefined)
      last = await tableOf('queues', { queue: 'emails', search: 'needle', page: last.next });
    expect(last.rows.map((row) => row.id)).toEqual([id]);
    expect(JSON.stringify(await viewOf('queues', { queue: 'emails' })).length).toBeLessThan(30_000);
  });

  test('a refresh reads no large payload or result', async () => {
    const queue = shared.queue('emails');
    await queue.addMany(Array(30).fill({ data: 'x'.repeat(100_000) }));
    await queue.work(({ data }) => data).stopWhenEmpty();
    const list = vi.spyOn(shared.backend.queues!, 'list');
    expect((await tableOf('queues', { queue: 'emails', state: 'completed' })).rows).toHaveLength(25);
    expect(JSON.stringify(list.mock.settledResults).length).toBeLessThan(30_000);
  });

  test('queues are sorted by their dead letters across pages', async () => {
    for (let index = 10; index < 40; index++) await shared.queue(`q${index}`).add(1, { attemptsMax: 1 });
    await shared
      .queue('q39')
      .work(() => Promise.reject(new Error('no')))
      .stopWhenEmpty();
    expect((await tableOf('queues', { sort: 'dead' })).rows.slice(0, 2)).toMatchObject([{ id: 'q39' }, { id: 'q10' }]);
  });

  test('browsers that show the same view share one read', async () => {
    const names = vi.spyOn(shared.backend.queues!, 'names');
    onTestFinished(() => names.mockRestore());
    const handler = dashboard(shared, { authorize: () => true });
    const request = new Request('http://shop.test/?api=view&section=queues', { headers: OWN });
    await Promise.all([handler(request), handler(request)]);
    expect(names).toHaveBeenCalledTimes(1);
  });
});

test('an actor is found through its type, shows its failing message, and can be repaired and deleted', async () => {
  const mailer = defineActor('mailer', {
    state: () => null,
    calls: { mail: () => Promise.reject(new Error('bounced')) },
  });
  const cart = defineActor('cart', {
    state: () => 0,
    calls: { add: (self) => ++self.state, order: (self) => self.send(mailer, 'main').mail() },
  });
  const actors = await startActors(shared, { cart, mailer }, { shards: 2, ttlMs: 2000, tls: false });
  await Promise.all(Array.from({ length: 30 }, (_, id) => actors.cart(`c${id}`).add()));
  await actors.cart('c7').order();
  const type = { group: 'default', type: 'cart' };
  const actor = { ...type, id: 'c7' };
  expect((await tableOf('actors')).rows[0]!.cells[0]).toMatchObject({ to: type });
  expect(await tableOf('actors', type)).toMatchObject({ rows: { length: 25 }, next: '2' });
  expect((await tableOf('actors', { ...type, page: '2' })).rows).toHaveLength(5);
  expect((await tableOf('actors', { ...type, search: 'c7' })).rows).toMatchObject([{ id: 'c7' }]);
  await expect
    .poll(async () => JSON.stringify(await viewOf('actors', actor)), { timeout: 20_000 })
    .toContain('bounced');
  const messages = (await viewOf('actors', actor)).blocks.findLast((block) => block.kind === 'table')!;
  const act = async (action: string, params: Params): Promise<number> =>
    (await send({ api: 'action', section: 'actors', action, ...params })).status;
  const drop = messages.rows[0]!.actions![0]!;
  expect(await act(drop.name, drop.params)).toBe(200);
  const { params } = (await viewOf('actors', actor)).actions![0]!;
  expect([await act('delete', params), await act('delete', params)]).toEqual([200, 409]);
  expect(JSON.stringify(await viewOf('actors', actor))).toContain('This actor has no state and no alarms.');
}, 60_000);

test('each actor whose messages fail is named, and shows them', async () => {
  const mailer = defineActor('mailer', {
    state: () => null,
    calls: { mail: () => Promise.reject(new Error('bounced')) },
  });
  const cart = defineActor('cart', { state: () => 0, calls: { order: (self) => self.send(mailer, self.id).mail() } });
  const actors = await startActors(shared, { cart, mailer }, { shards: 2, ttlMs: 2000, tls: false });
  for (const id of ['ann', 'bob']) await actors.cart(id).order();
  const named = async (): Promise<string[] | undefined> =>
    (await shared.admin.problems())[0]?.error?.split('; ').sort();
  await expect.poll(named, { timeout: 30_000 }).toEqual(['ann: bounced', 'bob: bounced']);
  for (const id of ['ann', 'bob'])
    expect(JSON.stringify(await viewOf('actors', { group: 'default', type: 'mailer', id }))).toContain('bounced');
}, 60_000);

test('a signal is not stored in plain text beside a codec, and its numbers are not rounded', async () => {
  const codec = { encode: btoa, decode: atob };
  const encoding = new Coordinator(shared.backend, shared.context.env, undefined, { codec });
  onTestFinished(() => encoding.close());
  const orders = encoding.workflow('orders', (wf, _: string) => wf.receive('card'));
  await orders.start('7', 'lamp');
  const { params } = (await viewOf('workflows', { workflow: 'orders', run: '7' })).actions![0]!;
  const signal = (value: string) =>
    send({ ...params, api: 'action', section: 'workflows', action: 'signal', signal: 'card', value });
  for (const [value, reason] of [
    ['"4242"', 'codec'],
    ['9007199254740993', 'rounded'],
  ] as const)
    expect(await (await signal(value)).json()).toEqual({ field: 'value', message: expect.stringContaining(reason) });
  orders.work();
  expect([(await signal('true')).status, await orders.result('7')]).toEqual([200, true]);
});

test('a run shows its trigger and what it waits for, and a stream whom its groups serve', async () => {
  const events = shared.stream('parcels');
  const orders = shared.workflow('orders', (wf) => wf.waitFor('delivery', events, { key: 'track-1' }));
  const trigger = orders.on(events, ({ key }) => ({ start: key }));
  await events.append([{ key: '7', body: 'paid' }]);
  await trigger.stopWhenCaughtUp();
  await orders.work().stopWhenEmpty();
  const run = JSON.stringify(await viewOf('workflows', { workflow: 'orders', run: '7' }));
  expect(run).toMatch(/event 1 of parcels.*waitFor.*key track-1 of parcels/);
  const stream = JSON.stringify(await viewOf('streams', { stream: 'parcels' }));
  expect(stream).toMatch(/Trigger of workflow orders.*Waits of workflow orders/);
});

test('values of any type are shown, and those that cannot be decoded as encoded', async () => {
  const codec = { encode: btoa, decode: atob };
  const encoding = new Coordinator(shared.backend, shared.context.env, undefined, { codec });
  onTestFinished(() => encoding.close());
  for (const writer of [shared, encoding]) {
    const value = { total: 7n, tags: new Set(['new']) };
    await writer.queue('emails').add(value);
    await writer.stream('orders').append([{ key: 'k', body: value }]);
  }
  for (const view of [await viewOf('queues', { queue: 'emails' }), await viewOf('streams', { stream: 'orders' })]) {
    expect(JSON.stringify(view)).toContain(JSON.stringify('{"total":"7","tags":["new"]}'));
    expect(JSON.stringify(view)).toContain('[encoded]');
  }
});
