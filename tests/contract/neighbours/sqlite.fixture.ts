import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { onTestFinished } from 'vitest';

/** Returns a SQLite database that is deleted when the test has finished. */
export function temporaryDatabase(): DatabaseSync {
  const directory = mkdtempDisposableSync(join(tmpdir(), 'quorate-neighbours-'));
  const db = new DatabaseSync(join(directory.path, 'app.db'), { timeout: 5000 });
  onTestFinished(() => {
    db.close();
    directory.remove();
  });
  return db;
}
