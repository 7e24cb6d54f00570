import { describe, test } from 'vitest';
import { surviveFaults, TOTALS } from '../crashes/stream-survival.fixture.ts';
import { openApplication } from './database.fixture.ts';

describe('a stream on SQLite', () => {
  test('has an exact projection while its consumers are killed and stopped', async () => {
    const { db, path, shared } = await openApplication();
    for (const statement of TOTALS) db.exec(statement);
    await surviveFaults({
      stream: shared.stream('survival'),
      transactions: 'sync',
      connect: `import { sqlite } from '@quorate/engines/sqlite';
        const shared = sqlite(${JSON.stringify(path)});`,
      query: async (sql) => db.prepare(sql).all() as never,
    });
  }, 300_000);
});
