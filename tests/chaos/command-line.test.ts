import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { COMMAND } from '../../tools/test/command.ts';
import { freePorts, isFree } from '../free-ports.ts';
import { type Ended, quorate as run } from './quorate-command.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-cli-'));
const data = join(directory, 'data');
const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

const quorate = (...args: string[]): Promise<Ended> => run(args);

/** Finds a base port for which all the ports of three nodes are free. */
async function freeBase(): Promise<number> {
  return (await freePorts(38))[0]!;
}

class Dev {
  readonly child: ChildProcess;
  output = '';
  constructor(basePort: number, ...more: string[]) {
    this.child = spawn(process.execPath, [COMMAND, 'dev', '--data', data, '--base-port', String(basePort), ...more]);
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        this.output += chunk.toString();
      });
    }
  }
  async until(pattern: RegExp, timeoutMs = 20_000): Promise<void> {
    const until = performance.now() + timeoutMs;
    while (!pattern.test(this.output)) {
      if (performance.now() > until) throw new Error(`never said ${pattern}:\n${this.output}`);
      await pause(20);
    }
  }
  async interrupt(): Promise<number | null> {
    const ended = new Promise<number | null>((resolve) => this.child.once('exit', (status) => resolve(status)));
    this.child.kill('SIGINT');
    return ended;
  }
}

/** A preloaded module that prints a dot once the process has a SIGTERM handler. */
const told = `data:text/javascript,process.on('newListener',(name)=>{if(name==='SIGTERM')setImmediate(()=>process.stdout.write('.'))})`;

let base = 0;
let dev: Dev;
const native = (): string => [1, 2, 3].map((i) => `127.0.0.1:${base + 10 * i}`).join(',');
const http = (): string => [1, 2, 3].map((i) => `127.0.0.1:${base + 10 * i + 1}`).join(',');
const on = (...args: string[]): Promise<Ended> => quorate(args[0]!, ...args.slice(1), '--endpoints', native());

beforeAll(async () => {
  base = await freeBase();
  dev = new Dev(base);
  await dev.until(/Quorate is up/);
});
afterAll(async () => {
  if (dev.child.exitCode === null && dev.child.signalCode === null) await dev.interrupt();
  rmSync(directory, { recursive: true, force: true });
});

test('the token that dev prints permits changes on the dashboard of every node', async () => {
  const [, token] = /token=(\w+)/.exec(dev.output)!;
  for (const address of http().split(','))
    expect(await (await fetch(`http://${address}/cluster?token=${token}`)).json()).toMatchObject({ readOnly: null });
});

