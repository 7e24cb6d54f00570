/**
 * Times the dashboard's pages and searches on a PostgreSQL that holds a million runs, a million jobs and their
 * statistics.
 */

import pg from 'pg';
import { dashboard } from 'quorate/dashboard';
import { postgres } from 'quorate/engines/postgres';
import { median } from '../core/report.ts';
import { startPostgres } from '../engines/servers.ts';
import { FILL as COPY_RUN } from '../workflows/find.ts';
import { fillStatistics, QUEUES } from './statistics.ts';

const TARGET_MS = 1000;
const FAILED_RUNS = 1500;
/** The share of the jobs in each state. */
const JOBS = { completed: 0.7, dead: 0.1, waiting: 0.2 };

const COPY_JOB = `insert into quorate_queue_job (id, queue, state, due_at, priority, key_slots, size, data, result, error)
select left(md5($1 || n), 24), queue, state, due_at - n * interval '1 ms', priority, key_slots, size, data, result, error
from quorate_queue_job, generate_series(1, $2::int) n where id = $1 order by 1`;

/** A group of errors that no job has, so that the search for it reads as much as it may. */
const NO_GROUP = '0'.repeat(16);

const PAGES = [
  'overview',
  'queues',
  'queues&queue=emails',
  'queues&queue=emails&state=completed',
  'queues&queue=emails&state=dead',
  'queues&queue=emails&state=completed&search=nobody',
  'queues&sort=dead',
  ...['hour', 'day', 'week', 'month'].map((period) => `queues&queue=queue-7&period=${period}`),
  `queues&queue=emails&state=dead&error=${NO_GROUP}`,
  'workflows',
  'workflows&workflow=orders&period=month',
  `workflows&workflow=orders&error=${NO_GROUP}`,
  'workflows&workflow=orders',
  'workflows&workflow=orders&state=failed',
  'workflows&workflow=orders&tag=t7',
  'workflows&workflow=orders&key=k7&state=completed',
  'workflows&workflow=orders&tag=t7&key=k8',
  'workflows&workflow=orders&id=run-77',
  'workflows&workflow=orders&id=run-',
  'workflows&workflow=orders&since=2020-01-01T00:00Z',
  'workflows&workflow=orders&search=nobody',
  'workflows&workflow=orders&run=failed-7',
  'search&search=run-777',
  'search&search=t7',
  'search&search=nobody',
  ...['schedules', 'cron', 'outboxes', 'streams', 'sagas', 'locks', 'services', 'cells', 'actors', 'instances'],
];

const fail = (): never => {
  throw Object.assign(new Error('no stock'), { retryable: false });
};

/** Makes a few real runs and jobs, and copies them in SQL. */
async function fill(pool: pg.Pool, size: number): Promise<void> {
  await using shared = postgres(pool, { onWarning: () => {} });
  await shared.prepare();
  const orders = shared.workflow('orders', async (_, fails: boolean) => fails && fail());
  await orders.start('model', false);
  await Promise.all(Array.from({ length: FAILED_RUNS }, (_, n) => orders.start(`failed-${n}`, true)));
  await orders.work({ concurrentMax: 50 }).stopWhenEmpty();
  await orders.find();
  const emails = shared.queue<{ to: string; fails: boolean }>('emails');
  const add = (fails: boolean): Promise<string> => emails.add({ to: 'ann@example.com', fails });
  const finished = { completed: await add(false), dead: await add(true) };
  await emails.work(({ data }) => data.fails && fail()).stopWhenEmpty();
  const models = { ...finished, waiting: await add(false) };

  const filler = await pool.connect();
  await filler.query(
    `set session_replication_role = replica; set work_mem = '256MB'; set maintenance_work_mem = '512MB'`,
  );
  const { rows } = await filler.query(`select pg_get_indexdef('quorate_queue_list_term'::regclass) as definition`);
  await filler.query('drop index quorate_queue_list_term');
  await filler.query(COPY_RUN, [0, size]);
  for (const state of ['completed', 'dead', 'waiting'] as const)
    await filler.query(COPY_JOB, [models[state], Math.round(size * JOBS[state])]);
  await filler.query(rows[0].definition);
  await filler.query('vacuum analyze');
  filler.release(true);
}

export async function benchDashboard(
  { runs, size, minutes }: { readonly runs: number; readonly size: number; readonly minutes: number },
  print: (text: string) => void,
): Promise<number> {
  const server = await startPostgres();
  if (server === undefined) {
    print('bench: PostgreSQL is not installed');
    return 2;
  }
  const pool = new pg.Pool({ connectionString: `postgres://postgres@127.0.0.1:${server.port}/postgres` });
  await fill(pool, size);
  const shared = postgres(pool, { onWarning: () => {} });
  await fillStatistics(shared, minutes);
  await pool.query('vacuum analyze');
  const handler = dashboard(shared, { authorize: () => true });
  print(
    `${size.toLocaleString('en-US')} runs, as many jobs, and a month of statistics for ${QUEUES} queues.\nTarget: ${TARGET_MS} ms.\n\n  first  median  page`,
  );
  let slowestMs = 0;
  for (const page of PAGES) {
    const times: number[] = [];
    while (times.length < runs) {
      const startedAt = performance.now();
      const request = new Request(`http://localhost/?api=view&section=${page}`, {
        headers: { 'x-quorate-dashboard': '1' },
      });
      const response: Response = await handler(request);
      const text = await response.text();
      times.push(performance.now() - startedAt);
      if (!response.ok || /Not (checked|searched)/.test(text)) throw new Error(`${page}: ${text.slice(0, 300)}`);
    }
    slowestMs = Math.max(slowestMs, ...times);
    print(`${[times[0]!, median(times)].map((ms) => ms.toFixed(0).padStart(7)).join(' ')}  ${page}`);
  }
  print(`\nThe slowest response took ${slowestMs.toFixed(0)} ms.`);
  await shared.close();
  await pool.end();
  await server.stop();
  return 0;
}
