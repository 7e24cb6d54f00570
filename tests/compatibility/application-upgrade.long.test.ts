/** `QUORATE_RELEASE_DIR` is a built checkout of the last release, which `.ci/full` provides. */
import { DatabaseSync } from 'node:sqlite';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import pg from 'pg';
import { describe, expect, test } from 'vitest';
import { CHECKOUT, Deployment, type Entry, OTHER_BACKENDS, sqlBackends } from './deployment.fixture.ts';

const release = process.env['QUORATE_RELEASE_DIR'];
const SQL_BACKENDS = sqlBackends();
const TIMEOUT_MS = 600_000;

describe.each([...SQL_BACKENDS, ...OTHER_BACKENDS])('$name', (backend) => {
  test.skipIf(release === undefined || !backend.isInstalled)(
    'a deployment rolls forward from the last release and back',
    async () => {
      const deployment = new Deployment(await backend.start());
      const old = await deployment.start('old', release!);
      await deployment.untilBusy('old');

      const upgraded = await deployment.start('new', CHECKOUT);
      for (const each of ['old', 'new']) await deployment.untilBusy(each);
      await old.close();
      await deployment.untilBusy('new');
      await expect.poll(() => handlerOf(deployment, 'saga old handover'), { timeout: 60_000 }).toBe('new');

      const back = await deployment.start('back', release!);
      for (const each of ['new', 'back']) await deployment.untilBusy(each);
      await upgraded.close();
      await deployment.untilBusy('back');
      await back.quiet();
      await deployment.untilDone();
      await back.close();

      expect(handlerOf(deployment, 'saga new handover')).toBe('back');
      expectExactLedger(deployment);
      const idsOf = (kind: Entry['kind']): string[] => deployment.entries({ kind, fact: 'effect' }).map(({ id }) => id);
      expect(idsOf('quota')).toHaveLength(40);
      // Each process must have run work of every feature, or the rest proves little.
      const kinds = ['job', 'event', 'run', 'signal', 'trigger', 'saga', 'tick', 'count'];
      if (SQL_BACKENDS.includes(backend)) kinds.push('message');
      for (const process of ['old', 'new', 'back'])
        expect(deployment.entries({ process, fact: 'effect' }).map(({ kind }) => kind)).toEqual(
          expect.arrayContaining(kinds),
        );

      const totalOf = (kind: Entry['kind']) => ({ added: idsOf(kind).length, completed: idsOf(kind).length });
      const errors = idsOf('job').filter((id) => id.endsWith('7')).length;
      const totals = { jobs: totalOf('job'), runs: totalOf('signal'), events: totalOf('event'), errors };
      for (const checkout of [release!, CHECKOUT])
        expect(await deployment.statistics(checkout), checkout).toEqual(totals);
    },
    TIMEOUT_MS,
  );
});

describe.each(SQL_BACKENDS)('$name', ({ isInstalled, start }) => {
  test.skipIf(!isInstalled)(
    'a deployment rolls forward and back across an additive migration',
    async () => {
      const url = await start();
      const deployment = new Deployment(url);
      const hook = `${import.meta.dirname}/programs/deployment/additive-release.mjs`;
      const later = ['--import', hook];
      const first = await deployment.start('first', CHECKOUT);
      await deployment.untilBusy('first');
      const before = await schemaOf(url);

      const forward = await deployment.start('forward', CHECKOUT, later);
      const migrated = await schemaOf(url);
      expect(migrated.version).toBe(before.version + 1);
      for (const each of ['first', 'forward']) await deployment.untilBusy(each);
      await first.close();

      const back = await deployment.start('back', CHECKOUT);
      for (const each of ['forward', 'back']) await deployment.untilBusy(each);
      await forward.close();
      await back.quiet();
      await deployment.untilDone();

      expect(await schemaOf(url)).toEqual(migrated);
      expectExactLedger(deployment);
    },
    TIMEOUT_MS,
  );
});

const handlerOf = (deployment: Deployment, call: string): string | undefined =>
  deployment.effects().get(call)?.[0]?.process;

/** No call has failed, nothing has run twice or out of order, and no count of an actor or time of a schedule is missing. */
function expectExactLedger(deployment: Deployment): void {
  expect(deployment.entries().filter(({ fact }) => fact === 'rejected' || fact === 'unknown')).toEqual([]);
  expect([...deployment.effects().values()].filter((list) => list.length > 1)).toEqual([]);

  const ascending = (numbers: readonly number[]): number[] => numbers.toSorted((a, b) => a - b);
  /** The numbers in the ids of the effects, in their order. They are grouped by the rest of the id, and by key. */
  const seriesOf = (kind: Entry['kind'], keyOf: (n: number) => unknown): number[][] => {
    const ids = deployment.entries({ kind, fact: 'effect' }).map(({ id }) => id.split(' '));
    const groups = Map.groupBy(ids, ([owner, n]) => `${owner} ${keyOf(Number(n))}`);
    return Array.from(groups.values(), (group) => group.map(([, n]) => Number(n)));
  };
  const ordered = [
    ...seriesOf('event', (n) => n % 5),
    ...seriesOf('message', (n) => n % 5),
    ...seriesOf('job', (n) => (n % 3 === 1 ? n % 4 : `no key ${n}`)),
  ];
  expect(ordered).toEqual(ordered.map(ascending));
  for (const counts of seriesOf('count', () => '')) expect(ascending(counts)).toEqual(counts.map((_, at) => at + 1));
  const ticks = ascending(deployment.entries({ kind: 'tick' }).map(({ id }) => Date.parse(id)));
  expect(ticks).toEqual(ticks.map((_, at) => ticks[0]! + 1000 * at));
}

/** The recorded version, and on PostgreSQL how many functions have the source of the later release. */
async function schemaOf(url: string): Promise<{ version: number; functions?: number }> {
  const version = 'select max(version) as version from quorate_migration';
  if (url.startsWith('sqlite:')) {
    using db = new DatabaseSync(url.slice('sqlite:'.length), { readOnly: true, timeout: 10_000 });
    return { version: Number(db.prepare(version).get()!['version']) };
  }
  if (url.startsWith('mysql:')) {
    const connection = await createConnection(url);
    const [[row]] = await connection.query<RowDataPacket[]>(version).finally(() => connection.end());
    return { version: Number(row!['version']) };
  }
  const pool = new pg.Pool({ connectionString: url });
  const functions = `select count(*)::int from pg_proc where prosrc like '%-- later%'`;
  return (await pool.query(`select (${version}), (${functions}) as functions`).finally(() => pool.end())).rows[0];
}
