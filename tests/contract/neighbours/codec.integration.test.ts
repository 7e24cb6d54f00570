/** The rule of codec.test.ts, for writes in a transaction on a database that has no other connection. */
import { PGlite } from '@electric-sql/pglite';
import { idempotency } from '@quorate/engines';
import { postgres } from '@quorate/engines/postgres';
import { Hono } from 'hono';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { encrypting } from '../values.fixture.ts';

const db = new PGlite();
const open = (schema: string) => postgres(db, { schema, onWarning() {} });
type Shared = ReturnType<typeof open>;
type Tx = Parameters<Parameters<typeof db.transaction>[0]>[0];

const SECRET = { text: 'secret' };
const workflowOf = (shared: Shared) => shared.workflow('name', async (_wf, _input: object) => {});

const WRITES: Record<string, (shared: Shared, tx: Tx) => Promise<unknown>> = {
  'a job': (shared, tx) => shared.queue('name').add(SECRET, { tx }),
  'an event': (shared, tx) => shared.stream('name').append([{ key: 'key', body: SECRET }], { tx }),
  'a message': (shared, tx) => shared.outbox('name').send(tx, { key: 'key', body: SECRET }),
  'a run': (shared, tx) => workflowOf(shared).start('id', SECRET, { tx }),
  'a signal': (shared, tx) => workflowOf(shared).signal('id', 'go', SECRET, { tx }),
  'a schedule': (shared, tx) => shared.queue('name').schedules.put('id', { everyMs: 1000, input: SECRET }, { tx }),
  'the result of once()': (shared, tx) => shared.once('result', () => SECRET, { tx }),
  'the body of once()': (shared, tx) => shared.once('body', () => {}, { tx, body: 'secret' }),
};

beforeAll(async () => {
  await using encoded = postgres(db, { schema: 'encoded', codec: encrypting() });
  await using plain = open('plain');
  for (const shared of [encoded, plain]) await shared.prepare();
});
afterAll(() => db.close());

describe.each(Object.entries(WRITES))('without prepare() and a codec, %s', (_name, write) => {
  test('is refused if the application has a codec', async () => {
    await using web = open('encoded');
    await expect(db.transaction((tx) => write(web, tx))).rejects.toMatchObject({ reason: 'codec-required' });
  });

  test('is stored otherwise', async () => {
    await using web = open('plain');
    await expect(db.transaction((tx) => write(web, tx).then(() => 'stored'))).resolves.toBe('stored');
  });
});

test('the middleware refuses a request before its handler runs in a transaction', async () => {
  await using web = open('encoded');
  const app = new Hono()
    .onError((error, c) => c.text(Object(error).reason, 500))
    .use(idempotency(web, { sender: () => '', transaction: true }))
    .post('/', (c) => c.text('handled'));
  const response = await app.request('/', { method: 'POST', headers: { 'idempotency-key': 'key' } });
  expect(await response.text()).toBe('codec-required');
});

test('the first calls in a transaction keep their order', async () => {
  await using web = open('plain');
  const stream = web.stream<number>('ordered');
  await db.transaction((tx) => Promise.all([1, 2, 3].map((body) => stream.append([{ key: 'key', body }], { tx }))));
  expect(await Array.fromAsync(stream.read(), ({ body }) => body)).toEqual([1, 2, 3]);
});
