import { execFile, execFileSync } from 'node:child_process';
import { chownSync, existsSync, readdirSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import pg from 'pg';
import { foldersOnPath, OwnServer } from './own-server.fixture.ts';

/**
 * Finds the directories with `postgres` and `initdb`: only `QUORATE_POSTGRES_BIN` if it is set, otherwise Debian's
 * directories (newest first) and the `PATH`.
 */
export function postgresInstallations(): string[] {
  const own = process.env['QUORATE_POSTGRES_BIN'];
  const debian = '/usr/lib/postgresql';
  const versions = existsSync(debian) ? readdirSync(debian).sort((a, b) => Number(b) - Number(a)) : [];
  const folders = [...versions.map((version) => join(debian, version, 'bin')), ...foldersOnPath()];
  const found = (own === undefined ? folders : [own])
    .filter((folder) => folder !== '' && existsSync(join(folder, 'postgres')))
    .map((folder) => dirname(realpathSync(join(folder, 'postgres'))));
  return [...new Set(found)].filter((folder) => existsSync(join(folder, 'initdb')));
}

export const postgresPrograms = (): string | undefined => postgresInstallations()[0];

/** Returns the user for programs that refuse to run as root. Empty if this process is not root. */
function owner(): { uid?: number; gid?: number } {
  if (process.getuid?.() !== 0) return {};
  const idOf = (flag: string): number => {
    for (const user of ['postgres', 'nobody']) {
      try {
        return Number(execFileSync('id', [flag, user], { stdio: ['ignore', 'pipe', 'ignore'] }));
      } catch {
        // This user does not exist, so try the next.
      }
    }
    throw new Error('neither the user postgres nor nobody exists');
  };
  return { uid: idOf('-u'), gid: idOf('-g') };
}

/** Makes the unprivileged user the owner of a directory, and returns that user. */
export function unprivileged(directory: string): { uid?: number; gid?: number } {
  const found = owner();
  const { uid, gid } = found;
  if (uid !== undefined && gid !== undefined) chownSync(directory, uid, gid);
  return found;
}

/** A PostgreSQL server whose only user is `postgres`, without a password. */
export class PostgresServer extends OwnServer {
  #programs = '';
  #settings: readonly string[] = [];

  get socketPath(): string {
    return join(this.directory, `.s.PGSQL.${this.port}`);
  }

  /** Starts a server with additional `settings`, such as `max_connections=50`. */
  static async start(programs: string, settings: readonly string[] = []): Promise<PostgresServer> {
    const server = new PostgresServer(await OwnServer.place('postgres'));
    server.#programs = programs;
    server.#settings = settings;
    const { directory } = server;
    const user = unprivileged(directory);
    const options = ['--auth=trust', '--username=postgres', '--encoding=UTF8', '--locale=C', '--no-sync'];
    execFileSync(join(programs, 'initdb'), ['-D', join(directory, 'data'), ...options], {
      ...user,
      cwd: directory,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    await server.begin();
    return server;
  }

  /** Starts a standby that streams from `primary`. */
  static async standby(programs: string, primary: { host: string; port: number }): Promise<PostgresServer> {
    const server = new PostgresServer(await OwnServer.place('postgres'));
    server.#programs = programs;
    const { directory } = server;
    const source = ['-h', primary.host, '-p', String(primary.port), '-U', 'postgres'];
    const flags = ['-D', join(directory, 'data'), '--write-recovery-conf', '--no-sync', '--checkpoint=fast', ...source];
    await promisify(execFile)(join(programs, 'pg_basebackup'), flags, { ...unprivileged(directory), cwd: directory });
    await server.begin();
    return server;
  }

  /**
   * Starts the server, or restarts it after `kill`. A restart retries, because the old server's children hold its
   * shared memory for a moment.
   */
  async begin(): Promise<void> {
    const own = [`listen_addresses=${this.host}`, `unix_socket_directories=${this.directory}`, 'fsync=off'];
    const settings = [...own, ...this.#settings].flatMap((setting) => ['-c', setting]);
    const flags = ['-D', join(this.directory, 'data'), '-p', String(this.port), ...settings];
    for (let attempts = 100; ; attempts--) {
      try {
        return await this.spawn(join(this.#programs, 'postgres'), flags, owner());
      } catch (error) {
        if (attempts === 1 || !String(error).includes('is still in use')) throw error;
        await setTimeout(100);
      }
    }
  }

  async createDatabase(name: string): Promise<void> {
    const client = new pg.Client({ host: this.host, port: this.port, user: 'postgres', database: 'postgres' });
    await client.connect();
    await client.query(`create database ${name}`);
    await client.end();
  }

  override async stop(): Promise<void> {
    // Request an immediate shutdown, which also stops the child processes.
    await this.kill('SIGQUIT');
    await super.stop();
  }
}
