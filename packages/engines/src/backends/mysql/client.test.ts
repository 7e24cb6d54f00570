import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { type MysqlClient, mysql } from './index.ts';

/** Leaves out the statement that checks for several writers. */
const UNCHECKED = { singleWriter: true };

test.each([
  ['nothing', undefined, 'client must be a pool of mysql2'],
  [
    'a pool without its private fields',
    { query() {}, getConnection() {}, config: { connectionLimit: 10 } },
    'lacks _closed',
  ],
  ['a client of PostgreSQL', { query: () => {}, totalCount: 0 }, 'pass it to postgres()'],
  ['a pool of mysql', { query: () => {}, _allConnections: [] }, 'use mysql2'],
  ['a cluster of pools with callbacks', { query: () => {}, _cluster: {} }, 'use the one from mysql2/promise'],
  ['a pool of mariadb', { query: () => {}, importFile: () => {} }, 'use mysql2'],
])('%s is rejected, and the error names a supported client', (_what, client, message) => {
  expect(() => mysql(client as never)).toThrow(message);
});

test.each([
  ['a table that is missing', 1146, '42S02', 'not-prepared', false],
  ['a database that is missing', 1049, '42000', 'not-prepared', false],
  ['a table of another user', 1142, '42000', 'refused', false],
  ['a read-only server', 1290, 'HY000', 'unavailable', true],
  ['a read-only database', 3989, 'HY000', 'unavailable', true],
  ['a read-only table', 1036, 'HY000', 'unavailable', true],
  ['a network timeout during login', 1159, '08S01', 'unavailable', true],
  ['a temporary file that cannot be made', 1, 'HY000', 'unavailable', true],
  ['a temporary file that cannot be written', 3, 'HY000', 'unavailable', true],
  ['a packet that is too large', 1153, '08S01', 'refused', false],
  ['a statement that took too long on MariaDB', 1969, '70100', 'unavailable', true],
  ['a statement that took too long on MySQL', 3024, 'HY000', 'unavailable', true],
  ['a node of Galera without its cluster', 1047, '08S01', 'unavailable', true],
  ['a group that cannot commit', 3100, 'HY000', 'unavailable', true],
  ["a change of a group's primary", 4094, 'HY000', 'unavailable', true],
  ['a member of a group that is recovering', 3796, 'HY000', 'unavailable', true],
  ['a table that was rebuilt meanwhile', 1412, 'HY000', 'unavailable', true],
  ['an interrupted commit', 1180, 'HY000', 'unavailable', true],
  ['memory exhausted by other sessions', 4081, 'HY000', 'unavailable', true],
  ['a proxy that reaches no server', 9001, 'HY000', 'unavailable', true],
  ['a table without a primary key in a group', 3098, 'HY000', 'refused', false],
  ['no connection', undefined, undefined, 'unavailable', true],
])('%s is translated by its error number', async (_what, errno, sqlState, code, retryable) => {
  const client = { query: () => Promise.reject(Object.assign(new Error('as it is'), { errno, sqlState })) };
  const { leases } = mysql(client as MysqlClient).backend;
  await expect(leases.renew('x', 1n, 1)).rejects.toMatchObject({ code, retryable });
});

test.each([
  ['An error occurred in multi-table update', 'unavailable'],
  [`Got error '126 "Index is corrupted"' for './#sql-update-1f-3.MAI'`, 'unavailable'],
  ['Unknown error', 'refused'],
])('the general error %j is %s', async (message, code) => {
  const client = { query: () => Promise.reject(Object.assign(new Error(message), { errno: 1105, sqlState: 'HY000' })) };
  await expect(mysql(client as MysqlClient).backend.leases.renew('x', 1n, 1)).rejects.toMatchObject({ code });
});

test.each([
  ['within a transaction', 3, 'in time'],
  ['without autocommit', 0, 'in time'],
  ['with an older client that reports no status', undefined, 'in time'],
  ['outside', 2, 'tx must be a connection within a transaction'],
])("%s, guard depends on the connection's transaction status", async (_where, serverStatus, expected) => {
  const tx = { query: async () => [[{ held: 1 }], []], connection: { serverStatus } } as unknown as MysqlClient;
  const guarded = mysql(tx).backend.joined!.guard(tx, 'x', 1n);
  const said = await guarded.then(
    () => 'in time',
    (error: Error) => error.message,
  );
  expect(said).toContain(expected);
});

test.each([
  ['a deadlock', 1213, '40001'],
  ['another member of the group', 3101, '40000'],
  ['a row that has changed', 1020, 'HY000'],
])('a conflict with %s is retried on a pool, but not on a single connection', async (_of, errno, sqlState) => {
  let asked = 0;
  const query = async (): Promise<unknown> => {
    asked += 1;
    if (asked % 2 === 1) throw Object.assign(new Error('as it is'), { errno, sqlState });
    return [{ affectedRows: 1 }, undefined];
  };
  const renewed = (client: object): Promise<boolean> =>
    mysql(client as MysqlClient, UNCHECKED).backend.leases.renew('x', 1n, 1);
  expect(await renewed({ query, getConnection() {} })).toBe(true);
  await expect(renewed({ query })).rejects.toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
  expect(asked).toBe(3);
});

test("the application's row format does not affect results", async () => {
  const asked: unknown[] = [];
  const query = async (...parameters: unknown[]): Promise<unknown> => asked.push(parameters) && [[], []];
  await mysql({ query } as unknown as MysqlClient, UNCHECKED).backend.records.get('x');
  const form = { rowsAsArray: false, nestTables: false, typeCast: expect.any(Function) };
  expect(asked).toEqual([[{ sql: expect.any(String), values: [Buffer.from('x')], ...form }]]);
});

