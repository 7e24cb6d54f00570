import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Coordinator } from '../../coordinator.ts';
import { errorDetailsOf, errorFromDetails } from '../../runtime/errors/error-details.ts';
import { type Sandbox, sandbox } from '../../testing/sandbox.ts';
import { describeErrorGroup, errorGroupOf, patternOf } from './error-groups.ts';

const QUIET = { onWarning: () => {} };

let box: Sandbox;
let shared: Coordinator;
beforeEach(() => {
  box = sandbox({ ioMaxMs: 0 });
  shared = box.instance(QUIET);
});
afterEach(() => box.close());

const failure = (message: string, fields: object = {}): Error => Object.assign(new Error(message), fields);
const permanent = (message: string): Error => failure(message, { retryable: false });
const groupOf = (error: unknown): ReturnType<typeof errorGroupOf> => errorGroupOf(errorDetailsOf(error));
const idOf = (message: string): string => groupOf(new Error(message)).id;

test.each([
  ['order ord-17 not found', 'order * not found'],
  ['no job fbca2c1e-aaaa-4bbb-8ccc-0123456789ab.', 'no job *.'],
  ['connect ECONNREFUSED 10.0.0.7:5432', 'connect ECONNREFUSED *'],
  ["can't find 'ann' or \"bob\" at jörg@example.com", "can't find * or * at *"],
  ['GET https://example.com/users/ann: HTTP 503 after 20ms', 'GET https://example.com/* HTTP 503 after *'],
  ['the API responded with 404: "gone"', 'the API responded with 404: *'],
  ['cannot write /tmp/upload-xkcd/a.png to s/t', 'cannot write * to s/t'],
  ['no route to postgres://app:secret@db.example:5432/shop', 'no route to postgres://db.example:5432/*'],
  ['no route to mongodb+srv://app:se@cret@db.example.', 'no route to mongodb+srv://db.example.'],
  ['no route to amqp://app:se/cret@db.example', 'no route to amqp://*'],
  ['no route to amqp://app:123/cret@db.example', 'no route to amqp://*'],
  ['no route to https://example.com?token=secret', 'no route to https://example.com/*'],
  ['no route to https://secr…', 'no route to …'],
  ['no route to http://10.0.0.1:8001/hooks', 'no route to http://*'],
  ['no user `ann` for Bearer secret', 'no user * for Bearer *'],
  ['cannot connect with user=app password=secret', 'cannot connect with user=* password=*'],
])('the pattern of "%s" is "%s"', (message, pattern) => {
  expect(patternOf(message)).toBe(pattern);
});

const refused = failure('connect ECONNREFUSED 127.0.0.1:5432', { code: 'ECONNREFUSED' });
const duplicate = failure('violates "users_pkey"', { code: '23505', constraint_name: 'users_pkey', detail: 'ann' });

test.each([
  [new TypeError('fetch failed', { cause: refused }), 'Error [ECONNREFUSED]: connect ECONNREFUSED *'],
  [new AggregateError([refused], ''), 'Error [ECONNREFUSED]: connect ECONNREFUSED *'],
  [new Error('query of Ann', { cause: duplicate }), 'Error [23505, constraint users_pkey]: violates *'],
  [failure('no host acme.example.com', { code: 'ENOTFOUND' }), 'Error [ENOTFOUND]: no host *'],
  [new Error('failed', { cause: 'timeout' }), 'failed: timeout'],
  [failure('failed with 429', { statusCode: 429 }), 'Error [status 429]: failed with *'],
  [failure('declined', { status: 'the card of Ann has expired' }), 'declined'],
  [new RangeError('declined', { cause: { status: 402, user: 'Ann' } }), 'RangeError [status 402]: declined'],
])('the group of %s is "%s", also after a replay has rebuilt the error', (error, description) => {
  expect(describeErrorGroup(groupOf(error))).toBe(description);
  expect(groupOf(errorFromDetails(errorDetailsOf(error)))).toEqual(groupOf(error));
});

