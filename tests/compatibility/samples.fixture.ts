import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished } from 'vitest';

/** Unpacks `samples/NAME.tar.xz` into a directory that lasts for the current test. Throws if the sample is missing. */
export function unpack(name: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-sample-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
  execFileSync('tar', ['-C', directory, '-xJf', join(import.meta.dirname, 'samples', `${name}.tar.xz`)]);
  return directory;
}

/**
 * The command that starts Node.js for a cluster's sample. The sample fixes the addresses of its members, and an
 * outgoing connection may hold such a port. Where permitted, the program therefore gets its own network namespace,
 * whose ephemeral ports are elsewhere.
 */
export function isolatedNode(): string[] {
  const setup = 'ip link set lo up && echo 45000 60999 >/proc/sys/net/ipv4/ip_local_port_range';
  if (spawnSync('unshare', ['--net', 'sh', '-c', setup]).status !== 0) return [process.execPath];
  return ['unshare', '--net', 'sh', '-c', `${setup} && exec "$@"`, 'sh', process.execPath];
}

interface Opening {
  /** The path of the program below `programs`, without its extension. */
  readonly program: string;
  /** The function of the program that opens the sample. */
  readonly part: string;
  readonly directory: string;
  readonly serverUrl?: string;
  /** The command that starts Node.js. */
  readonly node?: readonly string[];
}

/** Runs a program on an unpacked sample, and fails with every difference that it finds. */
export async function expectToOpen(opening: Opening): Promise<void> {
  const { program, part, directory, serverUrl = '', node = [process.execPath] } = opening;
  const [command, ...args] = [...node, join(import.meta.dirname, 'programs', `${program}.mjs`)];
  const child = spawn(command!, [...args, part, directory, serverUrl], { stdio: ['ignore', 'pipe', 'pipe'] });
  onTestFinished(() => void child.kill());
  const [output, log, [status]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  expect(status, log).toBe(0);
  const { faults, comparisons } = JSON.parse(output.split('\n').at(-1)!);
  expect(faults, log.slice(-2000)).toEqual([]);
  expect(comparisons).toBeGreaterThan(0);
}
