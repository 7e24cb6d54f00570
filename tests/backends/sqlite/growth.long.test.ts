import type { Backend } from '@quorate/engines';
import { sqlite } from '@quorate/engines/sqlite';
import { expect, onTestFinished, test } from 'vitest';
import { realEnv } from '../../contract/trial.fixture.ts';
import { excessiveGrowth } from '../../growth/growth.fixture.ts';
import { Driver, newPath } from './database.fixture.ts';

test('no operation costs more than its work on SQLite', async () => {
  /** The statements that have run, and the rows that they have returned. */
  let work = 0;
  const db = new Driver(':memory:');
  const statement = Object.getPrototypeOf(db.prepare('select 1'));
  for (const method of ['all', 'get', 'run']) {
    const original = statement[method];
    onTestFinished(() => void Object.assign(statement, { [method]: original }));
    statement[method] = function (this: unknown, ...args: unknown[]) {
      const result = original.apply(this, args);
      work += 1 + (Array.isArray(result) ? result.length : 0);
      return result;
    };
  }
  const grown = await excessiveGrowth({
    async withSite(_name, use) {
      const path = newPath();
      const open = () => sqlite(path, { synchronous: 'normal', onWarning() {} });
      await using prepared = open();
      await prepared.prepare();
      await use({ env: realEnv, connect: () => open().backend as Backend<unknown>, totals: async () => ({ work }) });
    },
  });
  expect(work).toBeGreaterThan(0);
  expect(grown).toEqual([]);
});
