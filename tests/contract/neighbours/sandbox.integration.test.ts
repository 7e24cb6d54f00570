/** The sandbox accepts what production accepts. tests/packaging/orms.long.test.ts runs the ORMs themselves in it. */
import { PGlite } from '@electric-sql/pglite';
import type { Coordinator } from '@quorate/engines';
import { toKysely } from '@quorate/engines/orms';
import type { PgClient } from '@quorate/engines/postgres';
import { sandbox } from '@quorate/engines/testing';
import { afterAll, describe, expect, test } from 'vitest';
import { FEATURES } from '../features.fixture.ts';
import { CARRIERS } from '../values.fixture.ts';

const db = new PGlite();
afterAll(() => db.close());

// It needs an HTTP server of its own, and no coordinator.
test.each(FEATURES.filter(({ name }) => name !== 'cells'))('$name run in it', async (feature) => {
  await using box = sandbox({ sql: db, ioMaxMs: 0 });
  const handled = Promise.withResolvers<string>();
  const until = async (condition: () => unknown): Promise<void> => {
    while (!(await condition()));
  };
  const shared = box.instance() as unknown as Coordinator;
  const { submit } = await box.result(feature.start({ shared, name: 'name', handle: handled.resolve, until }));
  expect((await box.result(Promise.all([handled.promise, submit('input')])))[0]).toBe('input');
});

test.each(CARRIERS)('$name keep their types in it', async ({ store, load }) => {
  await using box = sandbox({ sql: db, ioMaxMs: 0 });
  const [writer, reader] = [box.instance(), box.instance()] as unknown as [Coordinator, Coordinator];
  await box.result(store(writer, 'name', { at: new Date(0) }));
  expect(await box.result(load(reader, 'name'))).toEqual({ at: new Date(0) });
});

type Work = (tx: PgClient) => Promise<unknown>;

/** The type of `shared` is that of an application on `pg`. */
const TRANSACTIONS: Record<string, (shared: Coordinator<PgClient>, work: Work) => Promise<unknown>> = {
  'shared.transaction()': (shared, work) => shared.transaction(work),
  'once()': (shared, work) => shared.once('key', work),
  async 'job.transaction()'(shared, work) {
    const queue = shared.queue('queue');
    queue.work((job) => job.transaction(work));
    return queue.result(await queue.add(null));
  },
  async 'wf.transaction()'(shared, work) {
    const workflow = shared.workflow('workflow', (wf) => wf.transaction('step', work));
    workflow.work();
    await workflow.start('id');
    return workflow.result('id');
  },
  async 'batch.transaction()'(shared, work) {
    const stream = shared.stream('stream');
    await stream.append([{ key: 'key', body: null }]);
    return new Promise((resolve) =>
      stream.consumeBatches('group', async (_events, batch) => resolve(await batch.transaction(work))),
    );
  },
};

/** The forms in which the ORMs of the manual call a client of `pg`. */
async function likeOrms(tx: PgClient): Promise<unknown> {
  const client = await toKysely(tx).connect();
  const text = 'select $1::int as total';
  const types = { getTypeParser: () => (raw: string) => `raw ${raw}` };
  const results = [
    await client.query(text, [1]),
    await client.query({ text, rowMode: 'array', types }, [2]),
    await new Promise((resolve) =>
      client.query({ text, values: [3] }, (_: unknown, result: unknown) => resolve(result)),
    ),
    (await client.query('select 0; select 4 as total'))[1],
  ];
  client.release();
  return results.map(({ rows, rowCount, command }) => [rows[0], rowCount, command]);
}

describe('a tx takes the calls of a pg client', () => {
  test.each(Object.entries(TRANSACTIONS))('%s', async (_name, transaction) => {
    await using box = sandbox({ sql: db });
    const rows = [{ total: 1 }, ['raw 2'], { total: 3 }, { total: 4 }];
    expect(await box.result(transaction(box.instance(), likeOrms))).toEqual(rows.map((row) => [row, 1, 'SELECT']));
  });
});

test('a transaction that does not hold back the other queries of PGlite, as on its socket server, commits its writes', async () => {
  await using box = sandbox({ sql: db });
  const queue = (box.instance() as Coordinator<PgClient>).queue<string>('queue');
  const tx = { query: (text: string, values?: unknown[]) => db.query(text, values) } as unknown as PgClient;
  for (const end of ['rollback', 'commit']) {
    await db.exec('begin');
    await queue.add(end, { tx });
    await db.exec('savepoint later');
    await queue.add('undone', { tx });
    await db.exec(`rollback to later; ${end}`);
  }
  expect((await queue.list('waiting')).jobs.map(({ data }) => data)).toEqual(['commit']);
});
