import { setTimeout } from 'node:timers/promises';
import { type EngineClient, type EngineSubject, TcpLink } from '@quorate/engines/conformance';
import { type PostgresClient, type PostgresSubscriber, postgres } from '@quorate/engines/postgres';
import type { Env } from '@quorate/env';
import { WallTime } from '@quorate/patterns/base';
import pg from 'pg';
import postgresJs from 'postgres';
import { beforeAll } from 'vitest';
import type { PostgresServer } from '../../servers/postgres-server.fixture.ts';
import { testCases } from '../suites/cases.fixture.ts';

export interface Driver {
  /** Opens a client. `options` holds additional driver options. */
  open(
    port: number,
    options?: object,
  ): {
    readonly client: PostgresClient;
    /** Only one driver provides this, so that all cases run both with and without a subscriber. */
    readonly subscriber?: PostgresSubscriber | undefined;
    transaction(work: (tx: PostgresClient) => Promise<void>): Promise<void>;
    close(): Promise<void>;
  };
}

export const drivers: Record<string, Driver> = {
  pg: {
    open(port, options) {
      const pool = new pg.Pool({ host: '127.0.0.1', port, user: 'postgres', max: 2, ...options });
      pool.on('error', () => {});
      return {
        client: pool,
        async transaction(work) {
          const client = await pool.connect();
          // If the server was killed, the next query reports the error.
          const ignore = (): void => {};
          client.on('error', ignore);
          try {
            await client.query('begin');
            await work(client);
            await client.query('commit');
          } catch (error) {
            await client.query('rollback');
            throw error;
          } finally {
            client.off('error', ignore);
            client.release();
          }
        },
        close: () => pool.end(),
      };
    },
  },
  'postgres.js': {
    open(port, options) {
      const sql = postgresJs({
        host: '127.0.0.1',
        port,
        user: 'postgres',
        // The smallest size at which a connection is reserved for leases.
        max: 3,
        onnotice: () => {},
        backoff: () => 0.05,
        ...options,
      });
      return {
        client: sql,
        subscriber: sql,
        transaction: async (work) => void (await sql.begin((tx) => work(tx))),
        close: () => sql.end({ timeout: 1 }),
      };
    },
  },
};

export interface PostgresSubject {
  readonly env: Env;
  readonly driver: Driver;
  readonly schema: string;
  /** See {@link testCases}. */
  readonly refusals?: Readonly<Record<string, object>>;
  /** Returns the server, which exists only once the tests run. */
  server(): PostgresServer;
  /** Returns the address that applications connect to: the server's, or that of a pooler in front of it. */
  endpoint(): { readonly host: string; readonly port: number };
}

const TTL_MS = 1500;

/** Defines the tests of the whole conformance suite, in a separate schema. */
export function testPostgresConformance({ env, driver, schema, server, endpoint, refusals }: PostgresSubject): void {
  const prepare = (schema: string): Promise<void> =>
    withClient(endpoint(), (client) => postgres(client, { schema, subscriber: client }).prepare());
  const subject = (schema: string, prepared?: Promise<void>): EngineSubject<PostgresClient> => ({
    env,
    ttlMs: TTL_MS,
    async open({ wallAheadMs = 0 } = {}): Promise<EngineClient<PostgresClient>> {
      await prepared;
      const link = await TcpLink.open(endpoint());
      const { client, subscriber, transaction, close } = driver.open(link.port);
      const clock = {
        monotonic: () => env.clock.monotonic(),
        wall: () => WallTime.of(env.clock.wall() + wallAheadMs),
      };
      return {
        shared: postgres(client, { schema, env: { ...env, clock }, ...(subscriber && { subscriber }) }),
        link,
        transaction,
        async close() {
          await close();
          await link.close();
        },
      };
    },
    plant: (name, token) =>
      withClient(endpoint(), (client) =>
        client.query(`insert into "${schema}".quorate_lease (name, token) values ($1, $2)`, [name, String(token)]),
      ),
    outdate: (name) =>
      withClient(endpoint(), async (client) => {
        const lease = `"${schema}".quorate_lease`;
        await client.query(`update ${lease} set token = token - 7200000000 where name = $1`, [name]);
        // Adding a name triggers the cleanup of the names that sort after it.
        await postgres(client, { schema })
          .lock(`! ${Math.random()}`)
          .run(() => {});
        while ((await client.query(`select from ${lease} where name = $1`, [name])).rowCount !== 0);
      }),
    restart: {
      leases: 'kept',
      async now() {
        await server().kill();
        await server().begin();
        // A pooler notices the restart only on its next connection attempt.
        const ask = (): Promise<boolean> =>
          withClient(endpoint(), (client) => client.query('select')).then(
            () => true,
            () => false,
          );
        while (!(await ask())) await setTimeout(50);
      },
    },
  });
  // Concurrent calls must be safe.
  beforeAll(() => Promise.all([1, 2, 3].map(() => prepare(schema))));
  testCases(
    TTL_MS,
    (_each, run) => (run === 1 ? subject(schema) : subject(`${schema} ${run}`, prepare(`${schema} ${run}`))),
    refusals,
  );
}

/** Runs `work` on a new connection, then closes it. */
export async function withClient(
  { host, port }: { readonly host: string; readonly port: number },
  work: (client: pg.Client) => Promise<unknown>,
): Promise<void> {
  const client = new pg.Client({ host, port, user: 'postgres' });
  client.on('error', () => {});
  await client.connect();
  try {
    await work(client);
  } finally {
    await client.end();
  }
}
