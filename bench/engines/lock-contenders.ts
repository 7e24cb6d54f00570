/** Locks as an application takes them, each by its package's own defaults. */
import { Redis } from 'ioredis';
import pg from 'pg';
import type { Coordinator } from 'quorate/engines';
import { postgres } from 'quorate/engines/postgres';
import { redis } from 'quorate/engines/redis';
import Redlock from 'redlock';

/** One instance of an application, with a client of its own. */
export interface Locker {
  /** Waits for its turn, and gives what gives the lock back. */
  take(name: string): Promise<() => Promise<unknown>>;
  close(): Promise<unknown>;
}

export interface LockContender {
  readonly name: string;
  join(): Promise<Locker>;
}

const TTL_MS = 10_000;

const CONNECTIONS = 2;

/** `told`: over a connection more, when a lock is free. */
const onRedis = (name: string, port: number, told: boolean): LockContender => ({
  name,
  async join() {
    const client = new Redis(port);
    const subscriber = told ? client.duplicate() : undefined;
    const shared = redis(client, subscriber && { subscriber });
    return {
      take: (lock) => takenFrom(shared, lock),
      close: () => Promise.all([client.quit(), subscriber?.quit()]),
    };
  },
});

const onPostgres = (name: string, { prepares = false, told = false, syncs = true } = {}): LockContender => ({
  name,
  async join() {
    const pool = new pg.Pool({ max: CONNECTIONS, ...(!syncs && { options: '-c synchronous_commit=off' }) });
    const subscriber = told ? new pg.Client() : undefined;
    await subscriber?.connect();
    const shared = postgres(pool, { prepares, ...(subscriber && { subscriber }) });
    await shared.prepare();
    return {
      take: (lock) => takenFrom(shared, lock),
      close: () => Promise.all([pool.end(), subscriber?.end()]),
    };
  },
});

async function takenFrom<Tx>(shared: Coordinator<Tx>, name: string): Promise<() => Promise<void>> {
  const held = await shared.lock(name, { ttlMs: TTL_MS }).acquire();
  return () => held.release();
}

export const redisLocks = (port: number): readonly LockContender[] => [
  {
    name: 'redlock',
    async join() {
      const client = new Redis(port);
      // It gives up after ten attempts, two seconds, unless told to go on.
      const redlock = new Redlock([client as never], { retryCount: -1 });
      return {
        async take(name) {
          const lock = await redlock.lock(name, TTL_MS);
          return async () => lock.unlock();
        },
        close: () => client.quit(),
      };
    },
  },
  onRedis('Quorate', port, false),
  onRedis('Quorate with a subscriber', port, true),
];

export const POSTGRES_LOCKS: readonly LockContender[] = [
  {
    // Who has the lock and who waits for it keep a connection each.
    name: 'pg_advisory_lock',
    async join() {
      const pool = new pg.Pool({ max: CONNECTIONS });
      return {
        async take(name) {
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
  onPostgres('Quorate, prepares', { prepares: true }),
  onPostgres('Quorate with a subscriber', { told: true }),
  onPostgres('Quorate with a subscriber, prepares', { prepares: true, told: true }),
  // The nearest to advisory locks, all of which a crash of the server forgets.
  onPostgres('Quorate with a subscriber, prepares, synchronous_commit off', {
    prepares: true,
    told: true,
    syncs: false,
  }),
];
