import { once } from 'node:events';
import type { PostgresClient } from '@quorate/engines/postgres';
import { postgresCellStore } from '@quorate/services/cells';
import postgresJs from 'postgres';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { COMMAND } from '../../../tools/test/command.ts';
import { quorate } from '../../chaos/quorate-command.ts';
import { Example, otherThan } from './example.fixture.ts';
import { storeCases } from './stores.fixture.ts';

const example = new Example();
beforeAll(() => example.start());
afterAll(() => example.stop());

describe('the store of a cell with pg', () => {
  storeCases<PostgresClient>('pg', () => ({
    pool: example.poolOf('a'),
    storeIn: (table) => postgresCellStore(example.poolOf('a'), { table: `public.${table}` }),
    async transaction(work) {
      const tx = await example.poolOf('a').connect();
      await tx.query('begin isolation level repeatable read');
      await work(tx, (sql) => tx.query(sql)).finally(() => tx.query('rollback').finally(() => tx.release()));
    },
  }));
});

describe('the store of a cell with postgres.js', () => {
  let sql: postgresJs.Sql;
  beforeAll(() => {
    sql = postgresJs(example.urlOf('a'));
  });
  afterAll(() => sql.end());
  storeCases<PostgresClient>('js', () => ({
    pool: sql,
    storeIn: (table) => postgresCellStore(sql, { table }),
    transaction: (work) => sql.begin('isolation level repeatable read', (tx) => work(tx, (text) => tx.unsafe(text))),
  }));
});

// These run in order, and the last ones stop servers.
describe('two cells on PostgreSQL', () => {
  const tenantIn = async (cell: string): Promise<string> => {
    for (let at = 0; ; at++) if ((await example.control.locate(`t${at}`)) === cell) return `t${at}`;
  };

  test('a tenant moves under write load', async () => {
    const to = otherThan(await example.control.locate('acme'));
    await example.underLoad('acme', async () => {
      const { status, out, err } = await example.cells(['move', 'acme', to]);
      expect([status, out], err).toEqual([0, expect.stringMatching(/moved, paused for \d+ ms\ntenant acme is in/)]);
      expect(err).toMatch(/copying\n.*fencing\n.*catching-up\n.*cutting-over\n/s);
    });
    expect((await example.cells(['status'])).out).toMatch(new RegExp(`^${to} +\\S+ +active +1 +2 +1$`, 'm'));
  });

  test('Ctrl-C rolls back a move that has paused its tenant', async () => {
    const from = await example.control.locate('acme');
    await example.underLoad('acme', async () => {
      const { child } = await example.spawn([COMMAND, 'cells', 'move', 'acme', otherThan(from)], /catching-up/, 'hang');
      child.kill('SIGINT');
      expect(await once(child, 'exit')).toEqual([130, null]);
    });
    expect(await example.control.locate('acme')).toBe(from);
  });

  test('an unknown cell is a usage error', async () => {
    expect(await example.cells(['move', 'acme', 'x'])).toMatchObject({
      status: 2,
      err: expect.stringContaining("there is no cell 'x': the cells are a, b"),
    });
  });

  test('so is a proxy flag for the other mode', async () => {
    const { status, err } = await quorate(['proxy', '--cells', '--tenant-path', '/', '--service', 'shop']);
    expect([status, err]).toEqual([2, 'quorate: --service cannot be combined with --cells\n']);
  });

  test("killing a cell does not affect the other cell's tenants, nor does an outage of the control plane", async () => {
    const [doomed, spared] = [await tenantIn('a'), await tenantIn('b')];
    await example.underLoad(spared, async () => {
      await Promise.all(example.apps.a.map((app) => app.kill('SIGKILL') && once(app, 'exit')));
      for (let count = 0; count < 20; count++) expect(await example.post(doomed, 'lost')).toBe(502);
    });
    await example.controlServer.kill('SIGQUIT');
    expect(await example.post(spared, 'with the table in memory')).toBe(200);
    await example.restartRouter();
    expect(await example.post(spared, 'with the table from disk')).toBe(200);
    // A Redis client, unlike a PostgreSQL pool, connects when it is created. Nothing listens on this port now.
    await example.restartRouter(`redis://127.0.0.1:${example.controlServer.port}`);
    expect(await example.post(spared, 'without a client')).toBe(200);
  });
});