describe('keys', () => {
  test('put, get and del work, and get exits with 1 for a missing key', async () => {
    expect(await on('put', 'greeting', 'hello')).toMatchObject({
      status: 0,
      out: expect.stringMatching(/^revision \d+\n$/),
    });
    expect(await on('get', 'greeting')).toMatchObject({ status: 0, out: 'greeting\thello\n' });
    await on('put', 'greeting/de', 'hallo');
    expect((await on('get', 'greeting', '--prefix', '--keys-only')).out).toBe('greeting\ngreeting/de\n');
    expect(JSON.parse((await on('get', 'greeting', '--json')).out)).toMatchObject({
      key: 'greeting',
      value: 'hello',
      version: 1,
    });
    expect((await on('del', 'greeting', '--prefix')).out).toBe('2 deleted\n');
    expect(await on('get', 'greeting')).toMatchObject({ status: 1, out: '' });
  });
  test('watch prints past and new events until it is interrupted', async () => {
    await on('put', 'watched', '1');
    const child = spawn(process.execPath, [
      COMMAND,
      'watch',
      'watched',
      '--from-revision',
      '1',
      '--endpoints',
      native(),
    ]);
    let said = '';
    child.stdout.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
    while (!said.includes('put\twatched\t1')) await pause(20);
    await on('del', 'watched');
    while (!said.includes('delete\twatched')) await pause(20);
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGINT');
    expect(await ended).toBe(130);
  });
  test('lock runs a program while it holds the lock, with the fencing token in its environment', async () => {
    const { status, out } = await quorate(
      'lock',
      '--endpoints',
      native(),
      'jobs',
      '--',
      'sh',
      '-c',
      'echo "token $QUORATE_TOKEN"; exit 3',
    );
    expect(out).toMatch(/^token \d+\n$/);
    expect(status).toBe(3);
  });
  test('lock forwards signals to the program and returns its exit status', async () => {
    const program = 'trap "echo told; exit 9" TERM; echo up; while :; do sleep 0.05; done';
    const child = spawn(process.execPath, [
      COMMAND,
      'lock',
      'jobs',
      '--endpoints',
      native(),
      '--',
      'sh',
      '-c',
      program,
    ]);
    let said = '';
    child.stdout.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
    while (!said.includes('up')) await pause(20);
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGTERM');
    expect(await ended).toBe(9);
    expect(said).toBe('up\ntold\n');
    const lock = (...program: string[]) => quorate('lock', 'jobs', '--endpoints', native(), '--', ...program);
    expect(await lock('sh', '-c', 'kill -9 $$')).toMatchObject({ status: 137 });
    expect(await lock('nosuch')).toMatchObject({ status: 127, err: expect.stringContaining('cannot run nosuch') });
  });
  test('get prints a binary value unchanged', async () => {
    const bytes = Buffer.from([0x68, 0xff, 0x00, 0xfe]);
    const writer = spawn(process.execPath, [COMMAND, 'put', 'bytes', '-', '--endpoints', native()]);
    writer.stdin.end(bytes);
    await new Promise((resolve) => writer.once('exit', resolve));
    const reader = spawn(process.execPath, [COMMAND, 'get', 'bytes', '--endpoints', native()]);
    const said: Buffer[] = [];
    reader.stdout.on('data', (chunk: Buffer) => said.push(chunk));
    await new Promise((resolve) => reader.once('close', resolve));
    expect(Buffer.concat(said)).toEqual(Buffer.concat([Buffer.from('bytes\t'), bytes, Buffer.from('\n')]));
  });
  test('elect leads until it is interrupted, and observers see the leader', async () => {
    const leader = spawn(process.execPath, [COMMAND, 'elect', 'office', 'me', '--endpoints', native()]);
    const observer = spawn(process.execPath, [COMMAND, 'elect', 'office', '--observe', '--endpoints', native()]);
    let seen = '';
    observer.stdout.on('data', (chunk: Buffer) => {
      seen += chunk.toString();
    });
    while (!/\d+\tme/.test(seen)) await pause(20);
    leader.kill('SIGINT');
    while (!/\(no leader\)\n$/.test(seen)) await pause(20);
    observer.kill('SIGINT');
  });
});

