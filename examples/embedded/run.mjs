// `node run.mjs` starts an application of three Node.js processes. One reports that it is the leader, and all three
// print the same greeting. They then take fifteen consecutively numbered turns under a lock, and exit.

import { fork } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const directory = mkdtempSync(join(tmpdir(), 'quorate-embedded-'));
const app = fileURLToPath(new URL('./app.mjs', import.meta.url));
const children = ['a', 'b', 'c'].map((name) => fork(app, [name, directory, ...process.argv.slice(2)]));
const ended = children.map((child) => new Promise((resolve) => child.once('exit', (status) => resolve(status ?? 1))));
const done = children.map((child) => new Promise((resolve) => child.once('message', () => resolve())));

// Wait until all processes have finished, or one exits early.
await Promise.race([Promise.all(done), ...ended]);
for (const child of children) child.kill('SIGTERM');
const statuses = await Promise.all(ended);
rmSync(directory, { recursive: true });
process.exitCode = statuses.every((status) => status === 0) ? 0 : 1;
