import { mkdir, mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';

/** Creates a temporary directory in which only the given package is installed. It is removed when the test ends. */
export async function applicationWith(name: string): Promise<string> {
  const cwd = await mkdtemp(join(tmpdir(), 'quorate-application-'));
  onTestFinished(() => rm(cwd, { recursive: true }));
  await mkdir(join(cwd, 'node_modules'));
  const installed = fileURLToPath(new URL(`../../../node_modules/${name}`, import.meta.url));
  await symlink(installed, join(cwd, 'node_modules', name.replace(/-\d$/, '')));
  return cwd;
}