describe('operator commands', () => {
  test('status prints a row per node and exits with 0 when all agree on a leader', async () => {
    const { status, out } = await quorate('status', '--endpoints', http());
    expect(out.split('\n')).toHaveLength(5);
    expect(out.match(/ leader /g)).toHaveLength(1);
    expect(status).toBe(0);
    const all = JSON.parse((await quorate('status', '--endpoints', http(), '--json')).out) as Record<string, unknown>[];
    expect(all).toHaveLength(3);
    for (const key of ['name', 'pid', 'role', 'term', 'leader', 'commitIndex', 'appliedIndex', 'members'])
      expect(all[0]).toHaveProperty(key);
  });
  test('a node without a quorum is not ready, but still serves serializable reads', async () => {
    await on('put', 'known', 'yes');
    const all = JSON.parse((await quorate('status', '--endpoints', http(), '--json')).out) as { pid: number }[];
    const others = all.slice(1).map(({ pid }) => pid);
    for (const pid of others) process.kill(pid, 'SIGSTOP');
    try {
      const url = `http://127.0.0.1:${base + 11}`;
      while ((await fetch(`${url}/ready`)).status !== 503) await pause(50);
      expect((await fetch(`${url}/health`)).status).toBe(200);
      const first = ['--endpoints', `127.0.0.1:${base + 10}`, '--timeout', '20'];
      expect(await quorate('get', 'known', '--serializable', ...first)).toMatchObject({ out: 'known\tyes\n' });
    } finally {
      for (const pid of others) process.kill(pid, 'SIGCONT');
    }
    while ((await quorate('status', '--endpoints', http())).status !== 0) await pause(50);
  });
  test('status reports an unreachable node and exits with 1', async () => {
    expect(await quorate('status', '--endpoints', `${http()},127.0.0.1:1`)).toMatchObject({
      status: 1,
      out: expect.stringContaining('unreachable'),
    });
  });
  test('member list and member lead work, and an unknown member is reported', async () => {
    expect((await quorate('member', 'list', '--endpoints', native())).out.match(/voter/g)).toHaveLength(3);
    expect(await quorate('member', 'lead', 'n2', '--endpoints', native())).toMatchObject({ status: 0 });
    const { status, err } = await quorate('member', 'promote', 'nobody', '--endpoints', native());
    expect(err).toContain('member nobody not found; the members are n');
    expect(status).toBe(1);
  });
  test('snapshot save writes a complete file and leaves no temporary file', async () => {
    const file = join(directory, 'state.snapshot');
    const { status, out } = await quorate('snapshot', 'save', file, '--endpoints', native());
    expect(status).toBe(0);
    expect(out).toContain(`${readFileSync(file).length} bytes`);
    expect(readdirSync(directory).filter((name) => name.endsWith('.part'))).toEqual([]);
  });
});

describe('bench', () => {
  test('loads the cluster, prints rate and latencies, and leaves no key behind', async () => {
    const load = ['--clients', '2', '--in-flight', '10', '--seconds', '1', '--reads', '0.5', '--json'];
    const { status, out } = await on('bench', ...load);
    expect(status).toBe(0);
    const { perSecond, elapsedSeconds, writes, readLatencies, errors } = JSON.parse(out);
    expect(errors).toEqual({});
    const requests = writes.count + readLatencies.count;
    // However slow the machine, the first batch of requests completes.
    expect(requests).toBeGreaterThanOrEqual(20);
    expect(perSecond).toBe(Math.round(requests / elapsedSeconds));
    for (const one of [writes, readLatencies]) {
      expect(one.count).toBeGreaterThan(0);
      expect([one.p50Ms, one.p90Ms, one.p99Ms, one.maxMs]).toEqual(
        [one.p50Ms, one.p90Ms, one.p99Ms, one.maxMs].sort((a, b) => a - b),
      );
    }
    expect(await on('get', 'quorate-bench/', '--prefix')).toMatchObject({ status: 1, out: '' });
  });
  test('Ctrl-C stops it early, prints the results so far and deletes its keys', async () => {
    const child = spawn(process.execPath, [COMMAND, 'bench', '--seconds', '600', '--endpoints', native()]);
    let said = '';
    child.stdout.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
    const ended = new Promise((resolve) => child.once('exit', resolve));
    while ((await on('get', 'quorate-bench/', '--prefix', '--limit', '1')).status !== 0) {
      expect(child.exitCode).toBe(null);
      await pause(20);
    }
    child.kill('SIGINT');
    expect(await ended).toBe(130);
    expect(said).toMatch(/requests\/s\nwrites {2}\d+ {2}p50 .* max .*\nerrors {2}none\n$/);
    expect(await on('get', 'quorate-bench/', '--prefix')).toMatchObject({ status: 1, out: '' });
  });
});

