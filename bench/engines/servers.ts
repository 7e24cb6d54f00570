/** A temporary database server. Its programs are looked up on PATH and in Debian's install location. */
import { execFileSync, type SpawnOptions, spawn } from 'node:child_process';
import { chownSync, existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { userInfo } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { killOnExit, removeDirectory, temporaryDirectory } from '../cleanup.ts';
import { freePorts } from '../core/free-ports.ts';
import { findProgram } from '../core/processes.ts';

export interface Server {
  readonly port: number;
  stop(): Promise<void>;
}

/**
 * Starts Redis or Valkey. Returns undefined if neither is installed.
 *
 * @param sync Once per second is the usual setting when Redis is more than a cache.
 */
export async function startRedis(sync: 'everysec' | 'always' = 'everysec'): Promise<Server | undefined> {
  const program = findProgram('redis-server') ?? findProgram('valkey-server');
  if (program === undefined) return undefined;
  const directory = temporaryDirectory('quorate-bench-redis-');
  const [port] = await freePorts(1);
  const settings = ['--bind', '127.0.0.1', '--save', '', '--appendonly', 'yes', '--appendfsync', sync];
  return started(port!, directory, program, ['--port', `${port}`, '--dir', directory, ...settings], 'SIGTERM');
}

/** Starts PostgreSQL with the passwordless user `postgres`. Returns undefined if it is not installed. */
export async function startPostgres(): Promise<Server | undefined> {
  const programs = postgresPrograms();
  if (programs === undefined) return undefined;
  const directory = temporaryDirectory('quorate-bench-postgres-');
  const owner = postgresOwner();
  if (owner !== undefined) chownSync(directory, owner.uid, owner.gid);
  const data = join(directory, 'data');
  const flags = ['-D', data, '--auth=trust', '--username=postgres', '--encoding=UTF8', '--locale=C', '--no-sync'];
  execFileSync(join(programs, 'initdb'), flags, { ...owner, cwd: directory, stdio: ['ignore', 'ignore', 'inherit'] });
  const [port] = await freePorts(1);
  const settings = ['listen_addresses=127.0.0.1', `unix_socket_directories=${directory}`, 'max_connections=200'];
  const args = ['-D', data, '-p', `${port}`, ...settings.flatMap((setting) => ['-c', setting])];
  // SIGQUIT also terminates the server's child processes.
  return started(port!, directory, join(programs, 'postgres'), args, 'SIGQUIT', owner);
}

/** Starts MariaDB with the database `test` and the passwordless user `root`. Returns undefined if it is missing. */
export async function startMariadb(): Promise<Server | undefined> {
  const program = findProgram('mariadbd');
  if (program === undefined) return undefined;
  const directory = temporaryDirectory('quorate-bench-mariadb-');
  const flags = [
    '--no-defaults',
    `--user=${userInfo().username}`,
    `--datadir=${join(directory, 'data')}`,
    `--tmpdir=${directory}`,
  ];
  execFileSync('mariadb-install-db', [...flags, '--auth-root-authentication-method=normal'], { stdio: 'ignore' });
  const [port] = await freePorts(1);
  const address = ['--bind-address=127.0.0.1', `--port=${port}`, `--socket=${join(directory, 'socket')}`];
  return started(port!, directory, program, [...flags, ...address], 'SIGKILL');
}

/** Starts a streaming replica of a server from `startPostgres`. */
export async function startStandby(primary: Server): Promise<Server> {
  const [programs, owner] = [postgresPrograms()!, postgresOwner()];
  const directory = temporaryDirectory('quorate-bench-standby-');
  if (owner !== undefined) chownSync(directory, owner.uid, owner.gid);
  const data = join(directory, 'data');
  const source = ['--host=127.0.0.1', `--port=${primary.port}`, '--username=postgres'];
  const flags = ['-D', data, ...source, '--write-recovery-conf', '--checkpoint=fast', '--no-sync'];
  execFileSync(join(programs, 'pg_basebackup'), flags, {
    ...owner,
    cwd: directory,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const [port] = await freePorts(1);
  const settings = ['listen_addresses=127.0.0.1', `unix_socket_directories=${directory}`, 'max_connections=200'];
  const args = ['-D', data, '-p', `${port}`, ...settings.flatMap((setting) => ['-c', setting])];
  return started(port!, directory, join(programs, 'postgres'), args, 'SIGQUIT', owner);
}

async function started(
  port: number,
  directory: string,
  program: string,
  args: readonly string[],
  end: NodeJS.Signals,
  options: SpawnOptions = {},
): Promise<Server> {
  const child = killOnExit(spawn(program, args, { ...options, cwd: directory, stdio: ['ignore', 'pipe', 'pipe'] }));
  const gone = new Promise((resolve) => child.once('exit', resolve));
  let output = '';
  await new Promise<void>((resolve, reject) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        output = (output + String(chunk)).slice(-2000);
        if (/ready (?:to accept (?:read.only )?|for )connections/i.test(output)) resolve();
      });
    }
    child.once('error', reject);
    child.once('exit', (code) => reject(new Error(`${program} exited with code ${code}: ${output}`)));
  });
  return {
    port,
    async stop() {
      child.kill(end);
      await gone;
      removeDirectory(directory);
    },
  };
}

function postgresPrograms(): string | undefined {
  const debian = '/usr/lib/postgresql';
  const versions = existsSync(debian) ? readdirSync(debian).sort((a, b) => Number(b) - Number(a)) : [];
  const folders = [
    ...(process.env['PATH'] ?? '').split(delimiter),
    ...versions.map((version) => join(debian, version, 'bin')),
  ];
  return folders
    .filter((folder) => existsSync(join(folder, 'postgres')))
    .map((folder) => dirname(realpathSync(join(folder, 'postgres'))))
    .find((folder) => existsSync(join(folder, 'initdb')));
}

/** Returns the user to run PostgreSQL as when this process is root, because PostgreSQL refuses to run as root. */
function postgresOwner(): { readonly uid: number; readonly gid: number } | undefined {
  if (process.getuid?.() !== 0) return undefined;
  // The user `postgres` exists only if PostgreSQL was installed from a system package.
  const user = /^postgres:/m.test(readFileSync('/etc/passwd', 'utf8')) ? 'postgres' : 'nobody';
  const idOf = (flag: string): number => Number(execFileSync('id', [flag, user]));
  return { uid: idOf('-u'), gid: idOf('-g') };
}
