import { mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { realDirectory } from './real-directory.ts';

test('a directory that is still to be made is named without the link before it', () => {
  const shared = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-links-')));
  onTestFinished(() => rmSync(shared, { recursive: true }));
  symlinkSync(shared, join(shared, 'release'), 'junction');
  expect(realDirectory(join(shared, 'release', 'data', 'a'))).toBe(join(shared, 'data', 'a'));
});
