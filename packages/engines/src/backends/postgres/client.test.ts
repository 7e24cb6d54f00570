import { expect, test } from 'vitest';
import { queryOf } from './client.ts';
import { type PostgresClient, postgres } from './index.ts';

test.each([
  ['nothing', undefined, 'client must be a pg.Pool'],
  ['an address', 'postgres://localhost', 'client must be a pg.Pool'],
  ['a class', class Pool {}, 'not the function Pool'],
  ['a client of MySQL', { query: () => {}, escapeId: () => {} }, 'pass it to mysql()'],
  ['a pool without its private queue', { query() {}, totalCount: 0, options: { max: 10 } }, 'lacks _pendingQueue'],
  ['a pool of Slonik', { query() {}, oneFirst() {}, maybeOneFirst() {} }, 'comes from Slonik'],
  ['what neon() gives', Object.assign(() => {}, { query() {}, unsafe() {}, transaction() {} }), 'use the Pool'],
])('%s is rejected, and the error names a supported client', (_what, client, message) => {
  expect(() => postgres(client as never)).toThrow(message);
});

test.each([
  ['a pool, which would listen on any of its connections', { query: () => {}, on: () => {}, totalCount: 0 }],
  ['an address', 'postgres://localhost'],
])('%s is rejected as a subscriber', (_what, subscriber) => {
  const client = { query: async () => ({ rows: [], rowCount: 0 }) } as PostgresClient;
  const message = 'subscriber must be a connected pg.Client, a function that creates one';
  expect(() => postgres(client, { subscriber: subscriber as never })).toThrow(message);
});

test('a client of another database is detected by its results', async () => {
  const mysql = { query: async () => [[{ token: 1 }], []] };
  await expect(postgres(mysql as unknown as PostgresClient).prepare()).rejects.toThrow(
    'check that it is a PostgreSQL client',
  );
});

test('booleans that the application leaves as text are understood', async () => {
  const query = async () => ({ rows: [{ done: 't' }], fields: [{ name: 'done', dataTypeID: 16 }], rowCount: 1 });
  expect(await queryOf({ query }, 'client')('select true as done')).toEqual([{ done: true }]);
});

test('an unconnected client is rejected instead of queueing forever', async () => {
  const { Client } = await import('pg');
  const question = postgres(new Client() as PostgresClient).prepare();
  await expect(question).rejects.toMatchObject({ code: 'refused', message: expect.stringMatching(/call connect\(\)/) });
});

test('statements are named only with prepares', async () => {
  const asked: unknown[] = [];
  const client = { query: async (query: unknown) => asked.push(query) && { rows: [], rowCount: 0 } } as PostgresClient;
  for (const prepares of [false, true])
    for (const name of ['x', 'y']) await postgres(client, { prepares }).backend.leases.renew(name, 1n, 1000);
  const name = expect.stringMatching(/^quorate_[0-9a-f]{32}$/);
  const named = { name, text: asked[0], values: ['x', '1', 1000] };
  expect(asked).toEqual([asked[0], asked[0], named, { ...named, values: ['y', '1', 1000] }]);
  expect(asked[3]).toHaveProperty('name', (asked[2] as { name: string }).name);
});

test.each([
  ['42P01', 'not-prepared', false],
  ['42501', 'refused', false],
  ['25P02', 'refused', false],
  ['57014', 'unavailable', true],
  ['25P03', 'unavailable', true],
  ['25006', 'unavailable', true],
  ['57P01', 'unavailable', true],
  ['ECONNREFUSED', 'unavailable', true],
  ['EPIPE', 'unavailable', true],
  [undefined, 'unavailable', true],
])('the driver error %s is %s', async (code, expected, retryable) => {
  const client = { query: () => Promise.reject(Object.assign(new Error('as it is'), { code })) };
  const { leases } = postgres(client as PostgresClient).backend;
  await expect(leases.renew('x', 1n, 1)).rejects.toMatchObject({ code: expected, retryable });
});

