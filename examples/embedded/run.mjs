// `node run.mjs` starts an application of three Node.js processes. One reports that it is the leader, and all three
// print the same greeting. They then take fifteen consecutively numbered turns under a lock, count three visits, and
// shut down. Their backup is verified at the end.

import { execFileSync, fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const pathOf = (relative) => fileURLToPath(new URL(relative, import.meta.url));
const directory = mkdtempSync(join(tmpdir(), 'quorate-embedded-'));
/** The same as `npx quorate`. */
const quorate = (...words) =>
  execFileSync(process.execPath, [pathOf('../../packages/quorate/bin/quorate.js'), ...words], { cwd: directory });

try {
  quorate('certs', 'a=127.0.0.1', 'b=127.0.0.1', 'c=127.0.0.1');
  const env = {
    ...process.env,
    CERTS: join(directory, 'certs'),
    ROOT_PASSWORD: randomUUID(),
    APP_PASSWORD: randomUUID(),
  };
  const start = (name) => fork(pathOf('./app.mjs'), [name, directory, ...process.argv.slice(2)], { env });
  const children = ['a', 'b', 'c'].map(start);
  const ended = children.map((child) => new Promise((resolve) => child.once('exit', (status) => resolve(status ?? 1))));
  const done = children.map((child) => new Promise((resolve) => child.once('message', () => resolve())));

  // Wait until all processes have finished, or one exits early.
  await Promise.race([Promise.all(done), ...ended]);
  for (const child of children) child.kill('SIGTERM');
  if ((await Promise.all(ended)).some((status) => status !== 0)) throw new Error('a process has failed');
  process.stdout.write(quorate('backup', 'quorate.backup', '--verify'));
} finally {
  rmSync(directory, { recursive: true });
}
