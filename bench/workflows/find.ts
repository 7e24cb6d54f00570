/** Times `find()` among few runs and among many. The runs are copies of real ones, made in SQL. */

import pg from 'pg';
import { postgres } from 'quorate/engines/postgres';
import { median } from '../core/report.ts';

/** The runs that the queries look for. They are the oldest, so a scan would have to pass all the others. */
const WANTED = 100;
const SAMPLES = 51;

const QUERIES = {
  tag: { tag: 'tenant:wanted' },
  key: { key: 'wanted' },
  state: { state: 'failed' },
} as const;

/** Copies the job of the run `model`, and stores the terms as `backends/postgres/queues/job-index.ts` does. */
export const FILL = `with model as (
  select job.*, left(record, 16) as prefix from quorate_queue_job job join quorate_queue_list using (id)
  where data ->> 'id' = 'model' and list = 'term' limit 1
), copies as (
  insert into quorate_queue_job (id, queue, state, due_at, priority, key, key_slots, size, data, result, version, named, terms)
  select left(md5(n::text), 24), queue, state, due_at - n * interval '1 ms', priority, 'k' || n % 1000, key_slots, size,
    replace(data::text, '"model"', '"run-' || n || '"')::json, result, version, named,
    'all id:run-' || n || ' tag:t' || n % 1000 || ' key:k' || n % 1000
  from model, generate_series($1::int, $2::int - 1) n order by 1
  returning id, seq, terms, (extract(epoch from added_at) * 1000000)::bigint as us
) insert into quorate_queue_list (id, list, position, record)
select id, 'term', n, (select prefix from model) || term || '/' || lpad(to_hex(us / 1000), 14, '0')
  || lpad(to_hex(us % 1000), 3, '0') || lpad(to_hex(seq), 14, '0') || id
from copies, unnest(string_to_array(terms, ' ')) with ordinality as listed (term, n)`;

export async function benchFind(url: string, sizes: readonly number[], print: (text: string) => void): Promise<void> {
  const pool = new pg.Pool({ connectionString: url });
  const shared = postgres(pool, { onWarning: () => {} });
  await shared.prepare();
  const orders = shared.workflow('orders', async (_, fails: boolean) => {
    if (fails) throw new Error('no stock');
  });
  const worker = orders.work();
  const ids = Array.from({ length: WANTED }, (_, n) => `wanted-${n}`);
  for (const id of ids)
    await orders.start(id, true, { key: 'wanted', keyConcurrentMax: WANTED, tags: ['tenant:wanted'] });
  await orders.start('model', false);
  await Promise.allSettled([...ids, 'model'].map((id) => orders.result(id)));
  await worker.stop();

  // The copies skip the checks of the foreign key, and their terms are indexed afterwards.
  const filler = await pool.connect();
  await filler.query(
    `set session_replication_role = replica; set work_mem = '256MB'; set maintenance_work_mem = '512MB'`,
  );
  const { rows } = await filler.query(`select pg_get_indexdef('quorate_queue_list_term'::regclass) as definition`);
  const firstMs = new Map<string, number>();
  let count = WANTED + 1;
  for (const size of sizes) {
    await filler.query('drop index quorate_queue_list_term');
    await filler.query(FILL, [count, size]);
    await filler.query(rows[0].definition);
    await filler.query('vacuum analyze');
    await filler.query('checkpoint');
    count = size;
    for (const [name, query] of Object.entries(QUERIES)) {
      const times: number[] = [];
      while (times.length < SAMPLES) {
        const startedAt = performance.now();
        const { runs } = await orders.find(query);
        times.push(performance.now() - startedAt);
        if (runs.length !== WANTED) throw new Error(`find() by ${name} returned ${runs.length} runs`);
      }
      const ms = median(times);
      const ratio = firstMs.has(name) ? `, ${(ms / firstMs.get(name)!).toFixed(2)}× (target: at most 2×)` : '';
      if (!firstMs.has(name)) firstMs.set(name, ms);
      print(`Quorate, find() by ${name} among ${size.toLocaleString('en-US')} runs: ${ms.toFixed(2)} ms${ratio}`);
    }
  }
  filler.release(true);
  await shared.close();
  await pool.end();
}