test.each([
  ['55000', 'database "shop" is not currently accepting connections', true],
  ['55000', 'currval of sequence "s" is not yet defined in this session', false],
  ['XX000', 'Max client connections reached', true],
  ['XX000', '(EMAXCONN) max client connections reached, limit: 200', true],
  ['XX000', 'MaxClientsInSessionMode: max clients reached - in Session mode', true],
  ['XX000', '(ECHECKOUTTIMEOUT) unable to check out connection from the pool after 5000ms', true],
  ['XX000', '(ECIRCUITBREAKER) too many failed attempts, new connections are temporarily blocked', true],
  ['XX000', 'Tenant or user not found', false],
  ['XX000', 'SSL connection is required', false],
  ['XX000', 'cache lookup failed for relation 7', false],
  ['58000', 'could not get connection from the pool - AllServersDown', true],
  ['58000', 'No pool configured for database: x, user: y', false],
  ['08P01', 'no more connections allowed (max_client_conn)', true],
  ['08P01', 'query_wait_timeout', true],
  ['08P01', 'server login has been failing, cached error: password authentication failed', true],
  ['08P01', 'no such database: x', false],
  ['08P01', 'database "x" does not exist', false],
  ['08P01', 'login rejected', false],
  ['08P01', '"trust" authentication failed', false],
  ['08P01', 'transaction blocks not allowed in statement pooling mode', false],
  ['08P01', 'password authentication failed', false],
  ['08P01', 'unsupported startup parameter: search_path', false],
])('the pooler error %s, %s, is transient: %s', async (code, message, retryable) => {
  const client = { query: () => Promise.reject(Object.assign(new Error(message), { code })) };
  const { leases } = postgres(client as PostgresClient).backend;
  const expected = retryable ? 'unavailable' : 'refused';
  await expect(leases.renew('x', 1n, 1)).rejects.toMatchObject({ code: expected, retryable });
});

test('a serialization failure is retried only for a statement that is its own transaction', async () => {
  let failures = 0;
  const client = (more: object): PostgresClient => {
    const undone = Object.assign(new Error('could not serialize access'), { code: '40001' });
    const query = async (): Promise<{ rows: never[]; rowCount: null }> => {
      if (failures-- > 0) throw undone;
      return { rows: [], rowCount: null };
    };
    return { query, ...more };
  };
  failures = 30;
  expect(await postgres(client({ totalCount: 1 })).backend.leases.renew('x', 1n, 1)).toBe(false);
  failures = 3;
  await expect(postgres(client({})).backend.leases.renew('x', 1n, 1)).rejects.toMatchObject({ code: 'unavailable' });
});

test('an error for several addresses reports each of them', async () => {
  const refused = new AggregateError([new Error('connect ECONNREFUSED ::1:5432'), new Error('and 127.0.0.1:5432')]);
  const client = { query: () => Promise.reject(refused) };
  const { leases } = postgres(client as PostgresClient).backend;
  const message = 'PostgreSQL: connect ECONNREFUSED ::1:5432, and 127.0.0.1:5432';
  await expect(leases.renew('x', 1n, 1)).rejects.toThrow(message);
});

test.each([
  ['as they are', { name: 'x', token: '5', since: 1, left_ms: 7 }],
  ['by postgres.camel', { name: 'x', token: '5', since: 1, leftMs: 7 }],
  ['by postgres.pascal', { Name: 'x', Token: '5', Since: 1, LeftMs: 7 }],
  ['to capitals', { NAME: 'x', TOKEN: '5', SINCE: 1, LEFT_MS: 7 }],
  ['by postgres.kebab', { name: 'x', token: '5', since: 1, 'left-ms': 7 }],
])('columns are found however postgres.js renames them: %s', async (_how, row) => {
  // The second statement counts the waiters.
  const results = [[row], []];
  const client = { unsafe: async () => Object.assign(results.shift()!, { count: 1 }) };
  expect(await postgres(client).backend.leases.held('')).toEqual([{ name: 'x', token: 5n, since: 1, leftMs: 7 }]);
});

