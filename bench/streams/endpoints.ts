/** What a producer or a consumer in a process of its own uses. */
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Redis } from 'ioredis';
import pg from 'pg';
import { postgres } from 'quorate/engines/postgres';
import { redis } from 'quorate/engines/redis';
import { BATCH, type Body, inTransaction } from './contenders.ts';

/** A built checkout of another commit, to compare this one with. */
const BASELINE = process.env['QUORATE_STREAM_BASELINE'];
const CONSUMING = { sizeMax: BATCH, concurrentMax: 4 };

interface Entry {
  readonly key: string;
  readonly body: Body;
}

export interface Endpoint {
  append(entries: readonly Entry[], isTransactional: boolean): Promise<unknown>;
  /** Consumes in batches and acknowledges them, until the process ends. */
  consume(onEvent: (body: Body) => void): void;
  close(): Promise<unknown>;
}

export interface Implementation {
  readonly name: string;
  readonly server: 'postgres' | 'redis';
  open(url: string): Promise<Endpoint>;
}

const inBatches =
  (onEvent: (body: Body) => void) =>
  (events: readonly { readonly body: Body }[]): void => {
    for (const { body } of events) onEvent(body);
  };

const redisStreams: Implementation = {
  name: 'XADD, XREADGROUP and XACK',
  server: 'redis',
  async open(url) {
    const client = new Redis(url);
    if ((await client.exists('orders')) === 0) await client.xgroup('CREATE', 'orders', 'group', '0', 'MKSTREAM');
    const add = (to: Pick<Redis, 'xadd'>, { key, body }: Entry): Promise<unknown> =>
      to.xadd('orders', '*', 'key', key, 'body', JSON.stringify(body));
    const consume = async (onEvent: (body: Body) => void): Promise<void> => {
      for (;;) {
        const reply = await client.xreadgroup(
          'GROUP',
          'group',
          'one',
          'COUNT',
          BATCH,
          'BLOCK',
          0,
          'STREAMS',
          'orders',
          '>',
        );
        const entries = (reply as [string, [string, string[]][]][])[0]![1];
        for (const [, fields] of entries) onEvent(JSON.parse(fields[3]!));
        await client.xack('orders', 'group', ...entries.map(([id]) => id));
      }
    };
    return {
      append(entries) {
        if (entries.length === 1) return add(client, entries[0]!);
        const transaction = client.multi();
        for (const entry of entries) void add(transaction as unknown as Redis, entry);
        return transaction.exec();
      },
      consume: (onEvent) => void consume(onEvent),
      close: () => client.quit(),
    };
  },
};

const onRedis = (name: string, load: () => Promise<{ redis: typeof redis }>): Implementation => ({
  name,
  server: 'redis',
  async open(url) {
    const client = new Redis(url);
    const subscriber = new Redis(url);
    const shared = (await load()).redis(client, { subscriber, handleSignals: false });
    const stream = shared.stream<Body>('orders');
    return {
      append: (entries) => stream.append(entries),
      consume: (onEvent) => void stream.consumeBatches('group', inBatches(onEvent), CONSUMING),
      close: () => shared.close().then(() => Promise.all([client.quit(), subscriber.quit()])),
    };
  },
});

const onPostgres = (name: string, load: () => Promise<{ postgres: typeof postgres }>): Implementation => ({
  name,
  server: 'postgres',
  async open(url) {
    const pool = new pg.Pool({ connectionString: url, max: 24 }).on('error', () => {});
    const shared = (await load()).postgres(pool, { handleSignals: false });
    await shared.prepare();
    const stream = shared.stream<Body>('orders');
    return {
      append: (entries, isTransactional) =>
        isTransactional ? inTransaction(pool, (tx) => stream.append(entries, { tx })) : stream.append(entries),
      consume: (onEvent) => void stream.consumeBatches('group', inBatches(onEvent), CONSUMING),
      close: () => shared.close().then(() => pool.end()),
    };
  },
});

const fromBaseline = (backend: string) => () =>
  import(pathToFileURL(join(resolve(BASELINE!), `dist/subpaths/engines/${backend}.js`)).href);

/** The first of each server is the baseline of the ratios. */
export const IMPLEMENTATIONS: readonly Implementation[] = [
  redisStreams,
  ...(BASELINE === undefined
    ? []
    : [onRedis('Baseline', fromBaseline('redis')), onPostgres('Baseline', fromBaseline('postgres'))]),
  onRedis('Quorate', async () => ({ redis })),
  onPostgres('Quorate', async () => ({ postgres })),
];
