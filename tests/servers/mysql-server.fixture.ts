import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { foldersOnPath, OwnServer, program } from './own-server.fixture.ts';

export interface MysqlProgram {
  readonly name: 'MariaDB' | 'MySQL';
  readonly path: string;
}

/**
 * Finds the servers in `QUORATE_MYSQL_BIN`, or else on the `PATH` and in `/usr/sbin`. MariaDB also installs a link
 * named `mysqld`.
 */
export function mysqlPrograms(): readonly MysqlProgram[] {
  const own = process.env['QUORATE_MYSQL_BIN'];
  const folders = own === undefined ? [...foldersOnPath(), '/usr/sbin'] : own.split(':');
  const maria = program('mariadbd', folders);
  const others = folders.filter((folder) => program('mariadbd', [folder]) === undefined);
  const mysql = program('mysqld', others);
  return [
    ...(maria === undefined ? [] : [{ name: 'MariaDB', path: maria } as const]),
    ...(mysql === undefined ? [] : [{ name: 'MySQL', path: mysql } as const]),
  ];
}

const SHARED_FLAGS = ['--innodb-flush-method=nosync', '--innodb-doublewrite=OFF', '--innodb-file-per-table=OFF'];

/** Turns off the features that dominate startup and `create table`, and that clients cannot observe. */
const FAST_FLAGS = {
  MariaDB: [...SHARED_FLAGS, '--innodb-log-file-size=16M', '--debug-no-sync'],
  MySQL: [...SHARED_FLAGS, '--innodb-redo-log-capacity=16M', '--performance-schema=OFF'],
};

export class MysqlServer extends OwnServer {
  #program!: MysqlProgram;
  #settings: readonly string[] = [];

  static async start(program: MysqlProgram, settings: readonly string[] = []): Promise<MysqlServer> {
    const server = new MysqlServer(await OwnServer.place(program.path));
    server.#program = program;
    server.#settings = settings;
    await server.#initialize();
    await server.begin();
    return server;
  }

  async #initialize(): Promise<void> {
    const own = ['--no-defaults', ...this.#folders, ...this.#user, ...FAST_FLAGS[this.#program.name]];
    const [path, flags] =
      this.#program.name === 'MySQL'
        ? [this.#program.path, ['--initialize-insecure']]
        : ['mariadb-install-db', ['--auth-root-authentication-method=normal', '--skip-test-db']];
    await promisify(execFile)(path, [...own, ...flags]);
  }

  get socketPath(): string {
    return join(this.directory, 'socket');
  }

  /** Each server needs its own `tmpdir`, because it deletes the temporary files there at startup. */
  get #folders(): readonly string[] {
    return [`--datadir=${join(this.directory, 'data')}`, `--tmpdir=${this.directory}`];
  }

  /** The servers run as root only if told to explicitly. */
  get #user(): readonly string[] {
    return process.getuid?.() === 0 ? ['--user=root'] : [];
  }

  /** Starts the server, or restarts it after `kill`. */
  async begin(): Promise<void> {
    const flags = ['--no-defaults', ...this.#user, ...this.#folders, ...FAST_FLAGS[this.#program.name]];
    const address = [`--bind-address=${this.host}`, `--port=${this.port}`, `--socket=${this.socketPath}`];
    const others = this.#program.name === 'MySQL' ? ['--mysqlx=OFF'] : [];
    // Commits survive a crash of the process, though not of the machine.
    const quick = ['--innodb-flush-log-at-trx-commit=2', '--sync-binlog=0'];
    await this.spawn(this.#program.path, [
      ...flags,
      ...address,
      ...others,
      ...quick,
      '--max-connections=500',
      ...this.#settings,
    ]);
  }
}
