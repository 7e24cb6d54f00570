/** Each read, bulk change and maintenance costs about the same among 1,000 other jobs or runs as among 10,000. */
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from './postgres-server.fixture.ts';

const programs = postgresPrograms();
const HOUR_MS = 3_600_000;
const PAGE = { limit: 20 };

type Cost = Record<'statements' | 'bytes' | 'pages', number>;

async function costsAmong(size: number, server: PostgresServer): Promise<Record<string, Cost>> {
  const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
  let bytes = 0;
  pool.on('connect', (client) => {
    const { stream } = (client as unknown as pg.Client).connection;
    stream.on('data', (data: Buffer) => {
      bytes += data.length;
    });
  });
  const shared = postgres(pool, { schema: `among_${size}`, onWarning() {} });
  onTestFinished(() => shared.close().then(() => pool.end()));
  await shared.prepare();
  await pool.query('create extension if not exists pg_stat_statements');

  const mail = shared.queue('mail', { timeoutMs: 60_000 });
  const orders = shared.workflow('orders', async () => {}, { timeoutMs: 60_000 });
  const rare = { key: 'rare', tags: ['rare'] };
  for (const id of ['rare-1', 'rare-2', 'rare-3']) await orders.start(id, undefined, rare);
  await orders.cancel('rare-1');
  const job = await mail.add('rare', { key: 'rare' });
  await mail.add('cancelled', { id: 'cancelled' });
  await mail.cancel('cancelled');
  await mail.addMany(Array.from({ length: size }, (_, n) => ({ data: n, key: n % 2 ? `${n}` : undefined })));
  await mail.addMany(Array.from({ length: size }, (_, n) => ({ data: n, delayMs: HOUR_MS })));
  for (let start = 0; start < size; start += 500)
    await Promise.all(
      Array.from({ length: 500 }, (_, n) =>
        orders.start(`run-${start + n}`, undefined, { tags: ['common'], delayMs: HOUR_MS }),
      ),
    );
  // The first query of a workflow looks for runs of earlier releases.
  await orders.find(PAGE);
  await pool.query('vacuum analyze');

  const operations: Record<string, () => Promise<unknown>> = {
    'queue.get': () => mail.get(job),
    'queue.counts': () => mail.counts(PAGE),
    'queue.list': () => mail.list('waiting', PAGE),
    'queue.list of a rare state': () => mail.list('cancelled', PAGE),
    'queue.list of a key': () => mail.list('waiting', { key: 'rare' }),
    'queue.cancelAll of a key': () => mail.cancelAll({ key: 'rare' }),
    'shared.queues': () => shared.queues(PAGE),
    'shared.workflows': () => shared.workflows(PAGE),
    'workflow.get': () => orders.get('rare-1'),
    'workflow.list': () => orders.list('failed'),
    'workflow.counts': () => orders.counts(PAGE),
    'workflow.counts of a tag': () => orders.counts({ tag: 'common', ...PAGE }),
    'workflow.find': () => orders.find(PAGE),
    'workflow.find by tag': () => orders.find({ tag: 'rare' }),
    'workflow.find by key': () => orders.find({ key: 'rare' }),
    'workflow.find by prefix': () => orders.find({ idPrefix: 'rare' }),
    'workflow.find by state': () => orders.find({ state: 'queued' }),
    'workflow.find by time': () => orders.find({ until: new Date(0) }),
    'workflow.find by two conditions': () => orders.find({ tag: 'common', state: 'cancelled' }),
    'workflow.cancelAll': () => orders.cancelAll({ tag: 'rare' }),
    'workflow.redriveAll': () => orders.redriveAll({ state: 'failed' }),
    'workflow.delete': () => orders.delete('rare-1'),
    maintain: () => shared.backend.queues!.maintain('workflow/orders', { keepMs: 0, keepDeadMs: 0 }),
  };
  const costs: Record<string, Cost> = {};
  for (const [name, operation] of Object.entries(operations)) {
    await pool.query('select pg_stat_statements_reset()');
    bytes = 0;
    await operation();
    const read = bytes;
    const { rows } =
      await pool.query(`select sum(calls)::int as statements, sum(shared_blks_hit + shared_blks_read)::int as pages
      from pg_stat_statements where query not like '%pg_stat_statements%' and query not like '%pg_notify%'`);
    costs[name] = { ...rows[0], bytes: read };
  }
  return costs;
}

describe.skipIf(programs === undefined)('the cost of operations on PostgreSQL', () => {
  test('does not grow with the jobs and runs that they do not concern', async () => {
    const server = await PostgresServer.start(programs!, ['shared_preload_libraries=pg_stat_statements']);
    onTestFinished(() => server.stop());
    const few = await costsAmong(1000, server);
    const many = await costsAmong(10_000, server);
    const slack: Cost = { statements: 2, bytes: 1000, pages: 50 };
    const grown = Object.entries(many).flatMap(([name, cost]) =>
      (['statements', 'bytes', 'pages'] as const)
        .filter((unit) => cost[unit] > 2 * few[name]![unit] + slack[unit])
        .map((unit) => `${name}: ${few[name]![unit]} and ${cost[unit]} ${unit}`),
    );
    expect(grown).toEqual([]);
  });
});
