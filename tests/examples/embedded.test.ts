import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { freePorts } from '../free-ports.ts';

const script = fileURLToPath(new URL('../../examples/embedded/run.mjs', import.meta.url));

test('three processes with TLS and users elect a leader, share data, take fifteen turns under a lock and a backup', async () => {
  // The nodes use this base port plus 10, 20 and 30, and the fourth port after each.
  const [port] = await freePorts(35);
  const child = fork(script, [String(port)], {
    execArgv: [],
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (chunk: Buffer) => {
      output += chunk.toString();
    });
  }
  const status = await new Promise((resolve) => child.once('exit', resolve));
  expect(output.match(/leads, with token/g)).toHaveLength(1);
  expect(output.match(/the greeting is "hello from [abc]"/g)).toHaveLength(3);
  const turns = [...output.matchAll(/takes turn (\d+)/g)].map(([, turn]) => Number(turn)).sort((a, b) => a - b);
  expect(turns).toEqual(Array.from({ length: 15 }, (_, i) => i + 1));
  expect(output.match(/counts 3 visits/g)).toHaveLength(3);
  expect(output).toMatch(/quorate.backup is complete.*crdt +\d/s);
  expect(status, output).toBe(0);
});

test('the processes can be started by hand, without certificates and passwords', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'quorate-embedded-'));
  const [port] = await freePorts(35);
  const start = (name: string) =>
    fork(join(script, '../app.mjs'), [name, directory.path, String(port)], { execArgv: [], silent: true });
  const children = ['a', 'b', 'c'].map(start);
  const exits = children.map((child) => once(child, 'exit'));
  await Promise.race([Promise.all(children.map((child) => once(child, 'message'))), ...exits]);
  for (const child of children) child.kill('SIGTERM');
  expect((await Promise.all(exits)).map(([status]) => status)).toEqual([0, 0, 0]);
});
