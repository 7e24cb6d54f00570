import { PGlite } from '@electric-sql/pglite';
import { idempotency, requestTransaction } from '@quorate/engines';
import { postgres } from '@quorate/engines/postgres';
import { Hono } from 'hono';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';

const db = new PGlite();
const shared = postgres(db);
const orders = async (prefix: string): Promise<unknown[]> =>
  (await db.query<{ id: string }>('select id from orders where id ^@ $1 order by id', [prefix])).rows.map(
    ({ id }) => id,
  );

beforeAll(async () => {
  await shared.prepare();
  await db.exec('create table orders (id text primary key)');
});
afterAll(async () => {
  await shared.close();
  await db.close();
});

test('once() commits its writes with the result, or rolls both back', async () => {
  const failure = new Error('declined');
  const place = (id: string, fails = false): Promise<string> =>
    shared.once('order', async (tx) => {
      await tx.sql`insert into orders values (${id})`;
      if (fails) throw failure;
      return id;
    });
  await expect(place('once 1', true)).rejects.toBe(failure);
  expect({ first: await place('once 2'), repeated: await place('once 3'), orders: await orders('once') }).toEqual({
    first: 'once 2',
    repeated: 'once 2',
    orders: ['once 2'],
  });
});

test('a transaction that has swallowed an error is not reported as committed', async () => {
  const swallowing = shared.transaction((tx) => tx.query('select 1 / 0').catch(() => {}));
  await expect(swallowing).rejects.toMatchObject({ code: 'refused' });
});

test("jobs, messages and fencing join PGlite's own transactions, and need one", async () => {
  const [queue, outbox, seen] = [shared.queue<string>('orders'), shared.outbox<string>(), [] as string[]];
  await expect(queue.add('outside', { tx: db })).rejects.toMatchObject({ code: 'invalid-argument' });
  await shared.lock('orders').run((held) =>
    db.transaction(async (tx) => {
      await held.guard(tx);
      await queue.add('job 1', { tx });
    }),
  );
  queue.work(({ data, transaction }) =>
    transaction(async (tx) => {
      await tx.query('insert into orders values ($1)', [data]);
      await outbox.send(tx, { key: 'a', body: data });
    }),
  );
  void outbox.relay(({ body }) => void seen.push(body));
  await vi.waitFor(() => expect(seen).toEqual(['job 1']), { timeout: 60_000 });
  expect(await orders('job')).toEqual(['job 1']);
});

test('the middleware runs concurrent requests in transactions, and replays their responses', async () => {
  const app = new Hono()
    .use(idempotency(shared, { sender: () => '', transaction: true }))
    .post('/:id', async (context) => {
      await requestTransaction(shared, context).query('insert into orders values ($1)', [context.req.param('id')]);
      return context.text('created', 201);
    });
  const post = async (id: string): Promise<number> =>
    (await app.request(`/${id}`, { method: 'POST', headers: { 'idempotency-key': id } })).status;
  const statuses = [...(await Promise.all([post('http1'), post('http2')])), await post('http1')];
  expect({ statuses, orders: await orders('http') }).toEqual({ statuses: [201, 201, 201], orders: ['http1', 'http2'] });
});