test('the statistics store no example, and read one from the work that is still kept', async () => {
  const send = (to: string): Promise<never> => Promise.reject(permanent(`no mailbox ${to}`));
  const mail = shared.queue<string>('mail');
  const orders = shared.workflow('orders', (wf, to: string) => wf.step('send', () => send(to)).catch(() => {}));
  const events = shared.stream<string>('events');
  mail.work(({ data }) => send(data));
  orders.work();
  events.consume('mail', ({ body }) => send(body), { whenPoisoned: 'skip' });
  for (const id of ['bob', 'ann']) {
    await mail.add(`${id}@example.com`, { id });
    await orders.start(id, `${id}@example.com`);
    await box.result(events.append([{ id, key: 'a', body: `${id}@example.com` }]));
    await box.advance(60_000);
  }
  for (const { key } of await shared.backend.records.list('stats/'))
    expect(new TextDecoder().decode((await shared.backend.records.get(key))!.value)).not.toMatch(/ann|bob/);
  const examples = async () =>
    (await Promise.all([mail.stats(), orders.stats({ step: 'send' }), events.stats()])).map(
      ({ errors }) => errors[0]!.example,
    );
  const ann = { message: 'no mailbox ann@example.com', id: 'ann' };
  expect(await examples()).toEqual([ann, { ...ann, part: 'send' }, { ...ann, part: 'mail' }]);
  await mail.delete('ann');
  await orders.delete('ann');
  await box.result(events.deadLetters('mail').delete());
  expect(await examples()).toEqual([{ message: 'no mailbox bob@example.com', id: 'bob' }, undefined, undefined]);
});

test('jobs are listed, counted and redriven by their last error', async () => {
  const mail = shared.queue<string>('mail');
  const worker = mail.work(
    ({ data, attempt }) => {
      if (attempt === 2 && data === 'recovers') return;
      if (data === 'waits') throw failure('timed out', { retryAfterMs: 3_600_000 });
      throw new Error(attempt === 2 && data === 'bounces' ? 'bounced' : 'timed out');
    },
    { attemptsMax: 2 },
  );
  const kinds = ['times out', 'bounces', 'bounces', 'recovers', 'waits'];
  await mail.addMany(Array.from({ length: 50 }, (_, n) => ({ data: kinds[n % 5]! })));
  await box.advance(60_000);
  await box.result(worker.stop());
  const errorGroup = idOf('timed out');
  expect(await mail.counts({ errorGroup })).toEqual({
    ...{ waiting: 0, delayed: 10, running: 0, completed: 0, dead: 10, cancelled: 0, isPaused: false },
  });
  const pages: string[][] = [];
  let cursor: string | undefined;
  do {
    const { jobs, next } = await mail.list('dead', { errorGroup, limit: 3, cursor });
    pages.push(jobs.map(({ data }) => data));
    cursor = next;
  } while (cursor !== undefined);
  expect(pages).toEqual([3, 3, 3, 1].map((length) => Array(length).fill('times out')));
  expect((await mail.list('completed', { errorGroup })).jobs).toEqual([]);
  expect(await mail.redriveAll({ errorGroup })).toBe(10);
  expect(await mail.counts()).toMatchObject({ waiting: 10, dead: 20 });
  await expect(mail.redriveAll({ errorGroup: 'other' })).rejects.toMatchObject({ code: 'invalid-argument' });
});

test('a redrive of a group keeps the order of a key across its requests', async () => {
  const mail = shared.queue<number>('mail');
  const first = mail.work(() => Promise.reject(permanent('down')), { whenPoisoned: 'skip', concurrentMax: 200 });
  const keyed = await mail.addMany([1, 2, 3].map((data) => ({ data, key: 'a' })));
  await box.advance(1000);
  await mail.addMany(Array.from({ length: 1000 }, () => ({ data: 0 })));
  await box.advance(1000);
  // The first job of the key becomes the latest dead letter.
  await mail.redrive(keyed[0]!);
  await box.advance(1000);
  await box.result(first.stop());
  const errorGroup = idOf('down');
  expect(await mail.counts({ errorGroup, limit: 1000 })).toMatchObject({ dead: 1000, capped: ['dead'] });
  const order: number[] = [];
  mail.work(({ data }) => void (data > 0 && order.push(data)), { concurrentMax: 200 });
  expect(await box.result(mail.redriveAll({ errorGroup }))).toBe(1003);
  await box.advance(1000);
  expect(order).toEqual([1, 2, 3]);
});

