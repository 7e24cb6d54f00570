import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { idempotency, type QueueSchema } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import { sqlite } from '@quorate/engines/sqlite';
import { describe, expect, test, vi } from 'vitest';
import { column, connect, inTransaction, newPath, openApplication } from './database.fixture.ts';

const invalid = expect.objectContaining({ code: 'invalid-argument' });
const WAIT = { timeout: 30_000, interval: 5 };
const fail = (): never => {
  throw new Error('roll back');
};

async function openShop() {
  const application = await openApplication();
  const { db, shared } = application;
  db.exec('create table orders (id text primary key)');
  const insert = db.prepare('insert into orders values (?)');
  return {
    ...application,
    emails: shared.queue<string, string>('emails'),
    order: (id: string) => void insert.run(id),
    orders: () => column(db, 'select id from orders order by id'),
  };
}

describe('SQLite transactions', () => {
  test('the callbacks of concurrent transactions each see the async context of their own caller', async () => {
    const { shared } = await openApplication();
    const tenant = new AsyncLocalStorage<string>();
    const seen = ['ann', 'bob', 'eve'].map((name) =>
      tenant.run(name, () => shared.transaction(() => tenant.getStore())),
    );
    expect(await Promise.all(seen)).toEqual(['ann', 'bob', 'eve']);
  });

  test('a job, a message and a result commit or roll back with the application', async () => {
    const { db, shared, emails, order, orders } = await openShop();
    const events = shared.outbox<string>('events');
    const place = (id: string): string =>
      shared.within(db).once(`order/${id}`, () => {
        order(id);
        shared.within(db).send(events, { key: id, body: 'placed' });
        return shared.within(db).add(emails, id);
      });
    expect(() => inTransaction(db, () => [place('a'), fail()])).toThrow('roll back');
    const id = inTransaction(db, () => place('b'));
    expect({
      repeated: inTransaction(db, () => place('b')),
      asynchronous: await shared.once('order/b', fail),
      orders: orders(),
      jobs: (await emails.list('waiting')).jobs.map(({ data }) => data),
      messages: (await shared.outboxes())[0]?.waiting,
    }).toEqual({ repeated: id, asynchronous: id, orders: ['b'], jobs: ['b'], messages: 1 });
  });

  test('a workflow is started and signalled only if the transaction commits', async () => {
    const { db, shared } = await openShop();
    const payments = shared.workflow('payments', async (wf, id: string) => [id, await wf.receive('paid')]);
    const start = (id: string): void => shared.within(db).start(payments, id, id);
    const pay = (amount: number): void => shared.within(db).signal(payments, 'b', 'paid', amount);
    expect(() => inTransaction(db, () => [start('a'), fail()])).toThrow('roll back');
    inTransaction(db, () => [start('b'), start('b')]);
    expect(() => inTransaction(db, () => [pay(1), fail()])).toThrow('roll back');
    inTransaction(db, () => pay(2));
    payments.work();
    expect({ a: await payments.get('a'), b: await payments.result('b') }).toEqual({ a: undefined, b: ['b', 2] });
  });

  test('an asynchronous callback of wf.transaction() is refused before it can write', async () => {
    const { shared, order, orders } = await openShop();
    const late = shared.workflow('late', (wf) => wf.transaction('order', async () => order(await 'a')));
    late.work();
    await late.start('a', undefined);
    await expect(late.result('a')).rejects.toThrow('is asynchronous');
    expect(orders()).toEqual([]);
  });

  test('once() undoes the writes of work that throws, and the transaction goes on', async () => {
    const { db, shared, order, orders } = await openShop();
    inTransaction(db, () => {
      order('before');
      expect(() => shared.within(db).once('a', () => [order('half'), fail()])).toThrow('roll back');
      shared.within(db).once('a', () => order('retried'));
    });
    expect(orders()).toEqual(['before', 'retried']);
  });

  test("a callback waits for the connection's open iterator, and names it if that takes too long", async () => {
    const { db, shared } = await openApplication(newPath(), { busyTimeoutMs: 30 });
    const tables = db.prepare('select name from sqlite_master') as unknown as { iterate(): Iterator<unknown> };
    const rows = tables.iterate();
    rows.next();
    const refusal = await shared.transaction(() => 'done').catch((error: unknown) => error);
    const waiting = shared.transaction(() => 'done');
    rows.return!();
    expect(refusal).toMatchObject({ code: 'unavailable', message: expect.stringContaining('iterate()') });
    expect(await waiting).toBe('done');
  });

  test('a connection that was closed too early is reported as such', async () => {
    const db = connect(newPath());
    await using shared = sqlite(db);
    await shared.prepare();
    db.close();
    await expect(shared.transaction(() => 1)).rejects.toThrow('await shared.close() before');
  });

  test('within() refuses to write outside a transaction', async () => {
    const { db, shared, emails } = await openShop();
    expect(() => shared.within(db).add(emails, 'a')).toThrow(invalid);
    expect(() => shared.within(db).once('a', fail)).toThrow(invalid);
    expect((await emails.counts()).waiting).toBe(0);
  });

  test('asynchronous calls in a synchronous transaction are refused, and write nothing', async () => {
    const { db, shared, emails } = await openShop();
    const held = await shared.lock('a').acquire();
    const calls = inTransaction(db, () => [
      emails.add('a', { tx: db }),
      shared.outbox().send(db, { key: 'a', body: 1 }),
      held.guard(db),
    ]);
    expect(await Promise.allSettled(calls)).toEqual(Array(3).fill({ status: 'rejected', reason: invalid }));
    expect({ queues: await shared.queues(), outboxes: await shared.outboxes() }).toEqual({ queues: [], outboxes: [] });
    await held.release();
  });

  test('a schema must validate synchronously', async () => {
    const { db, shared } = await openShop();
    const adding = (validate: QueueSchema['~standard']['validate']) => () =>
      inTransaction(db, () =>
        shared.within(db).add(shared.queue('a', { schema: { '~standard': { version: 1, validate } } }), 1),
      );
    expect(adding((value) => ({ value }))()).toMatch(/^[\da-f]{24}$/);
    expect(adding(() => ({ issues: [{ message: 'no' }] }))).toThrow(
      expect.objectContaining({ reason: 'schema-mismatch' }),
    );
    expect(adding(async (value) => ({ value }))).toThrow(invalid);
  });

  test('once() is in progress while its asynchronous form runs, and checks the body', async () => {
    const { db, shared } = await openShop();
    const again = (body: string) => () => inTransaction(db, () => shared.within(db).once('a', fail, { body }));
    const work = (tx: unknown): unknown => {
      expect(again('x')).toThrow(expect.objectContaining({ code: 'in-progress' }));
      return { hasTransaction: tx !== undefined };
    };
    expect(await shared.once('a', work, { body: 'x' })).toEqual({ hasTransaction: false });
    expect(again('y')).toThrow(expect.objectContaining({ code: 'mismatch' }));
  });

  test('job.transaction() commits the writes of prepared statements with the completion', async () => {
    const { emails, order, orders } = await openShop();
    emails.work(
      ({ attempt, transaction }) =>
        transaction(() => {
          order(`attempt ${attempt}`);
          return attempt === 1 ? fail() : 'done';
        }),
      { retryDelayMs: () => 1 },
    );
    expect({ result: await emails.result(await emails.add('a')), orders: orders() }).toEqual({
      result: 'done',
      orders: ['attempt 2'],
    });
  });

  test("a job can be completed in the application's own transaction, once", async () => {
    const { db, shared, emails } = await openShop();
    let second: unknown;
    emails.work((job) => {
      inTransaction(db, () => shared.within(db).complete(job, 'inside'));
      try {
        inTransaction(db, () => shared.within(db).complete(job));
      } catch (error) {
        second = error;
      }
      return 'outside';
    });
    expect(await emails.result(await emails.add('a'))).toBe('inside');
    expect(second).toMatchObject({ code: 'lease-lost' });
  });

  test('a callback that is asynchronous, or ends its transaction, is refused', async () => {
    const { shared, order, orders } = await openShop();
    await expect(shared.transaction(async () => order('async'))).rejects.toEqual(invalid);
    const unknown = { code: 'invalid-argument', outcome: 'unknown' };
    await expect(shared.transaction(() => Promise.resolve(order('promise')))).rejects.toMatchObject(unknown);
    expect(orders()).toEqual([]);
    // What the callback does after its first await is not part of the transaction.
    await expect(shared.transaction(() => Promise.resolve('late').then(order))).rejects.toMatchObject(unknown);
    expect(orders()).toHaveLength(1);
    await expect(shared.transaction((tx) => tx.exec('commit'))).rejects.toMatchObject({ outcome: 'unknown' });
  });

  test("a callback waits for the connection's open transaction, and leaves its settings unchanged", async () => {
    const { db, shared, order, orders } = await openShop();
    db.exec('pragma synchronous = normal; begin');
    order('rolled back');
    const levels = shared.transaction((tx) => [order('kept'), ...column(tx, 'pragma synchronous')].at(-1));
    await sleep(20);
    db.exec('rollback');
    expect({
      during: await levels,
      after: [...column(db, 'pragma synchronous'), ...column(db, 'pragma busy_timeout')],
      orders: orders(),
    }).toEqual({ during: 2, after: [1, 5000], orders: ['kept'] });
  });

  test("background work does not roll back with the application's transaction", async () => {
    const { db, emails, order } = await openShop();
    db.exec('begin immediate');
    order('a');
    const adding = emails.add('independent');
    await sleep(20);
    db.exec('rollback');
    expect((await emails.get(await adding))?.state).toBe('waiting');
  });

  test('with a path, transaction() passes a connection that can send messages', async () => {
    await using shared = sqlite(newPath());
    await shared.prepare();
    const [events, seen] = [shared.outbox<number>(), [] as number[]];
    void events.relay(({ body }) => void seen.push(body));
    await shared.transaction((db) => shared.within(db).send(events, { key: 'a', body: 1 }, { key: 'a', body: 2 }));
    await vi.waitFor(() => expect(seen).toEqual([1, 2]), WAIT);
  });

  test('guard() accepts the handle of several locks', async () => {
    const { db, shared } = await openShop();
    const held = await shared.lockAll(['a', 'b']).acquire();
    const guarded = (): void => inTransaction(db, () => shared.within(db).guard(held));
    guarded();
    await held.each[1]!.release();
    expect(guarded).toThrow(expect.objectContaining({ code: 'lease-lost' }));
    await held.release();
  });

  test('what cannot work is refused with advice', async () => {
    const { db, shared } = await openShop();
    const [other, inMemory] = [connect(newPath()), connect(':memory:')];
    expect(() => shared.within(other)).toThrow(/is a connection to .*, not to /);
    expect(() => shared.within({} as never)).toThrow(/with an ORM, pass the connection/);
    expect(() => sqlite(inMemory)).toThrow(/use memory\(\)/);
    expect(() => sqlite(':memory:')).toThrow(/use memory\(\)/);
    expect(() => idempotency(shared, { sender: () => '', transaction: true })).toThrow(
      /synchronous.*remove the transaction option/,
    );
    await expect(shared.once('a', () => 1, { tx: db })).rejects.toThrow(/use shared\.within\(tx\)\.once/);
    expect(() => memory().within(db as never)).toThrow(expect.objectContaining({ code: 'unsupported' }));
    for (const each of [other, inMemory]) each.close();
  });
});

test('signals with startWith are received once, however many runs take them before they are relayed', async () => {
  const { db, shared } = await openApplication();
  const received: number[] = [];
  const digests = shared.workflow('digests', async (wf) => {
    const items: number[] = [];
    while (items.length < 250) {
      const item = await wf.receive<number>('item', { timeoutMs: 0 });
      if (item === undefined) break;
      items.push(item);
    }
    await wf.step('send', () => void received.push(...items));
  });
  const relays = shared.queue('workflow-signals/digests');
  const items = Array.from({ length: 260 }, (_, item) => item);
  await relays.pause();
  await digests.start('d');
  inTransaction(db, () => {
    for (const item of items) shared.within(db).signal(digests, 'd', 'item', item, { startWith: null });
  });
  digests.work({ pollMs: 20 });
  await digests.result('d');
  await relays.resume();
  await vi.waitFor(async () => expect(await relays.counts()).toMatchObject({ waiting: 0, running: 0, dead: 0 }), WAIT);
  await digests.result('d');
  expect(received).toEqual(items);
});