test.each([
  ['unable to verify the first certificate', 'HANDSHAKE_SSL_ERROR', 'pass its CA as ssl.ca'],
  ['Server does not support secure connection', 'HANDSHAKE_NO_SSL_SUPPORT', 'connect without TLS'],
  ['Server requested authentication', 'PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED', 'Server requested'],
])('a permanent connection error is a refusal: %s', async (message, code, advice) => {
  const client = { query: () => Promise.reject(Object.assign(new Error(message), { code })) };
  const refusal = { code: 'refused', retryable: false, message: expect.stringContaining(advice) };
  await expect(
    mysql(client as MysqlClient)
      .lock('x')
      .acquire(),
  ).rejects.toMatchObject(refusal);
});

test('prepare rejects connections without autocommit', async () => {
  const client = { query: async () => [[{ autocommit: 0 }], []] } as unknown as MysqlClient;
  await expect(mysql(client).prepare()).rejects.toThrow('client must have autocommit enabled');
});

test('a message that a proxy has sent outside the transaction is reported as applied', async () => {
  const query = async (): Promise<unknown> => [{ affectedRows: 1, serverStatus: 2 }, undefined];
  // With `unencoded`, the insert is the only statement.
  const shared = mysql({ query, getConnection() {} } as unknown as MysqlClient, { unencoded: true });
  const outbox = shared.outbox<number>('orders');
  await expect(outbox.send({ query } as unknown as MysqlClient, { key: 'ann', body: 1 })).rejects.toMatchObject({
    message: expect.stringContaining('tx must be a connection within a transaction'),
    outcome: 'applied',
  });
});

test('a connection that breaks on a large value mentions max_allowed_packet', async () => {
  const { records } = mysql({ query: () => Promise.reject(new Error('write ECONNRESET')) }, UNCHECKED).backend;
  await expect(records.put('x', new Uint8Array(1e6), 0n)).rejects.toThrow('max_allowed_packet is above 2000002');
  await expect(records.put('x', new Uint8Array(1), 0n)).rejects.toThrow(/ECONNRESET$/);
});

test('once starts no work if deleting its placeholder row was interrupted', async () => {
  const query = async ({ sql }: { sql: string }) => [{ affectedRows: sql.startsWith('delete') ? 0 : 1 }];
  const pool = { query, getConnection: async () => ({ query, release() {} }) };
  const done = mysql(pool as never).once('k', () => expect.unreachable());
  await expect(done).rejects.toMatchObject({ message: 'MySQL: a statement was interrupted', retryable: true });
});

test.each([
  [2e6, 'refused'],
  [3e6, 'unavailable'],
])('a disconnect on a megabyte with a max_allowed_packet of %i is %s', async (most, code) => {
  const query = async ({ sql }: { sql: string }) =>
    sql.includes('@@max_allowed_packet') ? [[{ most }]] : Promise.reject(new Error('write ECONNRESET'));
  const { records } = mysql({ query, getConnection() {} } as never, UNCHECKED).backend;
  await expect(records.put('x', new Uint8Array(1e6), 0n)).rejects.toMatchObject({ code });
});

test('resetting a rate limit survives one deadlock per row', async () => {
  let deadlocks = 0;
  const query = async ({ sql }: { sql: string }) => {
    if (sql.includes('set free_at') && ++deadlocks < 200)
      throw Object.assign(new Error('Deadlock'), { errno: 1213, sqlState: '40001' });
    return [[{ taken: 200 }]];
  };
  await mysql({ query, getConnection() {} } as never)
    .limit('x', { max: 200, windowMs: 1000 })
    .reset();
  expect(deadlocks).toBe(200);
});

test('once rejects before a slow rollback completes, and returns the connection afterwards', () =>
  simulated(async (_shared, env) => {
    const query = async ({ sql }: { sql: string }) => {
      if (sql.startsWith('rollback')) await sleep(env, 50_000);
      return [{ affectedRows: 1 }];
    };
    const [destroy, release] = [vi.fn(), vi.fn()];
    const shared = mysql({ query, getConnection: async () => ({ query, destroy, release }) } as never, { env });
    await expect(shared.once('k', () => Promise.reject(new Error('too slow')))).rejects.toThrow('too slow');
    expect(release).not.toHaveBeenCalled();
    await sleep(env, 50_000);
    expect(release).toHaveBeenCalledOnce();
    expect(destroy).not.toHaveBeenCalled();
  }));

test("once does not wait for the caller's own connection after the work has failed", () =>
  simulated(async (_shared, env) => {
    const query = async ({ sql }: { sql: string }) =>
      sql.startsWith('delete') ? new Promise(() => {}) : [{ affectedRows: 1 }];
    const tx = { query } as never;
    const failing = mysql(tx, { env }).once('k', () => Promise.reject(new Error('too slow')), { tx });
    await expect(failing).rejects.toThrow('too slow');
  }));

test('a connection is closed if its rollback is blocked by an unread stream', () =>
  simulated(async (_shared, env) => {
    const query = async ({ sql }: { sql: string }) =>
      sql.startsWith('rollback') ? new Promise(() => {}) : [{ affectedRows: 1 }];
    const destroy = vi.fn();
    const connection = { _paused: false, stream: { destroy } };
    const shared = mysql({ query, getConnection: async () => ({ query, connection }) } as never, { env });
    await expect(shared.once('k', () => Promise.reject(new Error('no file')))).rejects.toThrow('no file');
    connection._paused = true;
    await sleep(env, 20_000);
    expect(destroy).toHaveBeenCalledOnce();
  }));
