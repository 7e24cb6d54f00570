/** Deleting or cancelling work reaches all of it. */
import { PGlite } from '@electric-sql/pglite';
import type { AdminWorkflow, Coordinator } from '@quorate/engines';
import { postgres } from '@quorate/engines/postgres';
import { sqlite } from '@quorate/engines/sqlite';
import { afterAll, describe, expect, test } from 'vitest';
import { ERASURES, MARKER } from './erasure.fixture.ts';
import { temporaryDatabase } from './sqlite.fixture.ts';

test.each(Object.entries(ERASURES))('no table keeps a part of %s', async (_name, store) => {
  const db = temporaryDatabase();
  await using shared = sqlite(db, { onWarning() {} });
  await shared.prepare();
  const tablesWithMarker = (): unknown[] =>
    db
      .prepare(`select name from sqlite_schema where type = 'table'`)
      .all()
      .map(({ name }) => name)
      .filter((name) =>
        db
          .prepare(`select * from "${name}"`, { readBigInts: true })
          .all()
          .flatMap(Object.values)
          .some((value) => Buffer.from(value instanceof Uint8Array ? value : `${value}`).includes(MARKER)),
      );
  const erase = await store({
    shared: shared as unknown as Coordinator,
    signalInTransaction: (name, id) =>
      shared.transaction(() =>
        shared.within(db).signal(
          shared.workflow(name, async () => {}),
          id,
          'address',
          MARKER,
        ),
      ),
  });
  expect(tablesWithMarker()).not.toEqual([]);
  await erase();
  await expect.poll(tablesWithMarker, { timeout: 3000 }).toEqual([]);
});

describe('on PostgreSQL', () => {
  const db = new PGlite();
  afterAll(() => db.close());
  let count = 0;

  async function open() {
    const shared = postgres(db, { onWarning() {} });
    await shared.prepare();
    return Object.assign(shared, { unique: `name${++count}` });
  }

  const STOPS: Record<string, (runs: Pick<AdminWorkflow, 'cancelAll' | 'cancel' | 'terminate'>) => Promise<unknown>> = {
    'cancelAll()': async (runs) => (await runs.cancelAll({ idPrefix: 'acme/' })) === 1,
    'cancel()': (runs) => runs.cancel('acme/1'),
    'terminate()': (runs) => runs.terminate('acme/1'),
  };

  describe.each(Object.entries(STOPS))('%s reaches a committed start that no worker has seen', (_name, stop) => {
    test.each(['SQL', 'startWith'])('from %s', async (source) => {
      await using shared = await open();
      const workflow = shared.workflow(shared.unique, async (_wf, _input: null) => 'charged');
      for (const id of ['acme/1', 'other/1']) {
        if (source === 'SQL') await db.query('select quorate_start_run($1, $2)', [shared.unique, id]);
        else await db.transaction((tx) => workflow.signal(id, 'go', 1, { tx, startWith: null }));
      }
      expect(await stop(workflow)).toBe(true);
      const states = async () => [(await workflow.get('acme/1'))?.state, (await workflow.get('other/1'))?.state];
      workflow.work();
      await expect
        .poll(states, { timeout: 30_000 })
        .toEqual([expect.stringMatching(/cancelled|terminated/), 'completed']);
    });
  });

  test('a repeated start from SQL does not bring back a deleted run', async () => {
    await using shared = await open();
    const runs = shared.admin.workflow(shared.unique);
    await runs.start('id');
    await runs.terminate('id');
    await db.query('select quorate_start_run($1, $2)', [shared.unique, 'id']);
    expect([await runs.delete('id'), await runs.get('id')]).toEqual([true, undefined]);
  });

  test.each(['delete', 'deleteAll'] as const)(
    'only deleteAll() erases a refused job from SQL: %s()',
    async (method) => {
      await using shared = await open();
      const queue = shared.queue(shared.unique);
      const deadCount = async () => (await shared.admin.queue(`quorate/intake/${queue.name}`).counts()).dead;
      await queue.add(1, { id: 'id', delayMs: 60_000 });
      await db.query(`select quorate_add_job($1, '2', 'id')`, [queue.name]);
      queue.work(() => {});
      await expect.poll(deadCount, { timeout: 30_000 }).toBe(1);
      await (method === 'delete' ? queue.delete('id') : queue.deleteAll());
      // The refused job is other work, which can be redriven once its id is free.
      expect(await deadCount()).toBe(method === 'delete' ? 1 : 0);
    },
  );
});
