/** Limits that all instances of an application share, so far away that nothing is refused. */
import Bottleneck from 'bottleneck';
import { Redis } from 'ioredis';
import pg from 'pg';
import { postgres } from 'quorate/engines/postgres';
import { redis } from 'quorate/engines/redis';
import { RateLimiterPostgres, RateLimiterRedis } from 'rate-limiter-flexible';

/** One instance of an application, with a client of its own. */
export interface Limiter {
  take(): Promise<unknown>;
  close(): Promise<unknown>;
}

export interface LimitContender {
  readonly name: string;
  join(): Promise<Limiter>;
}

const PER_SECOND = 1_000_000;
const CONNECTIONS = 2;

export const redisLimits = (port: number): readonly LimitContender[] => [
  {
    name: 'rate-limiter-flexible',
    async join() {
      const storeClient = new Redis(port);
      const limiter = new RateLimiterRedis({ storeClient, points: PER_SECOND, duration: 1 });
      return { take: () => limiter.consume('bench'), close: () => storeClient.quit() };
    },
  },
  {
    name: 'Bottleneck',
    async join() {
      const connection = new Bottleneck.IORedisConnection({ client: new Redis(port) });
      const reservoir = { reservoir: PER_SECOND, reservoirRefreshAmount: PER_SECOND, reservoirRefreshInterval: 1000 };
      const limiter = new Bottleneck({ id: 'bench', connection, ...reservoir });
      await limiter.ready();
      return { take: () => limiter.schedule(async () => {}), close: () => connection.disconnect() };
    },
  },
  {
    name: 'Quorate',
    async join() {
      const client = new Redis(port);
      const limit = redis(client).limit('bench', { perSecond: PER_SECOND });
      return { take: () => limit.acquire(), close: () => client.quit() };
    },
  },
];

const onPostgres = (name: string, prepares: boolean): LimitContender => ({
  name,
  async join() {
    const pool = new pg.Pool({ max: CONNECTIONS });
    const shared = postgres(pool, { prepares });
    await shared.prepare();
    const limit = shared.limit('bench', { perSecond: PER_SECOND });
    return { take: () => limit.acquire(), close: () => pool.end() };
  },
});

export const POSTGRES_LIMITS: readonly LimitContender[] = [
  {
    name: 'rate-limiter-flexible, synchronous_commit off',
    async join() {
      // Neither keeps the last moment before a crash.
      const storeClient = new pg.Pool({ max: CONNECTIONS, options: '-c synchronous_commit=off' });
      const limiter = await new Promise<RateLimiterPostgres>((resolve, reject) => {
        const options = { storeClient, points: PER_SECOND, duration: 1, tableName: 'bench_limits' };
        const made: RateLimiterPostgres = new RateLimiterPostgres(options, (error) =>
          error ? reject(error) : queueMicrotask(() => resolve(made)),
        );
      });
      return { take: () => limiter.consume('bench'), close: () => storeClient.end() };
    },
  },
  onPostgres('Quorate', false),
  onPostgres('Quorate, prepares', true),
];