test('runs are found, counted and redriven by their last error', async () => {
  let isRepaired = false;
  const orders = shared.workflow('orders', (wf, kind: string) =>
    wf.step('charge', () => {
      if (isRepaired || kind === 'completes') return;
      throw kind === 'waits' ? failure('down', { retryAfterMs: 3_600_000 }) : permanent(kind);
    }),
  );
  orders.work();
  for (const [at, kind] of ['down', 'declined', 'waits', 'completes', 'down'].entries()) {
    await orders.start(String(at), kind);
    await box.advance(1000);
  }
  const { id: errorGroup } = (await orders.stats()).errors.find(({ message }) => message === 'down')!;
  const first = await orders.find({ errorGroup, limit: 2 });
  const second = await orders.find({ errorGroup, limit: 2, cursor: first.next });
  expect([first, second].map(({ runs }) => runs.map(({ id }) => id))).toEqual([['4', '2'], ['0']]);
  expect((await orders.find({ errorGroup, orderBy: 'finished' })).runs).toMatchObject([{ id: '4' }, { id: '0' }]);
  expect(await orders.counts({ errorGroup })).toMatchObject({ failed: 2, waiting: 1, completed: 0 });
  isRepaired = true;
  expect(await box.result(orders.redriveAll({ errorGroup, state: 'failed' }))).toBe(2);
  await box.advance(1000);
  expect(await orders.counts()).toMatchObject({ failed: 1, completed: 3 });
});

test('the dead letters of a consumer group are browsed by their error', async () => {
  const events = shared.stream<string>('events');
  events.consume('mail', ({ body }) => Promise.reject(permanent(body)), { whenPoisoned: 'skip' });
  await box.result(events.append(['full', 'gone', 'gone', 'full', 'full'].map((body) => ({ key: 'a', body }))));
  await box.advance(10_000);
  const options = { errorGroup: idOf('full'), limit: 2 };
  const first = await events.deadLetters('mail').browse(options);
  const second = await events.deadLetters('mail').browse({ ...options, from: first.next });
  expect([first, second].map(({ events, next }) => [events.map(({ position }) => position), next])).toEqual([
    [[1, 4], 5],
    [[5], undefined],
  ]);
});

test('a stuck run is in the group under which the statistics count it', async () => {
  const definition = (name: string) => (wf: { sleep(name: string, ms: number): Promise<void> }) => wf.sleep(name, 5000);
  const before = box.instance(QUIET);
  before.workflow('orders', definition('old')).work();
  await before.admin.workflow('orders').start('ann', null);
  await box.advance(1000);
  await box.result(before.close());
  const orders = shared.workflow('orders', definition('new'));
  orders.work();
  await box.advance(60_000);
  const [error] = (await orders.stats()).errors;
  expect(error).toMatchObject({ example: { id: 'ann' } });
  expect(await orders.counts({ errorGroup: error!.id })).toMatchObject({ stuck: 1 });
});

test('without the codec, a filter by group is refused instead of matching nothing', async () => {
  const mail = box.instance({ ...QUIET, codec: { encode: btoa, decode: atob } }).queue('mail');
  mail.work(() => Promise.reject(permanent('down')));
  await mail.add(0);
  await box.advance(1000);
  const errorGroup = idOf('down');
  expect((await mail.counts({ errorGroup })).dead).toBe(1);
  await expect(shared.queue('mail').redriveAll({ errorGroup })).rejects.toThrow('codec');
});
