import { execFile } from 'node:child_process';
import { mkdtempDisposable, readFile, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { examplesIn } from '../../tools/docs/readme-examples.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PAGE = 'docs/start/quick-start.md';

test('the programs and the signal of the quick start print what it says', async () => {
  const page = await readFile(join(ROOT, PAGE), 'utf8');
  const [job, order] = examplesIn(PAGE, page);
  const signal = /^npx quorate (workflows signal .+)$/m.exec(page)![1]!.split(' ');
  await using project = await mkdtempDisposable(join(tmpdir(), 'quorate-quick-start-'));
  await symlink(join(ROOT, 'node_modules'), join(project.path, 'node_modules'), 'junction');
  await writeFile(join(project.path, 'job.mjs'), job!.code);
  await writeFile(join(project.path, 'order.mjs'), order!.code);
  const node = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(process.execPath, args, { cwd: project.path })).stdout;

  expect(await node('job.mjs')).toBe('welcome sent to ann@example.com\n');
  expect(await node('order.mjs')).toBe('reserved\nwaiting\n');
  await node(join(ROOT, 'packages/quorate/bin/quorate.js'), ...signal);
  expect(await node('order.mjs')).toBe('shipped\ncompleted\n');
});
