/** Tests that `quorate etcd` accepts the command lines that start etcd. */

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { COMMAND } from '../../../tools/test/command.ts';
import { freePorts } from '../../free-ports.ts';
import { program } from '../../servers/own-server.fixture.ts';

const etcdctl = program('etcdctl');
if (etcdctl === undefined) console.warn('skipped: etcdctl is not installed');
const directory = mkdtempSync(join(tmpdir(), 'quorate-etcd-flags-'));
afterAll(() => rmSync(directory, { recursive: true }));

function start(flags: readonly string[], environment: Readonly<Record<string, string>>): ChildProcess {
  return spawn(process.execPath, [COMMAND, 'etcd', ...flags], {
    env: { ...process.env, ...environment },
    stdio: 'ignore',
  });
}

async function stop(command: ChildProcess): Promise<unknown> {
  const ended = once(command, 'exit');
  command.kill('SIGTERM');
  return (await ended)[0];
}

test.skipIf(etcdctl === undefined)(
  'a node started with etcd’s flags and variables serves etcdctl, and keeps its data across a restart',
  async () => {
    const [peer, client, second, metrics] = (await freePorts(4)) as [number, number, number, number];
    const url = (port: number): string => `http://127.0.0.1:${port}`;
    const flags = [
      ...['--data-dir', join(directory, 'a'), `--initial-cluster=a=${url(peer)}`, '-listen-peer-urls', url(peer)],
      ...['--listen-client-urls', `${url(client)},${url(second)}`, '--advertise-client-urls', url(second)],
      ...['--listen-metrics-urls', url(metrics), '--max-wals', '5', '--log-level=error'],
    ];
    const ask = async (port: number, ...words: string[]): Promise<string> => {
      const all = ['--endpoints', url(port), '--dial-timeout=60s', '--command-timeout=60s', ...words];
      return (await promisify(execFile)(etcdctl!, all, { env: { ETCDCTL_API: '3' } })).stdout;
    };
    const first = start(flags, { ETCD_NAME: 'a' });
    expect(await ask(client, 'put', 'greeting', 'hello')).toBe('OK\n');
    expect(await ask(second, 'get', 'greeting', '--print-value-only')).toBe('hello\n');
    const listed = `started, a, ${url(peer)}, ${url(second)}, false`;
    // The member list is replicated, so it is updated shortly after startup.
    while (!(await ask(client, 'member', 'list')).includes(listed)) await pause(50);
    const statusOf = async (path: string): Promise<number> => (await fetch(url(metrics) + path)).status;
    expect([await statusOf('/health'), await statusOf('/metrics'), await statusOf('/keys')]).toEqual([200, 200, 404]);
    expect(await stop(first)).toBe(0);
    const again = start(flags, { ETCD_NAME: 'a' });
    expect(await ask(client, 'get', 'greeting', '--print-value-only')).toBe('hello\n');
    expect(await stop(again)).toBe(0);
  },
);

test('--version prints an etcd version, and a misspelt flag exits with 2', async () => {
  const run = promisify(execFile);
  expect((await run(process.execPath, [COMMAND, 'etcd', '--version'])).stdout).toMatch(/^etcd Version: 3\.\d+\.\d+\n/);
  const misspelt = run(process.execPath, [COMMAND, 'etcd', '--nmae', 'a']);
  await expect(misspelt).rejects.toMatchObject({ code: 2, stderr: expect.stringContaining('--nmae') });
});

test('an etcd data directory is not modified', async () => {
  const theirs = join(directory, 'theirs');
  mkdirSync(join(theirs, 'member/snap'), { recursive: true });
  writeFileSync(join(theirs, 'member/snap/db'), '');
  const started = promisify(execFile)(process.execPath, [COMMAND, 'etcd', '--data-dir', theirs]);
  await expect(started).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining("contains etcd's data"),
  });
  expect(readdirSync(theirs)).toEqual(['member']);
});
