/** `sandbox({ sql })`: Quorate's writes commit and roll back with the transactions of PGlite, while time is skipped. */
import { PGlite, type Transaction } from '@electric-sql/pglite';
import { sandbox } from '@quorate/engines/testing';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';

const DAY = 86_400_000;
const QUIET = { onWarning(): void {} };

const db = new PGlite();
beforeAll(() => db.waitReady, 60_000);
beforeEach(async () => void (await db.exec('drop table if exists rows; create table rows (n serial, text text)')));
afterAll(() => db.close());

const insert = async (tx: Transaction, text: string): Promise<void> =>
  void (await tx.query('insert into rows (text) values ($1)', [text]));
const rows = async (): Promise<string[]> =>
  (await db.query<{ text: string }>('select text from rows order by n')).rows.map(({ text }) => text);

test('a workflow bills for two years, once a month, although it is replayed and its transactions fail', async () => {
  await using box = sandbox({ sql: db, now: 0, repeat: true });
  const billing = box.instance(QUIET).workflow('billing', async (wf) => {
    for (let month = 1; month <= 24; month++) {
      await wf.sleep('month', 30 * DAY);
      await wf.transaction('invoice', async (tx, { attempt }) => {
        await insert(tx, `${month} on day ${Math.round(+box.now() / DAY)}`);
        if (attempt === 1) throw new Error('deadlock');
      });
    }
    return 'ended';
  });
  billing.work();
  await billing.start('acme');
  expect(await box.result(billing.result('acme'))).toBe('ended');
  expect(await rows()).toEqual(Array.from({ length: 24 }, (_, n) => `${n + 1} on day ${30 * (n + 1)}`));
});

test('a crash rolls back the open transaction, and another instance repeats it', async () => {
  await using box = sandbox({ sql: db });
  const [doomed, other] = [box.instance(), box.instance()];
  const define = (shared: typeof doomed) =>
    shared.workflow('orders', (wf) =>
      wf.transaction('book', async (tx) => {
        await insert(tx, shared === doomed ? 'doomed' : 'other');
        if (shared === doomed) await box.crash(doomed);
      }),
    );
  define(doomed).work();
  const orders = define(other);
  await orders.start('7');
  await box.advance(1000);
  orders.work();
  await box.result(orders.result('7'));
  expect(await rows()).toEqual(['other']);
});

test("jobs, runs, signals, events and messages follow the application's commits, rollbacks and savepoints", async () => {
  await using box = sandbox({ sql: db });
  const shared = box.instance();
  const seen: string[] = [];
  const queue = shared.queue<string>('jobs');
  const stream = shared.stream<string>('events', { versioned: true });
  const outbox = shared.outbox<string>();
  const runs = shared.workflow('runs', async (wf) => wf.receive<string>('go'));
  const write = async (tx: Transaction, name: string): Promise<void> => {
    await queue.add(`job ${name}`, { tx });
    await stream.append([{ key: 'k', body: `event ${name}` }], { tx });
    await outbox.send(tx, { key: 'k', body: `message ${name}` });
    await runs.start(name, undefined, { tx });
    await runs.signal(name, 'go', `signal ${name}`, { tx });
  };
  await db.transaction((tx) => write(tx, 'lost').then(() => tx.rollback()));
  await db.transaction(async (tx) => {
    await write(tx, 'kept');
    await tx.exec('savepoint inner_part');
    await write(tx, 'undone');
    await tx.exec('rollback to inner_part');
    const stale = stream.append([{ key: 'k', body: 'stale' }], { expectedVersion: 0, tx });
    await expect(stale).rejects.toMatchObject({ reason: 'version-conflict' });
    expect(await runs.get('kept')).toBeUndefined();
  });
  expect((await Promise.all(['lost', 'kept', 'undone'].map((id) => runs.get(id)))).map(Boolean)).toEqual([
    false,
    true,
    false,
  ]);
  queue.work(({ data }) => void seen.push(data));
  void outbox.relay(({ body }) => void seen.push(body));
  for await (const { body } of stream.read()) seen.push(body);
  runs.work();
  seen.push(await box.result(runs.result('kept')));
  await box.advance(DAY);
  expect(seen.sort()).toEqual(['event kept', 'job kept', 'message kept', 'signal kept']);
});

test('a transaction sees duplicates among its own jobs and the stored ones', async () => {
  await using box = sandbox({ sql: db });
  const shared = box.instance();
  const queue = shared.queue<string>('jobs');
  const runs = shared.workflow('runs', async (_wf, _input: number) => {});
  const stored = await queue.add('a', { dedupeKey: 'a' });
  await db.transaction(async (tx) => {
    expect(await queue.add('a', { dedupeKey: 'a', tx })).toEqual(stored);
    await runs.start('7', 1, { tx });
    await expect(runs.start('7', 2, { tx })).rejects.toMatchObject({ code: 'mismatch' });
  });
  await expect(queue.add('outside', { tx: db })).rejects.toMatchObject({ code: 'invalid-argument' });
});

test('jobs, consumers, sagas and once() write exactly once, even with repeat', async () => {
  await using box = sandbox({ sql: db, repeat: true });
  const shared = box.instance();
  const queue = shared.queue<string>('jobs');
  queue.work(({ data, transaction }) => transaction((tx) => insert(tx, data)));
  await box.result(queue.add('job').then((id) => queue.result(id)));
  const stream = shared.stream<string>('events');
  stream.consumeBatches('group', (events, batch) => batch.transaction((tx) => insert(tx, events[0]!.body)));
  await stream.append([{ key: 'k', body: 'event' }]);
  await box.advance(DAY);
  const sagas = shared.sagas('sagas', [{ name: 'book', run: (_scope, { once }) => once((tx) => insert(tx, 'saga')) }]);
  await sagas.run('7', undefined);
  await expect(
    shared.once('key', (tx) => insert(tx, 'failed').then(() => Promise.reject(new Error('no')))),
  ).rejects.toThrow('no');
  for (const text of ['once', 'twice']) await shared.once('key', (tx) => insert(tx, text));
  expect(await rows()).toEqual(['job', 'event', 'saga', 'once']);
});

test('guard() accepts the holder of a lock, and refuses a former one', async () => {
  await using box = sandbox({ sql: db });
  const held = await box.instance().lock('report').acquire();
  await db.transaction((tx) => held.guard(tx));
  await held.release();
  await expect(db.transaction((tx) => held.guard(tx))).rejects.toMatchObject({ code: 'lease-lost' });
});
