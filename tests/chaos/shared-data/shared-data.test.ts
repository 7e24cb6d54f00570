/** Tests the durability of shared data when real processes are all killed at once. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, expect, test } from 'vitest';
import { freePorts } from '../../free-ports.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-shared-'));
const running: Set<ChildProcess> = new Set();
afterAll(() => {
  for (const child of running) child.kill('SIGKILL');
  rmSync(directory, { recursive: true });
});

/** Prints the stored items, then adds items forever and prints each one once it is acknowledged. */
const PROGRAM = `
import { startNode } from ${JSON.stringify(new URL('../../../packages/quorate/src/index.ts', import.meta.url))};
const [name, port, seeds, dataDir] = process.argv.slice(1);
const node = await startNode({ core: false, port: Number(port), seeds: seeds.split(','), dataDir });
const cart = node.store('carts', { type: 'set' });
console.log(JSON.stringify(await cart.get('ann')));
for (let i = 1; ; i++) {
  await cart.add('ann', name + i);
  console.log(name + i);
}
`;

/** Starts one process, and calls `onLine` with each line of its output. */
function run(name: string, port: number, ports: readonly number[], onLine: (line: string) => void): ChildProcess {
  const seeds = ports.map((each) => `127.0.0.1:${each}`).join();
  const args = ['--input-type=module', '--eval', PROGRAM, name, String(port), seeds, directory];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  running.add(child);
  createInterface(child.stdout).on('line', onLine);
  return child;
}

/**
 * Runs three processes until each has `count` acknowledged additions, then kills them. Returns what each found at
 * start-up, and all acknowledged items.
 */
async function round(nth: number, count: number): Promise<{ found: string[][]; acknowledged: string[] }> {
  const ports = await freePorts(3);
  const found: string[][] = [];
  const acknowledged: string[] = [];
  const children: ChildProcess[] = [];
  await Promise.all(
    ports.map(
      (port, at) =>
        new Promise<void>((resolve) => {
          let lines = 0;
          const onLine = (line: string): void => {
            lines += 1;
            if (lines === 1) found.push(JSON.parse(line));
            else acknowledged.push(line);
            if (lines > count) resolve();
          };
          children.push(run(`${nth}${'abc'[at]}`, port, ports, onLine));
        }),
    ),
  );
  const ended = children.map((child) => new Promise((resolve) => child.once('close', resolve)));
  for (const child of children) child.kill('SIGKILL');
  await Promise.all(ended);
  for (const child of children) running.delete(child);
  return { found, acknowledged };
}

test('acknowledged writes survive killing all processes at once and restarting on other ports', async () => {
  const first = await round(1, 30);
  const second = await round(2, 3);
  const there = new Set(second.found.flat());
  expect(first.acknowledged.filter((item) => !there.has(item))).toEqual([]);
});
