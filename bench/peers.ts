/** Peers that are left out of `npm ci`, and installed when a benchmark needs them. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { temporaryDirectory } from './cleanup.ts';

/** Names a directory that keeps the peers between runs. Child processes also find them through it. */
const VARIABLE = 'QUORATE_BENCH_PEERS';

/**
 * Installs the packages unless they are there, and returns the directory.
 *
 * @param packages Each is `name@version`.
 */
export function installPeers(packages: readonly string[], print: (text: string) => void): string {
  const directory = resolve(process.env[VARIABLE] ?? temporaryDirectory('quorate-bench-peers-'));
  process.env[VARIABLE] = directory;
  const isInstalled = (each: string) => existsSync(join(directory, 'node_modules', each.replace(/@[^@]*$/, '')));
  if (packages.every(isInstalled)) return directory;
  print(`Installing ${packages.join(', ')} into ${directory}`);
  mkdirSync(directory, { recursive: true });
  const flags = ['--prefix', directory, '--ignore-scripts', '--no-audit', '--no-fund', '--no-update-notifier'];
  execFileSync('npm', ['install', ...flags, ...packages], { cwd: directory, stdio: ['ignore', 'ignore', 'inherit'] });
  return directory;
}

/** Loads a package that this process or its parent has installed with `installPeers`. */
export function requirePeer<Exports>(name: string): Exports {
  return createRequire(join(process.env[VARIABLE]!, 'package.json'))(name);
}
