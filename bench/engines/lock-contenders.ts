/** The lock implementations to compare, each with its package's default settings. */
import { Redis } from 'ioredis';
import pg from 'pg';
import type { Coordinator } from 'quorate/engines';
import Redlock from 'redlock';
import { BASELINE, baselines, importFrom } from '../checkout.ts';

/** The lock client of one application instance, with its own connections. */
export interface Locker {
  /** Waits for the lock and resolves with a function that releases it. */
  acquire(name: string): Promise<() => Promise<unknown>>;
  close(): Promise<unknown>;
}

export interface LockContender {
  readonly name: string;
  join(): Promise<Locker>;
}

const TTL_MS = 10_000;

const CONNECTIONS = 2;

/** With `subscribes`, an extra connection receives a notification when a lock is released. */
const onRedis = (name: string, port: number, subscribes: boolean, checkout?: string): LockContender => ({
  name,
  async join() {
    const { redis } = await importFrom(checkout, 'quorate/engines/redis');
    const client = new Redis(port);
    const subscriber = subscribes ? client.duplicate() : undefined;
    const shared = redis(client, subscriber && { subscriber });
    return {
      acquire: (lock) => acquireFrom(shared, lock),
      close: () => Promise.all([client.quit(), subscriber?.quit()]),
    };
  },
});

const onPostgres = (
  name: string,
  { prepares = true, subscribes = false, syncs = true } = {},
  checkout?: string,
): LockContender => ({
  name,
  async join() {
    const { postgres } = await importFrom(checkout, 'quorate/engines/postgres');
    const pool = new pg.Pool({ max: CONNECTIONS, ...(!syncs && { options: '-c synchronous_commit=off' }) });
    const subscriber = subscribes ? new pg.Client() : undefined;
    await subscriber?.connect();
    const shared = postgres(pool, { ...(!prepares && { prepares }), ...(subscriber && { subscriber }) });
    await shared.prepare();
    return {
      acquire: (lock) => acquireFrom(shared, lock),
      close: () => Promise.all([pool.end(), subscriber?.end()]),
    };
  },
});

async function acquireFrom<Tx>(shared: Coordinator<Tx>, name: string): Promise<() => Promise<void>> {
  const held = await shared.lock(name, { ttlMs: TTL_MS }).acquire();
  return () => held.release();
}

export const redisLocks = (port: number): readonly LockContender[] => [
  {
    name: 'redlock',
    async join() {
      const client = new Redis(port);
      // By default, redlock gives up after ten attempts (two seconds).
      const redlock = new Redlock([client as never], { retryCount: -1 });
      return {
        async acquire(name) {
          const lock = await redlock.lock(name, TTL_MS);
          return async () => lock.unlock();
        },
        close: () => client.quit(),
      };
    },
  },
  onRedis('Quorate', port, false),
  ...baselines((checkout) => onRedis(BASELINE, port, false, checkout)),
  onRedis('Quorate with a subscriber', port, true),
];

export const POSTGRES_LOCKS: readonly LockContender[] = [
  {
    // The holder and each waiter occupy one connection.
    name: 'pg_advisory_lock',
    async join() {
      const pool = new pg.Pool({ max: CONNECTIONS });
      return {
        async acquire(name) {
          const client = await pool.connect();
          await client.query('select pg_advisory_lock(hashtextextended($1, 0))', [name]);
          return async () => {
            await client.query('select pg_advisory_unlock(hashtextextended($1, 0))', [name]);
            client.release();
          };
        },
        close: () => pool.end(),
      };
    },
  },
  onPostgres('Quorate'),
  ...baselines((checkout) => onPostgres(BASELINE, {}, checkout)),
  onPostgres('Quorate without prepared statements', { prepares: false }),
  onPostgres('Quorate with a subscriber', { subscribes: true }),
  // The closest match for advisory locks, which do not survive a server crash.
  onPostgres('Quorate with a subscriber, synchronous_commit off', { subscribes: true, syncs: false }),
];
