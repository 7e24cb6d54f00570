import { setTimeout as pause } from 'node:timers/promises';
import { type PgClient, type PostgresClient, postgres } from '@quorate/engines/postgres';
import { createNodeEnv } from '@quorate/env/node';
import pg from 'pg';
import postgresJs from 'postgres';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { variantsOfTier } from '../../servers/variants.fixture.ts';
import { retryIfPaused } from '../suites/awake.fixture.ts';
import { expectPollingWithinTurn } from '../suites/missed-turn.fixture.ts';
import { expectAllAfterFailover, expectRestAfterDeletion, outboxStoreOf } from '../suites/outbox-store.fixture.ts';
import { testGrowingQuota, testUnusedLimits } from '../suites/unused-limits.fixture.ts';
import { drivers, testPostgresConformance, withClient as withClientOf } from './conformance.fixture.ts';

const RESTART_TRANSACTION = '/* unseen */ rollback and chain';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

/** Lets a backend write in an open transaction, which then keeps the locks of its statements. */
const withoutStatus = (client: pg.ClientBase): Pick<pg.ClientBase, 'query'> => ({ query: client.query.bind(client) });

describe.skipIf(programs === undefined)('PostgreSQL', () => {
  const env = createNodeEnv({ log: { level: 'silent' } });
  let server: PostgresServer;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!, ['max_connections=200']);
  });
  afterAll(async () => {
    await server?.stop();
    env[Symbol.dispose]();
  });

  const withClient = (work: (client: pg.Client) => Promise<unknown>): Promise<void> => withClientOf(server, work);

  describe.each(variantsOfTier(Object.entries(drivers)))('with %s', (schema, driver) => {
    testPostgresConformance({ env, driver, schema, server: () => server, endpoint: () => server });

    test('work that continues in another transaction does not count as done', async () => {
      const { client, close } = driver.open(server.port);
      // The conformance cases have recorded a codec in this schema.
      const shared = postgres(client, { schema, unencoded: true });
      const restartTransaction = (tx: PostgresClient): unknown =>
        'unsafe' in tx ? tx.unsafe(RESTART_TRANSACTION, []) : tx.query(RESTART_TRANSACTION);
      await expect(shared.once('begun anew', restartTransaction)).rejects.toThrow('remove commit');
      expect(await shared.once('begun anew', () => 'paid')).toBe('paid');
      await close();
    });

    test('a guard outside a transaction is rejected, because it would protect nothing', async () => {
      const { client, transaction, close } = driver.open(server.port);
      const message = 'tx must be a client within a transaction';
      await postgres(client, { schema })
        .lock('outside')
        .run(async (held) => {
          await expect(held.guard(client)).rejects.toThrow(message);
          let ended: PostgresClient | undefined;
          await transaction(async (tx) => {
            ended = tx;
            await held.guard(tx);
          });
          await expect(held.guard(ended!)).rejects.toThrow();
        });
      await close();
    });
  });

  test('in repeatable read, work that was completed after the snapshot is not started again', async () => {
    const options = { options: '-c default_transaction_isolation=repeatable\\ read' };
    const { client, transaction, close } = drivers['pg']!.open(server.port, options);
    const shared = postgres(client);
    await shared.prepare();
    let isBegun = false;
    const begin = (): void => {
      isBegun = true;
    };
    const late = transaction(async (tx) => {
      await shared.backend.joined!.records(tx).get('customer');
      await shared.once('order', () => 'done');
      await shared.once('order', begin, { tx });
    });
    await expect(late).rejects.toMatchObject({ code: 'unavailable', retryable: true, outcome: 'not-applied' });
    expect(isBegun).toBe(false);
    await transaction(async (tx) => expect(await shared.once('another', () => 'done', { tx })).toBe('done'));
    expect(await shared.once('another', begin)).toBe('done');
    await close();
  });

  test("work can pass its transaction to the application's functions, with the client's types preserved", async () => {
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    const sql = postgresJs({ host: server.host, port: server.port, username: 'postgres', onnotice: () => {} });
    const one = async (tx: pg.PoolClient): Promise<number | undefined> =>
      (await tx.query<{ one: number }>('select 1 as one')).rows[0]?.one;
    const two = (tx: postgresJs.TransactionSql) => tx<{ two: number }[]>`select 2 as two`;
    await postgres(pool).prepare();
    expect(await postgres(pool).once('typed one', (tx) => one(tx))).toBe(1);
    expect(await postgres(sql).once('typed two', async (tx) => (await two(tx))[0]?.two)).toBe(2);
    await Promise.all([pool.end(), sql.end()]);
  });

  test('a message sent while its key is being retried does not overtake earlier ones', async () => {
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    const shared = postgres(pool);
    await shared.prepare();
    const store = outboxStoreOf(shared);
    const send = (body: number): Promise<void> =>
      shared.once(`retried ${body}`, (tx) => shared.outbox('retried').send(tx, { key: 'a', body }));
    await shared.lock('retried').run(async (held) => {
      const read = () => store.read('retried', 0, 10, held);
      await send(1);
      await store.park('retried', (await read())[0]!.position, true, 'no', held);
      await withClient(async (client) => {
        await client.query('begin');
        await postgres(withoutStatus(client)).outbox('retried').redrive('a');
        await send(2);
        await read();
        await client.query('commit');
      });
      expect((await read()).map(({ body }) => body)).toEqual(['1', '2']);
    });
    await pool.end();
  });

  test('a relay skips no message after a failover has reset the positions', async () => {
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    await pool.query('create schema failover');
    const shared = postgres(pool, { schema: 'failover' });
    await shared.prepare();
    await expectAllAfterFailover(shared, () =>
      pool.query('delete from failover.quorate_outbox; alter sequence failover.quorate_outbox_number restart'),
    );
    await pool.end();
  });

  test('messages after a dead letter are delivered when its row is deleted manually', async () => {
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    await pool.query('create schema by_hand');
    const shared = postgres(pool, { schema: 'by_hand' });
    await shared.prepare();
    await expectRestAfterDeletion(shared, () => pool.query('delete from by_hand.quorate_outbox where why is not null'));
    await pool.end();
  });

  test('work that ends the transaction itself does not count as done, and nothing is sent outside a transaction', async () => {
    const { client, transaction, close } = drivers['pg']!.open(server.port);
    const shared = postgres(client);
    await shared.prepare();
    const message = 'tx must be a client within a transaction';
    const declined = (tx: PgClient): Promise<unknown> => tx.query('rollback');
    await expect(shared.once('declined', declined as never)).rejects.toThrow('remove commit');
    expect(await shared.once('declined', () => 'paid')).toBe('paid');
    let ended: PostgresClient | undefined;
    await transaction(async (tx) => {
      ended = tx;
    });
    await expect(shared.outbox('ended').send(ended!, { key: 'ann', body: 1 })).rejects.toThrow(message);
    expect((await shared.outboxes()).filter(({ name }) => name === 'ended')).toEqual([]);
    await close();
  });

  test('with a subscriber, waiters acquire a lock in arrival order', () =>
    // A waiter that does not respond for this long loses its turn.
    retryIfPaused(250, () =>
      withClient((client) =>
        withClient(async (subscriber) => {
          const schema = `turns ${Math.random()}`;
          const sql = postgresJs({ host: server.host, port: server.port, user: 'postgres', onnotice: () => {} });
          const own = { schema, subscriber };
          await postgres(client, own).prepare();
          const held = await postgres(client, own).lock('x').acquire();
          const order: number[] = [];
          const turns: Promise<unknown>[] = [];
          for (const i of [0, 1, 2, 3]) {
            const shared = i % 2 === 0 ? postgres(client, own) : postgres(sql, { schema, subscriber: sql });
            turns.push(shared.lock('x').run(() => order.push(i)));
            const waiting = `select from "${schema}".quorate_waiting`;
            while ((await client.query(waiting)).rowCount !== i + 1);
          }
          await held.release();
          await Promise.all(turns);
          expect(order).toEqual([0, 1, 2, 3]);
          expect((await client.query(`select from "${schema}".quorate_waiting`)).rowCount).toBe(0);
          await sql.end();
        }),
      ),
    ));

  test('a caller that queues again behind another sends one query, and keeps its position', () =>
    retryIfPaused(250, () =>
      withClient(async (client) => {
        const schema = `again ${Math.random()}`;
        let statements = 0;
        const query: PgClient['query'] = (text, params) => {
          statements += 1;
          return client.query(text, params);
        };
        const lockOf = (own: PgClient) => postgres(own, { schema, subscriber: client }).lock('x');
        await postgres(client, { schema, subscriber: client }).prepare();
        const [counted, second, third] = [lockOf({ query }), lockOf(client), lockOf(client)];
        const untilQueued = async (count: number): Promise<void> => {
          while ((await client.query(`select from "${schema}".quorate_waiting`)).rowCount !== count);
        };
        const first = await second.acquire();
        const turn = counted.acquire();
        await untilQueued(1);
        await first.release();
        const held = await turn;
        const next = second.acquire();
        await untilQueued(1);
        const order: string[] = [];
        const turns = [third.run(() => order.push('third'))];
        await untilQueued(2);
        await held.release();
        statements = 0;
        turns.push(counted.run(() => order.push('again')));
        await untilQueued(2);
        // An unqueued waiter would poll again after 50 ms.
        await pause(100);
        expect(statements).toBe(1);
        await (await next).release();
        await Promise.all(turns);
        expect(order).toEqual(['third', 'again']);
      }),
    ));

  test('a lock released inside a guarded transaction goes to a waiter when that transaction ends', () =>
    withClient((client) =>
      withClient(async (tx) => {
        const options = { schema: 'guarded', subscriber: client };
        const [first, second] = [postgres(client, options), postgres(client, options)];
        await first.prepare();
        const held = await first.lock('x').acquire();
        await tx.query('begin');
        await held.guard(tx);
        const order: string[] = [];
        const next = second.lock('x').run(() => order.push('next'));
        while ((await client.query('select from guarded.quorate_waiting')).rowCount === 0);
        await held.release();
        // Longer than a waiter's maximum polling interval.
        await pause(1000);
        order.push('committed');
        await tx.query('commit');
        await next;
        expect(order).toEqual(['committed', 'next']);
      }),
    ));

  test('a disconnected subscriber is replaced when a caller waits, and waiters poll until then', () =>
    withClient(async (client) => {
      const subscribers: pg.Client[] = [];
      const subscriber = async (): Promise<pg.Client> => {
        const name = `subscriber ${subscribers.length + 1}`;
        const made = new pg.Client({ host: server.host, port: server.port, user: 'postgres', application_name: name });
        // Leave later clients for the engine to connect.
        if (subscribers.push(made) === 1) await made.connect();
        return made;
      };
      const options = { schema: 'replaced', subscriber };
      const [first, second] = [postgres(client, options), postgres(client, options)];
      await first.prepare();
      for (const count of [1, 2]) {
        const held = await first.lock('x').acquire();
        const next = second.lock('x').acquire();
        while (subscribers.length < count) await pause(10);
        // The server only signals its process, so the next waiter could otherwise join the dying subscription.
        const ended = new Promise((resolve) => subscribers[count - 1]!.once('end', resolve));
        // Repeat until the subscriber has connected.
        const end = `select pg_terminate_backend(pid) from pg_stat_activity
          where query like 'listen %' and state = 'idle' and application_name = 'subscriber ${count}'`;
        while ((await client.query(end)).rowCount === 0) await pause(10);
        await ended;
        await held.release();
        await (await next).release();
      }
      expect(subscribers.length).toBeGreaterThan(1);
      for (const each of subscribers) await each.end();
    }));

  test('close releases a subscriber that was created by a function, so that the process can exit', () =>
    withClient(async (client) => {
      const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
      const shared = postgres(client, { schema: 'ending', subscriber: () => pool.connect() });
      await shared.prepare();
      const held = await postgres(client, { schema: 'ending' }).lock('x').acquire();
      const next = shared.lock('x').run(() => {});
      await new Promise((resolve) => pool.once('acquire', resolve));
      await held.release();
      await next;
      await shared.close();
      expect(pool.totalCount).toBe(0);
      await pool.end();
    }));

  test('a waiter that missed its turn polls often enough for the next', () =>
    withClient(async (client) => {
      const shared = postgres(client, { schema: 'deaf', subscriber: { listen: async () => {} } });
      await shared.prepare();
      await expectPollingWithinTurn(shared.backend.leases);
    }));

  test("a limit survives a backward jump of the server's clock", () =>
    withClient(async (client) => {
      const shared = postgres(client, { schema: 'clock' });
      await shared.prepare();
      const rate = shared.limit('x', { perSecond: 1, burst: 2 });
      const quota = shared.limit('x', { max: 2, windowMs: 3000 });
      for (const limit of [rate, quota]) await limit.acquire({ amount: 2 });
      await client.query(`update clock.quorate_meter set tat = now() + interval '1 day'`);
      await client.query(`update clock.quorate_quota set free_at = now() + interval '1 day'`);
      for (const limit of [rate, quota]) {
        const { taken, retryAfterMs } = await limit.tryAcquire();
        expect([taken, retryAfterMs <= 3000]).toEqual([false, true]);
        await limit.acquire();
      }
    }));

  test('a quota without statistics acquires many slots without scanning all rows for each', () =>
    withClient(async (client) => {
      let plan: unknown;
      const explaining = {
        async query(question: string | { text: string; values?: unknown[] }, values?: unknown[]) {
          const { text, values: given = values } = typeof question === 'string' ? { text: question } : question;
          if (/^(?:\/\*.*\*\/ )?with free/.test(text))
            plan = (await client.query(`explain (format json) ${text}`, given)).rows;
          return client.query(question as string, values);
        },
      };
      const shared = postgres(explaining, { schema: 'unknown' });
      await shared.prepare();
      const options = { max: 1000, windowMs: 30_000 };
      await shared.limit('old', options).acquire();
      await client.query('analyze unknown.quorate_quota');
      await shared.limit('new', options).acquire({ amount: 100 });
      expect(JSON.stringify(plan)).toMatch(/ModifyTable/);
      expect(JSON.stringify(plan)).not.toMatch(/Nested Loop/);
    }));

  test('a limit retries instead of failing while others are acquiring its unused slots', () =>
    withClient((client) =>
      withClient(async (other) => {
        const shared = postgres(client, { schema: 'busy' });
        await shared.prepare();
        const limit = shared.limit('x', { max: 5, windowMs: 60_000 });
        await limit.acquire();
        await other.query('begin');
        await other.query('select from busy.quorate_quota for update');
        expect(await limit.tryAcquire({ amount: 2 })).toMatchObject({ taken: false, retryAfterMs: 1 });
        await other.query('commit');
        await limit.acquire({ amount: 4 });
      }),
    ));

  test('a request for more than a quota has left does not block others from the remainder', () =>
    withClient((client) =>
      withClient(async (other) => {
        await postgres(client, { schema: 'greedy' }).prepare();
        const [one, two] = [client, other].map((each) =>
          postgres(withoutStatus(each), { schema: 'greedy' }).limit('x', { max: 5, windowMs: 60_000 }),
        );
        await one!.acquire();
        // Keep the row locks of the next call.
        await client.query('begin');
        expect((await one!.tryAcquire({ amount: 5 })).taken).toBe(false);
        expect((await two!.tryAcquire({ amount: 2 })).taken).toBe(true);
        await client.query('commit');
      }),
    ));

  test('a quota grants slots that another caller had locked briefly', () =>
    withClient((rival) =>
      withClient(async (client) => {
        const query = (text: string, values?: unknown[]) =>
          client.query(text, values).finally(() => rival.query('rollback'));
        const shared = postgres({ query }, { schema: 'rivals' });
        await shared.prepare();
        await rival.query(`insert into rivals.quorate_quota select 'x@3/30000', generate_series(0, 2), now()`);
        await rival.query('begin; select from rivals.quorate_quota limit 2 for update');
        expect(await shared.limit('x', { max: 3, windowMs: 30_000 }).tryAcquire({ amount: 2 })).toMatchObject({
          taken: true,
        });
      }),
    ));

  test('limit rows are created on demand, and removed after an hour without use', () =>
    withClient(async (client) => {
      const open = () => postgres(client, { schema: 'tidy' });
      await open().prepare();
      await testUnusedLimits(open, {
        age: (table, time) => client.query(`update tidy.${table} set ${time} = ${time} - interval '2 hours'`),
        names: async (table) => (await client.query(`select distinct name from tidy.${table}`)).rows,
      });
      await testGrowingQuota(open, async (where) => (await client.query(`select from tidy.${where}`)).rows);
    }));

  test('of two callers that create a rate limit concurrently, only one gets its burst', () =>
    withClient((slow) =>
      withClient(async (client) => {
        const open = (each: typeof client) => postgres(withoutStatus(each), { schema: 'firsts' });
        await open(client).prepare();
        const [one, two] = [slow, client].map((each) => open(each).limit('x', { perSecond: 0.001, burst: 3 }));
        await slow.query('begin');
        await one!.acquire({ amount: 2 });
        const second = two!.tryAcquire({ amount: 2 });
        const blocked = 'select from pg_locks where not granted and pg_backend_pid() = any (pg_blocking_pids(pid))';
        await expect.poll(async () => (await slow.query(blocked)).rows, { timeout: 4000 }).toHaveLength(1);
        await slow.query('commit');
        expect(await second).toMatchObject({ taken: false });
        expect(await two!.remaining()).toBe(1);
      }),
    ));

  test('a reset that is slow to commit does not block slots that were already free', () =>
    withClient((slow) =>
      withClient(async (client) => {
        await postgres(client, { schema: 'resets' }).prepare();
        const [one, two] = [slow, client].map((each) =>
          postgres(withoutStatus(each), { schema: 'resets' }).limit('x', { max: 5, windowMs: 60_000 }),
        );
        await one!.acquire();
        await slow.query('begin');
        await one!.reset();
        expect(await two!.tryAcquire({ amount: 4 })).toMatchObject({ taken: true });
        await slow.query('commit');
        expect(await two!.remaining()).toBe(1);
      }),
    ));

  test('a quota rejects no caller while its rows are being removed as unused', () =>
    withClient((sweeper) =>
      withClient(async (client) => {
        const shared = postgres(client, { schema: 'swept' });
        await shared.prepare();
        await sweeper.query(
          `insert into swept.quorate_quota select 'x@3/3600000', generate_series(0, 2), now() - interval '1 day'`,
        );
        await sweeper.query('begin; delete from swept.quorate_quota');
        const trying = shared.limit('x', { max: 3, windowMs: 3_600_000 }).tryAcquire({ amount: 2 });
        await sweeper.query('select pg_sleep(0.2); commit');
        expect(await trying).toMatchObject({ taken: true });
      }),
    ));

  test('work requested twice concurrently in one transaction runs once', () =>
    withClient(async (tx) => {
      const shared = postgres(tx, { schema: 'twice' });
      await shared.prepare();
      let count = 0;
      await tx.query('begin');
      const ask = (): Promise<number> => shared.once('event', () => ++count, { tx });
      expect(await Promise.allSettled([ask(), ask()])).toMatchObject([
        { value: 1 },
        { reason: { code: 'in-progress' } },
      ]);
      expect(await ask()).toBe(1);
      await tx.query('commit');
    }));

  test('a reused name continues from the highest removed token, whatever the clock says', () =>
    withClient(async (client) => {
      const shared = postgres(client, { schema: 'floor' });
      await shared.prepare();
      const tomorrow = BigInt(Date.now() + 86_400_000) * 1000n;
      await (await shared.lock('first').acquire()).release();
      const floor = `length(name) > 600`;
      while ((await client.query(`select from "floor".quorate_lease where ${floor}`)).rowCount === 0);
      await client.query(`update "floor".quorate_lease set token = $1 where ${floor}`, [String(tomorrow)]);
      const held = await shared.lock('again').acquire();
      expect(held.token).toBe(tomorrow + 1n);
      expect((await shared.locks()).map(({ name }) => name)).toEqual(['again']);
      await held.release();
    }));

  test('the error for missing tables says how to create them', () =>
    withClient(async (client) => {
      const shared = postgres(client, { schema: 'elsewhere' });
      await expect(shared.lock('x').acquire()).rejects.toThrow(/call prepare\(\) once/);
      await client.query(shared.migration);
      await (await shared.lock('x').acquire()).release();
    }));

  test('records can be stored without the expiry table, and can expire once it exists', () =>
    withClient(async (client) => {
      const shared = postgres(client, { schema: 'older' });
      const { records } = shared.backend;
      await shared.prepare();
      await client.query('drop table older.quorate_expiry');
      expect((await records.put('a', Uint8Array.of(1), 0n)).stored).toBe(true);
      await shared.prepare();
      await records.expire!('b', 1);
      expect((await records.put('b', Uint8Array.of(1), 0n)).stored).toBe(true);
      expect(await records.removeIfOver!('b')).toBe(false);
      await records.expire!('b', 0);
      expect(await records.removeIfOver!('b')).toBe(true);
      expect(await records.get('b')).toBeUndefined();
    }));
});
