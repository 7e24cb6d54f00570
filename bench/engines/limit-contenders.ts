/** Rate limiters shared by all instances of an application. The limit is so high that no call is denied. */
import Bottleneck from 'bottleneck';
import { Redis } from 'ioredis';
import pg from 'pg';
import { RateLimiterPostgres, RateLimiterRedis } from 'rate-limiter-flexible';
import { BASELINE, baselines, importFrom } from '../checkout.ts';

/** The rate limiter of one application instance, with its own client. */
export interface Limiter {
  acquire(): Promise<unknown>;
  close(): Promise<unknown>;
}

export interface LimitContender {
  readonly name: string;
  join(): Promise<Limiter>;
}

const PER_SECOND = 1_000_000;
const CONNECTIONS = 2;

const onRedis = (name: string, port: number, checkout?: string): LimitContender => ({
  name,
  async join() {
    const { redis } = await importFrom(checkout, 'quorate/engines/redis');
    const client = new Redis(port);
    const limit = redis(client).limit('bench', { perSecond: PER_SECOND });
    return { acquire: () => limit.acquire(), close: () => client.quit() };
  },
});

export const redisLimits = (port: number): readonly LimitContender[] => [
  {
    name: 'rate-limiter-flexible',
    async join() {
      const storeClient = new Redis(port);
      const limiter = new RateLimiterRedis({ storeClient, points: PER_SECOND, duration: 1 });
      return { acquire: () => limiter.consume('bench'), close: () => storeClient.quit() };
    },
  },
  {
    name: 'Bottleneck',
    async join() {
      const connection = new Bottleneck.IORedisConnection({ client: new Redis(port) });
      const reservoir = { reservoir: PER_SECOND, reservoirRefreshAmount: PER_SECOND, reservoirRefreshInterval: 1000 };
      const limiter = new Bottleneck({ id: 'bench', connection, ...reservoir });
      await limiter.ready();
      return { acquire: () => limiter.schedule(async () => {}), close: () => connection.disconnect() };
    },
  },
  onRedis('Quorate', port),
  ...baselines((checkout) => onRedis(BASELINE, port, checkout)),
];

const onPostgres = (name: string, prepares: boolean, checkout?: string): LimitContender => ({
  name,
  async join() {
    const { postgres } = await importFrom(checkout, 'quorate/engines/postgres');
    const pool = new pg.Pool({ max: CONNECTIONS });
    const shared = postgres(pool, prepares ? {} : { prepares });
    await shared.prepare();
    const limit = shared.limit('bench', { perSecond: PER_SECOND });
    return { acquire: () => limit.acquire(), close: () => pool.end() };
  },
});

export const POSTGRES_LIMITS: readonly LimitContender[] = [
  {
    name: 'rate-limiter-flexible, synchronous_commit off',
    async join() {
      // Like Quorate's rate limiter, this configuration may lose the last updates before a server crash.
      const storeClient = new pg.Pool({ max: CONNECTIONS, options: '-c synchronous_commit=off' });
      const limiter = await new Promise<RateLimiterPostgres>((resolve, reject) => {
        const options = { storeClient, points: PER_SECOND, duration: 1, tableName: 'bench_limits' };
        const made: RateLimiterPostgres = new RateLimiterPostgres(options, (error) =>
          error ? reject(error) : queueMicrotask(() => resolve(made)),
        );
      });
      return { acquire: () => limiter.consume('bench'), close: () => storeClient.end() };
    },
  },
  onPostgres('Quorate', true),
  ...baselines((checkout) => onPostgres(BASELINE, true, checkout)),
  onPostgres('Quorate without prepared statements', false),
];
