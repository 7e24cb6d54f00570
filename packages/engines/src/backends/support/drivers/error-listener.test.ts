import { EventEmitter } from 'node:events';
import { expect, test, vi } from 'vitest';
import type { Coordinator } from '../../../coordinator.ts';
import { mysql } from '../../mysql/index.ts';
import { postgres } from '../../postgres/index.ts';
import { redis } from '../../redis/index.ts';

const nothing = async (): Promise<{ rows: never[]; rowCount: null }> => ({ rows: [], rowCount: null });

const pgPool = (): EventEmitter & { query: typeof nothing } =>
  Object.assign(new EventEmitter(), { query: nothing, totalCount: 0 });
const pgClient = (): EventEmitter & { query: typeof nothing } => Object.assign(new EventEmitter(), { query: nothing });
const redisClient = (): EventEmitter & { eval: () => Promise<unknown>; evalSha: () => Promise<unknown> } =>
  Object.assign(new EventEmitter(), { eval: nothing, evalSha: nothing, subscribe: nothing });

const kinds: [string, () => { shared: () => Coordinator<never>; client: EventEmitter }][] = [
  [
    'pool of pg',
    () => {
      const client = pgPool();
      return { shared: () => postgres(client) as Coordinator<never>, client };
    },
  ],
  [
    'subscriber of pg',
    () => {
      const client = pgClient();
      return { shared: () => postgres(pgPool(), { subscriber: client }) as Coordinator<never>, client };
    },
  ],
  [
    'client of redis',
    () => {
      const client = redisClient();
      return { shared: () => redis(client), client };
    },
  ],
  [
    'subscriber of redis',
    () => {
      const client = redisClient();
      return { shared: () => redis(redisClient(), { subscriber: client as never }), client };
    },
  ],
];

test.each(kinds)('a %s may lose an idle connection until every coordinator that uses it is closed', async (_, open) => {
  const { shared, client } = open();
  const warnings: string[] = [];
  const warned = (warning: Error): void => void warnings.push(warning.message);
  process.on('warning', warned);
  const all = Array.from({ length: 20 }, shared);
  expect(client.listenerCount('error')).toBe(1);
  for (let i = 0; i < 3; i++) client.emit('error', new Error('terminated by an administrator'));
  await new Promise((resolve) => setImmediate(resolve));
  process.off('warning', warned);
  expect(warnings).toEqual([expect.stringContaining('terminated by an administrator')]);

  await all.pop()!.close();
  await all[0]!.close();
  await all[0]!.close();
  expect(client.listenerCount('error')).toBe(1);
  await Promise.all(all.map((each) => each.close()));
  expect(() => client.emit('error', new Error('unheard'))).toThrow('unheard');
});

test('an application with its own listener gets the error, without a warning', async () => {
  const pool = pgPool();
  const told: unknown[] = [];
  pool.on('error', (error) => told.push(error));
  const warnings: unknown[] = [];
  const warned = (warning: Error): void => void warnings.push(warning);
  process.on('warning', warned);
  await using _shared = postgres(pool);
  pool.emit('error', 'broken');
  await new Promise((resolve) => setImmediate(resolve));
  process.off('warning', warned);
  expect([told, warnings]).toEqual([['broken'], []]);
});

test('a pooled connection may break during a transaction of the application', async () => {
  const pool = pgPool();
  await using _shared = postgres(pool);
  const connection = new EventEmitter();
  for (let i = 0; i < 20; i++) pool.emit('acquire', connection);
  expect(connection.listenerCount('error')).toBe(1);
  connection.emit('error', new Error('terminated'));
});

test('a single connection that breaks still ends the process, as it would without Quorate', async () => {
  const client = pgClient();
  await using _shared = postgres(client);
  expect(() => client.emit('error', new Error('for ever'))).toThrow('for ever');
});

test('a pooled mysql2 connection may report its end twice', async () => {
  const pool = Object.assign(new EventEmitter(), { query: async () => [[], []], getConnection: nothing });
  const [shared, connection] = [mysql(pool as never), new EventEmitter()];
  pool.emit('acquire', connection);
  expect([1, 2].map(() => connection.emit('error', new Error('write EPIPE')))).toEqual([true, true]);
  await shared.close();
  expect(pool.eventNames()).toEqual([]);
});

test('alternating errors each raise one warning', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const client = pgPool();
  await using _shared = postgres(client);
  for (const said of 'abab') client.emit('error', new Error(said));
  expect(warn).toHaveBeenCalledTimes(2);
});
