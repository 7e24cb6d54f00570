import { setTimeout as pause } from 'node:timers/promises';
import { type PgClient, type PostgresClient, postgres } from '@quorate/engines/postgres';
import { createNodeEnv } from '@quorate/env/node';
import pg from 'pg';
import postgresJs from 'postgres';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { whileAwake } from './awake.fixture.ts';
import { expectToAskWithinTurn } from './missed-turn.fixture.ts';
import { expectAllAfterFailover, expectRestAfterDeletion, outboxStoreOf } from './outbox-store.fixture.ts';
import { asked as askedOf, drivers, testPostgresConformance } from './postgres-conformance.fixture.ts';
import { PostgresServer, postgresPrograms } from './postgres-server.fixture.ts';
import { testGrowingQuota, testUnusedLimits } from './unused-limits.fixture.ts';

const ANEW = '/* unseen */ rollback and chain';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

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

  const asked = (work: (client: pg.Client) => Promise<unknown>): Promise<void> => askedOf(server, work);

  describe.each(Object.entries(drivers))('with %s', (schema, driver) => {
    testPostgresConformance({ env, driver, schema, server: () => server, door: () => server });

    test('work that goes on in another transaction is not taken for done', async () => {
      const { client, close } = driver.open(server.port);
      const shared = postgres(client, { schema });
      const begunAnew = (tx: PostgresClient): unknown => ('unsafe' in tx ? tx.unsafe(ANEW, []) : tx.query(ANEW));
      await expect(shared.once('begun anew', begunAnew)).rejects.toThrow('remove commit');
      expect(await shared.once('begun anew', () => 'paid')).toBe('paid');
      await close();
    });

    test('a guard outside of a transaction is refused: it would protect nothing', async () => {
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

  test('where a transaction sees for ever what it saw at first, work that was done meanwhile is not begun', async () => {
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

  test('work hands its transaction to what the application has for its own client, whose types it keeps', async () => {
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

  test('a message that is sent while its key is retried does not overtake those before it', async () => {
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
      await asked(async (client) => {
        await client.query('begin');
        await postgres(client).outbox('retried').retry('a');
        await send(2);
        await read();
        await client.query('commit');
      });
      expect((await read()).map(({ body }) => body)).toEqual(['1', '2']);
    });
    await pool.end();
  });

  test('a relay passes over nothing when a failover has set the positions back', async () => {
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    await pool.query('create schema failover');
    const shared = postgres(pool, { schema: 'failover' });
    await shared.prepare();
    await expectAllAfterFailover(shared, () =>
      pool.query('delete from failover.quorate_outbox; alter sequence failover.quorate_outbox_number restart'),
    );
    await pool.end();
  });

  test('messages behind a parked row that is deleted by hand are delivered', async () => {
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    await pool.query('create schema by_hand');
    const shared = postgres(pool, { schema: 'by_hand' });
    await shared.prepare();
    await expectRestAfterDeletion(shared, () => pool.query('delete from by_hand.quorate_outbox where why is not null'));
    await pool.end();
  });

  test('work that ends the transaction itself is not taken for done, and nothing is sent outside of one', async () => {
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

  test('a lock goes to those who wait in the order in which they came, when they have a subscriber', () =>
    // Who does not answer for so long loses its turn.
    whileAwake(250, () =>
      asked((client) =>
        asked(async (subscriber) => {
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

  test('who wants a lock again behind another asks once, and keeps its place', () =>
    whileAwake(250, () =>
      asked(async (client) => {
        const schema = `again ${Math.random()}`;
        let statements = 0;
        const query: PgClient['query'] = (text, params) => {
          statements += 1;
          return client.query(text, params);
        };
        const lockOf = (own: PgClient) => postgres(own, { schema, subscriber: client }).lock('x');
        await postgres(client, { schema, subscriber: client }).prepare();
        const [counted, second, third] = [lockOf({ query }), lockOf(client), lockOf(client)];
        const standing = async (count: number): Promise<void> => {
          while ((await client.query(`select from "${schema}".quorate_waiting`)).rowCount !== count);
        };
        const first = await second.acquire();
        const turn = counted.acquire();
        await standing(1);
        await first.release();
        const held = await turn;
        const next = second.acquire();
        await standing(1);
        const order: string[] = [];
        const turns = [third.run(() => order.push('third'))];
        await standing(2);
        await held.release();
        statements = 0;
        turns.push(counted.run(() => order.push('again')));
        await standing(2);
        // Else it would look after 50 ms whether it has been overlooked.
        await pause(100);
        expect(statements).toBe(1);
        await (await next).release();
        await Promise.all(turns);
        expect(order).toEqual(['third', 'again']);
      }),
    ));

  test('a lock that is given back within a guarded transaction goes to who waits when that has ended', () =>
    asked((client) =>
      asked(async (tx) => {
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
        // Longer than it waits at most before it asks again.
        await pause(1000);
        order.push('committed');
        await tx.query('commit');
        await next;
        expect(order).toEqual(['committed', 'next']);
      }),
    ));

  test('a subscriber whose connection has ended is replaced when somebody waits, and until then who waits asks', () =>
    asked(async (client) => {
      const subscribers: pg.Client[] = [];
      const subscriber = async (): Promise<pg.Client> => {
        const made = new pg.Client({ host: server.host, port: server.port, user: 'postgres' });
        // Later ones are left for the engine to connect.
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
        // It connects first.
        const end = `select pg_terminate_backend(pid) from pg_stat_activity where query like 'listen %'`;
        while ((await client.query(end)).rowCount === 0) await pause(10);
        await held.release();
        await (await next).release();
      }
      expect(subscribers.length).toBeGreaterThan(1);
      for (const each of subscribers) await each.end();
    }));

  test('what a function has connected as subscriber is given up by close, so that the process can end', () =>
    asked(async (client) => {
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

  test('who has missed a turn asks often enough for the next', () =>
    asked(async (client) => {
      const shared = postgres(client, { schema: 'deaf', subscriber: { listen: async () => {} } });
      await shared.prepare();
      await expectToAskWithinTurn(shared.backend.leases);
    }));

  test('a limit survives that the clock of the server is set back', () =>
    asked(async (client) => {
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

  test('a quota that the statistics do not know yet takes many places without going through all for each', () =>
    asked(async (client) => {
      let plan: unknown;
      const explaining = {
        async query(question: string | { text: string; values?: unknown[] }, values?: unknown[]) {
          const { text, values: given = values } = typeof question === 'string' ? { text: question } : question;
          if (text.includes('with free')) plan = (await client.query(`explain (format json) ${text}`, given)).rows;
          return client.query(question as string, values);
        },
      };
      const shared = postgres(explaining, { schema: 'unknown' });
      await shared.prepare();
      const options = { max: 1000, windowMs: 60_000 };
      await shared.limit('old', options).acquire();
      await client.query('analyze unknown.quorate_quota');
      await shared.limit('new', options).acquire({ amount: 100 });
      expect(JSON.stringify(plan)).toMatch(/ModifyTable/);
      expect(JSON.stringify(plan)).not.toMatch(/Nested Loop/);
    }));

  test('a limit whose unused places others are just taking is asked for again, and does not fail', () =>
    asked((client) =>
      asked(async (other) => {
        const shared = postgres(client, { schema: 'busy' });
        await shared.prepare();
        const limit = shared.limit('x', { max: 5, windowMs: 60_000 });
        await limit.acquire();
        await other.query('begin');
        await other.query('select from busy.quorate_quota for update');
        expect(await limit.tryAcquire({ amount: 2 })).toEqual({ taken: false, retryAfterMs: 1 });
        await other.query('commit');
        await limit.acquire({ amount: 4 });
      }),
    ));

  test('who asks a quota for more than is left keeps nobody from the rest', () =>
    asked((client) =>
      asked(async (other) => {
        await postgres(client, { schema: 'greedy' }).prepare();
        const [one, two] = [client, other].map((each) =>
          postgres(each, { schema: 'greedy' }).limit('x', { max: 5, windowMs: 60_000 }),
        );
        await one!.acquire();
        // So that what it locks stays locked.
        await client.query('begin');
        expect((await one!.tryAcquire({ amount: 5 })).taken).toBe(false);
        expect((await two!.tryAcquire({ amount: 2 })).taken).toBe(true);
        await client.query('commit');
      }),
    ));

  test('a quota gives places that a rival had locked for a moment', () =>
    asked((rival) =>
      asked(async (client) => {
        const query = (text: string, values?: unknown[]) =>
          client.query(text, values).finally(() => rival.query('rollback'));
        const shared = postgres({ query }, { schema: 'rivals' });
        await shared.prepare();
        await rival.query(`insert into rivals.quorate_quota select 'x', generate_series(0, 2), now()`);
        await rival.query('begin; select from rivals.quorate_quota limit 2 for update');
        expect(await shared.limit('x', { max: 3, windowMs: 60_000 }).tryAcquire({ amount: 2 })).toMatchObject({
          taken: true,
        });
      }),
    ));

  test('rows of limits come as they are needed, and go when nobody has used them for an hour', () =>
    asked(async (client) => {
      const open = () => postgres(client, { schema: 'tidy' });
      await open().prepare();
      await testUnusedLimits(open, {
        age: (table, time) => client.query(`update tidy.${table} set ${time} = ${time} - interval '2 hours'`),
        names: async (table) => (await client.query(`select distinct name from tidy.${table}`)).rows,
      });
      await testGrowingQuota(open, async (where) => (await client.query(`select from tidy.${where}`)).rows);
    }));

  test('of two that make a rate at once, only one gets its burst', () =>
    asked((slow) =>
      asked(async (client) => {
        const open = (each: typeof client) => postgres(each, { schema: 'firsts' });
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

  test('a reset that is slow to commit keeps nobody from what was free before', () =>
    asked((slow) =>
      asked(async (client) => {
        await postgres(client, { schema: 'resets' }).prepare();
        const [one, two] = [slow, client].map((each) =>
          postgres(each, { schema: 'resets' }).limit('x', { max: 5, windowMs: 60_000 }),
        );
        await one!.acquire();
        await slow.query('begin');
        await one!.reset();
        expect(await two!.tryAcquire({ amount: 4 })).toMatchObject({ taken: true });
        await slow.query('commit');
        expect(await two!.remaining()).toBe(1);
      }),
    ));

  test('a quota whose rows are just being removed as unused refuses nobody', () =>
    asked((sweeper) =>
      asked(async (client) => {
        const shared = postgres(client, { schema: 'swept' });
        await shared.prepare();
        await sweeper.query(
          `insert into swept.quorate_quota select 'x', generate_series(0, 2), now() - interval '1 day'`,
        );
        await sweeper.query('begin; delete from swept.quorate_quota');
        const trying = shared.limit('x', { max: 3, windowMs: 3_600_000 }).tryAcquire({ amount: 2 });
        await sweeper.query('select pg_sleep(0.2); commit');
        expect(await trying).toMatchObject({ taken: true });
      }),
    ));

  test('work that is asked for twice at once within one transaction is done once', () =>
    asked(async (tx) => {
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

  test('a name that comes again goes on from the highest token that was removed, whatever the clock says', () =>
    asked(async (client) => {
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

  test('without its tables it says how to get them', () =>
    asked(async (client) => {
      const shared = postgres(client, { schema: 'elsewhere' });
      await expect(shared.lock('x').acquire()).rejects.toThrow(/call prepare\(\) once/);
      await client.query(shared.migration);
      await (await shared.lock('x').acquire()).release();
    }));

  test('answers are kept in tables that have no place for their end, and outlive it once they have', () =>
    asked(async (client) => {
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
