import { describe, expect, test } from 'vitest';
import { RUNS, runWithFaults } from '../crashes/workflow-survival.fixture.ts';
import { column, openApplication, startProcess } from './database.fixture.ts';

describe('workflows on SQLite', () => {
  test('2,000 runs survive killed workers and a rolling deployment, and book once each', async () => {
    const { shared, db, path } = await openApplication();
    db.exec('create table bookings (n integer)');
    await runWithFaults({
      shared,
      book: `(tx, n) => void tx.prepare('insert into bookings values (?)').run(n)`,
      start: (program) => startProcess(`const shared = sqlite(connect(), { onWarning() {} });${program}`, path),
    });
    expect(column(db, 'select n from bookings order by n')).toEqual([...Array(RUNS).keys()]);
  });
});
