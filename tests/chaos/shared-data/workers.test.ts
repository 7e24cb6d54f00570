/** Starts two `node:cluster` workers on the same port. pm2 runs multiple processes the same way. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../free-ports.ts';

const PROGRAM = `
import cluster from 'node:cluster';
import { startNode } from ${JSON.stringify(new URL('../../../packages/quorate/src/index.ts', import.meta.url))};
if (cluster.isPrimary) {
  const said = [];
  while (said.length < 2) said.push(await new Promise((resolve) => cluster.fork().once('message', resolve)));
  console.log(said.join());
  process.exit();
}
const started = startNode({ core: false, port: Number(process.argv[2]), seeds: [] });
process.send(await started.then(() => 'listens', ({ code }) => code));
`;

test('a node:cluster worker gets address-in-use for a port that another worker holds', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-workers-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'main.mjs');
  writeFileSync(file, PROGRAM);
  const { stdout } = await promisify(execFile)(process.execPath, [file, String(await freePorts(1))]);
  expect(stdout).toBe('listens,address-in-use\n');
});
