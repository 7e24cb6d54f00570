/** `QUORATE_RELEASE_DIR` is a built checkout of the last release, which `.ci/full` provides. */
import { DatabaseSync } from 'node:sqlite';
import { openBackend } from '@quorate/engines';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import pg from 'pg';
import { describe, expect, test } from 'vitest';
import { CHECKOUT, callOf, Deployment, OTHER_BACKENDS, sqlBackends } from './deployment.fixture.ts';

const release = process.env['QUORATE_RELEASE_DIR'];
const SQL_BACKENDS = sqlBackends();
const TIMEOUT_MS = 300_000;

/** On the others, an old process can still add work in its own format, which the new ones read. */
const REJECTS_ALL_CALLS = ['PostgreSQL', 'MariaDB', 'MySQL', 'Redis'];

describe.each([...SQL_BACKENDS, ...OTHER_BACKENDS])('$name', ({ name, isInstalled, start }) => {
  test.skipIf(release === undefined || !isInstalled)(
    'a process of the last release that runs through the upgrade does no damage',
    async () => {
      const url = await start();
      const deployment = new Deployment(url);
      const old = await deployment.start('old', release!);
      await deployment.untilBusy('old');
      const upgraded = await Promise.all(['a', 'b'].map((each) => deployment.start(each, CHECKOUT)));
      for (const each of ['a', 'b']) await deployment.untilBusy(each);

      const seen = deployment.entries({ process: 'old' }).length;
      await deployment.untilBusy('a');
      // The old workers stay, and must keep no work from the new ones.
      await Promise.all([old, ...upgraded].map((each) => each.quiet()));
      await deployment.untilDone();
      if (REJECTS_ALL_CALLS.includes(name)) {
        const later = deployment.entries({ process: 'old' }).slice(seen);
        const facts = new Set(later.map(({ kind, fact }) => `${kind} ${fact}`));
        expect(facts).toEqual(new Set(['job rejected', 'event rejected', 'run rejected']));
      }

      const effects = deployment.effects();
      const rejected = deployment.entries({ fact: 'rejected' }).filter((call) => effects.has(callOf(call)));
      // On MySQL a signal takes several statements, and the guard can come between those of the one in flight.
      const isInterrupted = url.startsWith('mysql:') && rejected[0]?.kind === 'signal';
      expect(rejected.slice(isInterrupted ? 1 : 0)).toEqual([]);
      expect(deployment.entries({ fact: 'rejected' }).filter(({ process }) => process !== 'old')).toEqual([]);
      // As after a crash, a new process repeats what the old one had begun and could not complete.
      const repeated = [...effects.values()].filter((list) => list.length > 1);
      for (const list of repeated)
        expect(
          list.map(({ process }) => process === 'old'),
          callOf(list[0]!),
        ).toEqual([true, false]);

      await using shared = await openBackend(url, { onWarning() {} });
      const stored = (await Array.fromAsync(shared.stream('events').read())).map(({ body }) => `event ${body}`);
      expect(stored.sort()).toEqual([...effects.keys()].filter((call) => call.startsWith('event ')).sort());
      const completed = [...effects.keys()].filter((call) => call.startsWith('job ')).length;
      await expect
        .poll(() => shared.queue('jobs').counts(), { timeout: 60_000 })
        .toMatchObject({ completed, waiting: 0, running: 0, dead: 0 });
      if (name !== 'Redis')
        await expect(deployment.start('restarted', release!)).rejects.toThrow('upgrade this process');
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
      expect(deployment.entries().filter(({ fact }) => fact === 'rejected' || fact === 'unknown')).toEqual([]);
      expect([...deployment.effects().values()].filter((list) => list.length > 1)).toEqual([]);
    },
    TIMEOUT_MS,
  );
});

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
