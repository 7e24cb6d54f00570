import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createNodeEnv } from '../index.ts';

test.skipIf(process.platform === 'win32')('files and directories are accessible only to their owner', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-privacy-'));
  const env = createNodeEnv();
  try {
    const file = await env.disk.open(join(directory, 'log'), 'create');
    await file.close();
    expect(statSync(join(directory, 'log')).mode & 0o777).toBe(0o600);
  } finally {
    env[Symbol.dispose]();
    rmSync(directory, { recursive: true });
  }
});
