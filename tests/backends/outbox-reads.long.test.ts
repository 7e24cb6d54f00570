import type { Coordinator } from '@quorate/engines';
import { MysqlBackend, type MysqlClient, mysql } from '@quorate/engines/mysql';
import { PostgresBackend, postgres } from '@quorate/engines/postgres';
import { createPool, type Pool } from 'mysql2/promise';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { mysqlOrSkipped } from '../servers/installed.fixture.ts';
import { MysqlServer } from '../servers/mysql-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';

const upTo = (length: number): number[] => Array.from({ length }, (_, i) => i);
const bodiesOf = (found: readonly { body: string }[]): unknown[] => found.map(({ body }) => JSON.parse(body));

async function opened<Tx>(shared: Coordinator<Tx>, name: string, bodies: readonly unknown[]) {
  const messages = bodies.map((body) => ({ key: 'k', body }));
  await shared.once(name, (tx) => shared.outbox(name).send(tx as never, ...messages));
  return { store: (shared.backend as unknown as MysqlBackend).outboxes, held: await shared.lock(name).acquire() };
}

function testReads<Tx>(open: () => Coordinator<Tx>): void {
  test('a read assigns positions to as many messages as requested, in order', async () => {
    await using shared = open();
    const { store, held } = await opened(shared, 'many', upTo(700));
    expect(bodiesOf(await store.read('many', 0, 600, held, undefined))).toEqual(upTo(600));
    await held.release();
  });

  test('a read returns what fits its size limit but at least one message, and reports truncation', async () => {
    await using shared = open();
    const { store, held } = await opened(shared, 'large', Array(3).fill('é'.repeat(49_999)));
    const cuts = async (sizeMax: number): Promise<boolean[]> =>
      (await store.read('large', 0, 10, held, 'k', 0, sizeMax)).map(({ isLastThatFits }) => isLastThatFits === true);
    expect(await cuts(1)).toEqual([true]);
    expect(await cuts(299_999)).toEqual([false, true]);
    expect(await cuts(300_000)).toEqual([false, false, false]);
    await held.release();
  });
}

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

describe.skipIf(programs === undefined)('PostgreSQL', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!, []);
    pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres', lock_timeout: 10_000 });
    await postgres(pool).prepare();
  });
  afterAll(async () => {
    await pool?.end();
    await server?.stop();
  });

  testReads(() => postgres(pool));

  test('prepare() causes no notices about objects that already exist', async () => {
    const client = await pool.connect();
    const notices: unknown[] = [];
    client.on('notice', (notice) => notices.push(notice));
    await client.query('drop index quorate_outbox_aside');
    await postgres(client).prepare();
    client.release(true);
    expect(notices).toEqual([]);
  });

  test('retried writes do not hold their connections for as long as a row is locked', async () => {
    const plain = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    const shared = postgres(plain);
    const { records, joined } = shared.backend;
    const { store, held } = await opened(shared, 'locked', [1]);
    const [message] = await store.read('locked', 0, 1, held, undefined);
    const { revision } = await records.put('locked', Uint8Array.of(1), 0n);
    const tx = await plain.connect();
    await tx.query(`begin; select from quorate_outbox where name = 'locked' for update`);
    await joined!.records(tx).put('locked', Uint8Array.of(2), revision);
    await tx.query(`insert into quorate_expiry values ('locked', 'infinity')`);
    const ends = await Promise.allSettled([
      records.expire!('locked', 1000),
      store.remove('locked', [message!.position]),
      records.put('locked', Uint8Array.of(3), revision, held),
      records.put('locked', Uint8Array.of(3), 0n),
    ]);
    const settings = [await tx.query('show lock_timeout'), await plain.query('show lock_timeout')];
    tx.release(true);
    await held.release();
    await plain.end();
    expect(ends).toMatchObject(Array(4).fill({ reason: { code: 'unavailable', outcome: 'not-applied' } }));
    expect(settings).toMatchObject(Array(2).fill({ rows: [{ lock_timeout: '0' }] }));
  });

  test('an abandoned read that commits late is neither waited for nor overtaken', async () => {
    await using shared = postgres(pool);
    const { store, held } = await opened(shared, 'late', upTo(4));
    const [first] = await store.read('late', 0, 1, held, undefined);
    const late = await pool.connect();
    await late.query('begin');
    // The backend refuses to write through a connection that it can see is in a transaction.
    const delaying = { query: late.query.bind(late) };
    await new PostgresBackend(delaying).outboxes.read('late', 0, 2, held, undefined);
    const meanwhile = [
      await store.read('late', 0, 4, held, undefined).catch(String),
      await store.park('late', first!.position, true, 'no', held).catch(String),
    ];
    await late.query('commit');
    late.release();
    expect(meanwhile).toEqual(Array(2).fill(expect.stringContaining('is waiting for an earlier statement')));
    expect(bodiesOf(await store.read('late', 0, 4, held, undefined))).toEqual(upTo(4));
    await held.release();
  });
});

describe.each(mysqlOrSkipped())('$name', (program) => {
  const options = { database: 'app' };
  let server: MysqlServer;
  let pool: Pool;
  beforeAll(async () => {
    server = await MysqlServer.start(program);
    pool = createPool({ host: '127.0.0.1', port: server.port, user: 'root' });
    await mysql(pool, options).prepare();
  });
  afterAll(async () => {
    await pool?.end();
    await server?.stop();
  });

  /**
   * Returns an outbox store that cannot open transactions, and that awaits `meanwhile` before each update of messages.
   */
  function pausingStore(meanwhile: () => Promise<unknown>): MysqlBackend['outboxes'] {
    const query = async (asked: { sql: string }): Promise<unknown> => {
      if (asked.sql.includes('update (')) await meanwhile();
      return pool.query(asked);
    };
    return new MysqlBackend({ query, getConnection: expect.unreachable } as unknown as MysqlClient, options).outboxes;
  }

  testReads(() => mysql(pool, options));

  test.each(['numbers', 'parks'])(
    'a relay that is paused while it %s is replaced, and changes nothing',
    async (name) => {
      await using shared = mysql(pool, options);
      const { store, held } = await opened(shared, name, upTo(2));
      await store.read(name, 0, 1, held, undefined);
      const stale = pausingStore(() => held.release().then(() => shared.lock(name).run(() => {})));
      const call = name === 'parks' ? stale.park(name, 1, true, 'no', held) : stale.read(name, 0, 2, held, undefined);
      await expect(call).rejects.toMatchObject({ code: 'lease-lost' });
      expect(bodiesOf(await store.readOf(name, 0, 2, ['k']))).toEqual([0]);
    },
  );

  test('a read that resumes after its key was dead-lettered and retried does not skip the retried message', async () => {
    await using shared = mysql(pool, options);
    const { store, held } = await opened(shared, 'retried', upTo(2));
    await store.read('retried', 0, 1, held, undefined);
    const late = pausingStore(() =>
      store.park('retried', 1, true, 'no', held).then(() => shared.outbox('retried').redrive('k')),
    );
    await late.read('retried', 1, 2, held, undefined);
    expect(bodiesOf(await store.read('retried', 0, 2, held, undefined))).toEqual(upTo(2));
    await held.release();
  });

  test('an abandoned read that resumes late assigns no positions', async () => {
    await using shared = mysql(pool, options);
    const { store, held } = await opened(shared, 'late', upTo(4));
    await pausingStore(() => store.read('late', 0, 2, held, undefined, 100)).read('late', 0, 4, held, undefined);
    expect(bodiesOf(await store.read('late', 0, 4, held, undefined))).toEqual(upTo(4));
    await held.release();
  });
});
