import { existsSync, readFileSync } from 'node:fs';
import { sqlite } from '@quorate/engines/sqlite';
import { test } from 'vitest';
import { expectNoPlainText } from '../contract/plain-text.fixture.ts';
import { type Connection, realEnv } from '../contract/trial.fixture.ts';
import { newPath } from './database.fixture.ts';

test('with a codec, the files of SQLite contain no value and no error in plain text', async () => {
  const path = newPath();
  await using prepared = sqlite(path);
  await prepared.prepare();
  const connect = (): Connection => ({ backend: sqlite(path).backend as never });
  const files = (): string[] => [path, `${path}-wal`].filter((file) => existsSync(file));
  const dump = async (): Promise<Buffer> => Buffer.concat(files().map((file) => readFileSync(file)));
  await expectNoPlainText({ env: realEnv, connect }, [], dump);
});
