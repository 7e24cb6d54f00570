import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, expect, test } from 'vitest';
import { expectStopped, prepareDevCluster } from './layout.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-layout-'));
const env = createNodeEnv({ log: { level: 'error' } });
afterAll(() => {
  env[Symbol.dispose]();
  rmSync(directory, { recursive: true });
});

test('--fresh is refused while a node is running', async () => {
  const data = join(directory, 'running');
  await expectStopped(data);
  prepareDevCluster({ nodes: 2, directory: data, basePort: 7400, fresh: false });
  await expectStopped(data);
  mkdirSync(join(data, 'n2'));
  const lock = await env.disk.lock(join(data, 'n2', 'lock'));
  await expect(expectStopped(data)).rejects.toThrow(/--fresh: the cluster in .*running is running: .*held by process/);
  await lock[Symbol.asyncDispose]();
  await expectStopped(data);
});

test('--fresh deletes the files of the cluster and nothing else', () => {
  const data = join(directory, 'shared');
  const options = { directory: data, basePort: 7400 };
  prepareDevCluster({ ...options, nodes: 3, fresh: false });
  mkdirSync(join(data, 'n3', 'log'), { recursive: true });
  writeFileSync(join(data, 'notes.txt'), 'mine');
  prepareDevCluster({ ...options, nodes: 1, fresh: true });
  expect(readdirSync(data)).toEqual(['cluster.json', 'n1.json', 'notes.txt']);
});

test('reports an invalid cluster.json and a directory that cannot be created', () => {
  const file = join(directory, 'cluster.json');
  writeFileSync(file, 'null');
  const options = { nodes: 3, basePort: 7400, fresh: false };
  expect(() => prepareDevCluster({ ...options, directory })).toThrow(`the cluster in ${file} has version undefined`);
  expect(() => prepareDevCluster({ ...options, directory: file })).toThrow(`--data: cannot create ${file}`);
});

test('rejects ports above 65535 before writing anything', () => {
  const data = join(directory, 'high');
  const options = { nodes: 3, directory: data, basePort: 65_530, fresh: false };
  expect(() => prepareDevCluster(options)).toThrow('--base-port 65530: node 3 would listen on port 65567');
  expect(existsSync(data)).toBe(false);
});

test("only the owner can access the cluster's directory and a node's data directory", async () => {
  const data = join(directory, 'private');
  prepareDevCluster({ nodes: 1, directory: data, basePort: 7400, fresh: false });
  await env.disk.makeDirectory(join(data, 'n1'));
  expect([data, join(data, 'n1')].map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o700]);
});