test.each([
  ['self-signed certificate', 'SELF_SIGNED_CERT_IN_CHAIN', 'pass its CA as ssl.ca'],
  ['The server does not support SSL connections', undefined, 'connect without TLS'],
  ['SASL: SCRAM-SERVER-FIRST-MESSAGE: client password must be a string', undefined, 'set the client'],
])('a permanent connection error is a refusal: %s', async (message, code, advice) => {
  const client = { query: () => Promise.reject(Object.assign(new Error(message), { code })) };
  const refusal = { code: 'refused', retryable: false, message: expect.stringContaining(advice) };
  await expect(postgres(client).lock('x').acquire()).rejects.toMatchObject(refusal);
});

test('a transactional write is not sent outside a transaction', async () => {
  let status = 'I';
  const asked: string[] = [];
  const query = async (text: string): Promise<{ rows: never[]; rowCount: null }> => {
    asked.push(/[a-z]+/.exec(text)![0]);
    return { rows: [], rowCount: null };
  };
  const tx = { query, getTransactionStatus: () => status, readyForQuery: true } as PostgresClient;
  const outbox = postgres({ query, totalCount: 1 } as PostgresClient).outbox<number>('orders');
  const send = (): Promise<void> => outbox.send(tx, { key: 'ann', body: 1 });
  await expect(send()).rejects.toThrow('tx must be a client within a transaction');
  expect(asked).toEqual([]);
  status = 'T';
  await send();
  // Without `prepare()`, the first write reads whether the application has a codec, between two queries that identify
  // the transaction.
  expect(asked.slice(0, 4)).toEqual(['select', 'select', 'select', 'insert']);
});

test.each([
  ['bytes', Buffer.from('ann')],
  ['text, as the server writes it', '\\x616e6e'],
])('stored bytes are read if the client returns them as %s', async (_how, value) => {
  const query = async (): Promise<object> => ({ rows: [{ value, rev: '7' }], rowCount: 1 });
  const { records } = postgres({ query } as PostgresClient).backend;
  expect(await records.get('x')).toEqual({ value: new TextEncoder().encode('ann'), revision: 7n });
});

test('a client that garbles bytes is rejected', async () => {
  const query = async (): Promise<object> => ({ rows: [{ value: 'ann', rev: '7' }], rowCount: 1 });
  const { records } = postgres({ query } as PostgresClient).backend;
  await expect(records.get('x')).rejects.toThrow('remove its binary option');
});

test("the SQLSTATE of Bun's client is read from errno", async () => {
  const error = Object.assign(new Error('no such relation'), { code: 'ERR_POSTGRES_SERVER_ERROR', errno: '42P01' });
  const { records } = postgres({ unsafe: () => Promise.reject(error) }).backend;
  await expect(records.get('x')).rejects.toMatchObject({ code: 'not-prepared' });
});

test('an exceeded disk quota is transient, like a full disk', async () => {
  const error = Object.assign(new Error('could not extend file: Disk quota exceeded'), { code: 'XX000' });
  const { records } = postgres({ query: () => Promise.reject(error) }).backend;
  await expect(records.get('x')).rejects.toMatchObject({ code: 'unavailable' });
});

test.each(['unable to read data from DB node 0', 'failed to create a backend 0 connection'])(
  'a lost server behind Pgpool-II is transient, with an unknown outcome: %s',
  async (message) => {
    const query = (): Promise<never> =>
      Promise.reject(Object.assign(new Error(message), { code: 'XX000', severity: 'FATAL' }));
    await expect(postgres({ query }).backend.records.get('x')).rejects.toMatchObject({
      code: 'unavailable',
      outcome: 'unknown',
    });
  },
);

test('reads tell Pgpool-II not to use a standby', async () => {
  const asked: string[] = [];
  await postgres({ query: async (text: string) => ({ rows: [], rowCount: asked.push(text) }) }).backend.records.get(
    'x',
  );
  expect(asked).toEqual([expect.stringMatching(/^\/\*NO LOAD BALANCE\*\/ select/)]);
});

test('bytes are sent as hexadecimal text', async () => {
  const given: unknown[] = [];
  const query = async (_text: string, values: unknown[] = []) => ({
    rows: [{ may: true, done: 1 }],
    rowCount: given.push(...values),
  });
  await postgres({ query }).backend.logs.append('x', 0n, Uint8Array.of(1, 2, 3).subarray(1));
  expect(given).toContain('0203');
});