test('the commands for application features use the cluster without --engine', async () => {
  const names = ['queues', 'workflows', 'streams', 'cron', 'locks', 'sagas', 'actors'];
  const ended = await Promise.all(names.map((name) => on(name, '--json')));
  expect(ended).toMatchObject(names.map(() => ({ status: 0, err: '' })));
});

const NODE = ['--name', 'a', '--data-dir', join(directory, 'a'), '--initial-cluster', 'a=127.0.0.1:7500'];

describe('usage', () => {
  test.each<[string[], RegExp]>([
    [['nonsense'], /unknown command 'nonsense'/],
    [['dev', '--nodes', 'x'], /expected a whole number of at least 1/],
    [['serve'], /name is missing/],
    [['serve', '--port', '7500', '--http-port', '7500', ...NODE], /port \(7500\) and httpPort \(7500\) must differ/],
    [['watch', 'a', '--from-revision', 'x'], /expected a whole number of at least 0/],
    [['get', 'a', '--endpoints', 'here'], /expected host:port/],
    [['member', 'add', 'd', 'here'], /expected host:port/],
    [['get', 'a', '--prefix', '--to', 'b'], /'--prefix' cannot be used with option '--to <key>'/],
    [['status', '--timeout', 'x'], /expected a number of seconds above 0/],
    [['bench', '--reads', '2'], /expected a fraction from 0 to 1/],
    [['check', '--model', 'x', 'file'], /Allowed choices are register, kv/],
  ])('%j exits with 2 and explains the error', async (args, message) => {
    const { status, err } = await quorate(...args);
    expect(err).toMatch(message);
    expect(status).toBe(2);
  });
  test('--help and --version exit with 0', async () => {
    expect(await quorate('--help')).toMatchObject({ status: 0, out: expect.stringContaining('serve') });
    expect(await quorate('--version')).toMatchObject({ status: 0, out: expect.stringMatching(/^\d+\.\d+\.\d+\n$/) });
  });
  test.each([
    ['sim', 'core', '--seeds', '2', '--seconds', '1', '--seed', '1'],
    ['status', '--json', '--timeout', '1', '--endpoints', '127.0.0.1:1'],
  ])('%s stops silently when standard output is closed', async (...args) => {
    const child = spawn(process.execPath, [COMMAND, ...args]);
    child.stdout.destroy();
    let said = '';
    child.stderr.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
    expect(await new Promise((resolve) => child.once('exit', (_status, signal) => resolve(signal)))).toBe('SIGTERM');
    expect(said).toBe('');
  });
  test.skipIf(!existsSync('/dev/full'))('reports a failure to write to standard output', async () => {
    const full = openSync('/dev/full', 'w');
    const child = spawn(process.execPath, [COMMAND, '--version'], { stdio: ['ignore', full, 'pipe'] });
    closeSync(full);
    let said = '';
    child.stderr!.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
    expect(await new Promise((resolve) => child.once('close', resolve))).toBe(1);
    expect(said).toBe('quorate: cannot write to standard output: ENOSPC: no space left on device, write\n');
  });
  test('names the address of an unreachable cluster', async () => {
    const { status, err } = await quorate('get', 'a', '--endpoints', '127.0.0.1:1', '--timeout', '1');
    expect(err).toMatch(/127\.0\.0\.1:1/);
    expect(status).toBe(1);
  });
});

describe('while waiting for an unreachable cluster', () => {
  test.each<[string, string[], NodeJS.Signals, number]>([
    ['a client', ['watch', 'a', '--endpoints', '127.0.0.1:1', '--timeout', '3600'], 'SIGINT', 130],
    ['a node', ['serve', ...NODE.slice(0, 4), '--join', '127.0.0.1:1', '--port', '7500'], 'SIGTERM', 0],
  ])('%s stops on a signal', async (_who, args, signal, status) => {
    const child = spawn(process.execPath, ['--import', told, COMMAND, ...args]);
    const ended = new Promise((resolve) => child.once('exit', resolve));
    await new Promise((resolve) => child.stdout.once('data', resolve));
    child.kill(signal);
    expect(await ended).toBe(status);
  });
});

