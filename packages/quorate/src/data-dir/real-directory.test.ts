import { mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { realDirectory } from './real-directory.ts';

test('resolves symbolic links in the path of a directory that does not exist yet', () => {
  const shared = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-links-')));
  onTestFinished(() => rmSync(shared, { recursive: true }));
  symlinkSync(shared, join(shared, 'release'), 'junction');
  expect(realDirectory(join(shared, 'release', 'data', 'a'))).toBe(join(shared, 'data', 'a'));
});