test.each([
  ['GetNewTransactionId', 'unavailable'],
  ['index_form_tuple', 'refused'],
])('a limit exceeded in %s is %s', async (routine, code) => {
  const query = () => Promise.reject(Object.assign(new Error('as it is'), { code: '54000', routine }));
  await expect(postgres({ query }).prepare()).rejects.toMatchObject({ code });
});

test('columns that pg is configured to rename are found', async () => {
  const query = async () => ({ rows: [{ name: 'x', token: '1', since: 0, leftMs: 7 }], rowCount: 1 });
  expect(await postgres({ query }).locks()).toMatchObject([{ leftMs: 7 }]);
});

test.each([{ driverAdapterError: { cause: { originalCode: '40001' } } }, { code: '40001' }])(
  'the SQLSTATE is found inside an error of Prisma: %j',
  async (meta) => {
    const tx = { query: () => Promise.reject(Object.assign(new Error('as it is'), { code: 'P2010', meta })) };
    await expect(postgres(tx).once('x', () => 1, { tx })).rejects.toMatchObject({ code: 'unavailable' });
    await expect(postgres(tx).backend.joined!.guard(tx, 'x', 1n)).rejects.toMatchObject({ code: 'lease-lost' });
  },
);

test('a discarded prepared statement is retried on a pool, and refused on a single connection', async () => {
  const discarding = (errors = [Object.assign(new Error('does not exist'), { code: '26000' })]) => ({
    query: async () => (errors.length > 0 ? Promise.reject(errors.pop()) : { rows: [], rowCount: 0 }),
  });
  expect(await postgres({ ...discarding(), totalCount: 1 } as PostgresClient).locks()).toEqual([]);
  const large = { query: () => discarding().query(), totalCount: 50 } as PostgresClient;
  await expect(postgres(large).locks()).rejects.toMatchObject({ code: 'unavailable' });
  await expect(postgres(discarding()).locks()).rejects.toMatchObject({ code: 'refused' });
});

test.each([
  ['read ECONNRESET', { code: 'P2010', meta: { driverAdapterError: { cause: {} } } }, /RESET$/],
  ['Cannot use a pool after calling end on the pool', {}, /shared.close/],
])('"%s" is unavailable', async (message, fields, said) => {
  const prepared = postgres({ query: () => Promise.reject(Object.assign(new Error(message), fields)) }).prepare();
  await expect(prepared).rejects.toMatchObject({ code: 'unavailable', message: expect.stringMatching(said) });
});

test('a WebSocket error event gets a message', async () => {
  const client = { query: () => Promise.reject({ [Symbol.toStringTag]: 'ErrorEvent' }) };
  await expect(postgres(client).locks()).rejects.toThrow('the WebSocket connection failed');
});

test('a conflict with an index being rebuilt is retried, also on a lazily created pool', async () => {
  const message = 'duplicate key value violates unique constraint "quorate_expiry_pkey_ccnew"';
  const errors = [Object.assign(new Error(message), { code: '23505', severity: 'ERROR' })];
  const pool = { totalCount: 0, query: async () => (errors.length > 0 ? Promise.reject(errors.pop()) : { rows: [] }) };
  const lazy = new Proxy({} as PostgresClient, { get: (_target, name) => Reflect.get(pool, name) });
  expect(await postgres(lazy).backend.records.get('k')).toBeUndefined();
});

test('statement_completion_unknown has an unknown outcome', async () => {
  const query = () => Promise.reject(Object.assign(new Error('ambiguous'), { code: '40003', severity: 'ERROR' }));
  const put = postgres({ query }).backend.records.put('x', Uint8Array.of(1), 0n);
  await expect(put).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
});

test('a pooled client is used even if a test tool has never connected it', async () => {
  const client = {
    _connecting: false,
    _connected: false,
    release() {},
    query: async () => ({ rows: [], rowCount: 0 }),
  };
  expect(await postgres(client as PostgresClient).locks()).toEqual([]);
});