describe('quorate dev', () => {
  test('prints a short summary and writes the node logs to private files', () => {
    expect(dev.output).toContain(`http://127.0.0.1:${base + 11}/`);
    expect(dev.output).toContain(`etcdctl --endpoints 127.0.0.1:${base + 12} put`);
    expect(dev.output).toContain(`redis-cli -p ${base + 13} SET`);
    expect(dev.output.split('\n').length).toBeLessThanOrEqual(20);
    expect(dev.output).not.toContain('node started');
    for (const name of ['n1.log', 'n2.log', 'n3.log']) {
      expect(readFileSync(join(data, name), 'utf8')).toContain('node started');
      expect(statSync(join(data, name)).mode & 0o777).toBe(0o600);
    }
  });
  test('restarts a killed node while the cluster stays available', async () => {
    const before = (
      JSON.parse((await quorate('status', '--endpoints', http(), '--json')).out) as { pid: number }[]
    )[0]!;
    process.kill(before.pid, 'SIGKILL');
    expect(await on('put', 'meanwhile', 'yes')).toMatchObject({ status: 0 });
    await dev.until(/n1 was killed by SIGKILL; restarting in \d+ ms/);
    await dev.until(/n1 is running again as process \d+/);
    for (;;) {
      const now = (
        JSON.parse((await quorate('status', '--endpoints', http(), '--json')).out) as {
          pid?: number;
          leader?: string;
        }[]
      )[0]!;
      if (now.pid !== undefined && now.pid !== before.pid && now.leader !== null) break;
      await pause(50);
    }
  });
  test('Ctrl-C stops all nodes, a second run keeps the data, and a different node count is rejected', async () => {
    await on('put', 'kept', 'yes');
    expect(await dev.interrupt()).toBe(0);
    for (const i of [1, 2, 3]) expect(await isFree(base + 10 * i)).toBe(true);
    const refused = await quorate('dev', '--data', data, '--base-port', String(base), '--nodes', '5');
    expect(refused.err).toContain('has nodes 3, this run asks for 5');
    expect(refused.status).toBe(2);
    dev = new Dev(base, '--verbose');
    await dev.until(/Quorate is up/);
    expect((await on('get', 'kept')).out).toBe('kept\tyes\n');
  });
  test('--verbose prints the node logs', () => dev.until(/n1 \| .*node started/));
  test('stops its nodes when standard output is closed', async () => {
    const other = await freeBase();
    const unread = spawn(process.execPath, [
      ...[COMMAND, 'dev', '--data', join(directory, 'unread'), '--base-port', String(other)],
    ]);
    unread.stdout.destroy();
    expect(await new Promise((resolve) => unread.once('exit', resolve))).toBe(0);
    for (const i of [1, 2, 3]) expect(await isFree(other + 10 * i)).toBe(true);
  });
  test('--fresh does not delete a running cluster', async () => {
    const refused = await quorate('dev', '--data', data, '--base-port', String(base), '--fresh');
    expect(refused).toMatchObject({ status: 2, err: expect.stringContaining('is running: lock') });
    expect((await on('get', 'kept')).out).toBe('kept\tyes\n');
  });
  test('exits with status 2 and prints the reason if a port is in use', async () => {
    const other = spawn(process.execPath, [
      COMMAND,
      'dev',
      '--data',
      join(directory, 'other'),
      '--base-port',
      String(base),
    ]);
    let said = '';
    for (const stream of [other.stdout, other.stderr]) {
      stream.on('data', (chunk: Buffer) => {
        said += chunk.toString();
      });
    }
    expect(await new Promise((resolve) => other.once('exit', resolve))).toBe(2);
    expect(said).toMatch(/n\d \| quorate: cannot start n\d: .*in use/);
  });
});
