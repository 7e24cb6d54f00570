import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { foldersOnPath, OwnServer, program } from '../own-server.fixture.ts';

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

/** Turns off the MySQL features that dominate startup and `create table`, and that clients cannot observe. */
const FAST_FLAGS = [
  '--innodb-flush-method=nosync',
  '--innodb-doublewrite=OFF',
  '--innodb-redo-log-capacity=16M',
  '--performance-schema=OFF',
];

export class MysqlServer extends OwnServer {
  #program!: MysqlProgram;
  #settings: readonly string[] = [];

  static async start(program: MysqlProgram, settings: readonly string[] = []): Promise<MysqlServer> {
    const server = new MysqlServer(await OwnServer.place(program.path));
    server.#program = program;
    server.#settings = settings;
    server.#initialize();
    await server.begin();
    return server;
  }

  #initialize(): void {
    const own = ['--no-defaults', ...this.#folders, ...this.#user];
    const [path, flags] =
      this.#program.name === 'MySQL'
        ? [this.#program.path, ['--initialize-insecure', ...FAST_FLAGS]]
        : ['mariadb-install-db', ['--auth-root-authentication-method=normal', '--skip-test-db']];
    const { status, stdout, stderr } = spawnSync(path, [...own, ...flags], { encoding: 'utf8' });
    if (status !== 0) throw new Error(`${path} ended with ${status}: ${stdout}${stderr}`);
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
    const flags = ['--no-defaults', ...this.#user, ...this.#folders];
    const address = [
      `--bind-address=${this.host}`,
      `--port=${this.port}`,
      `--socket=${join(this.directory, 'socket')}`,
    ];
    const others = this.#program.name === 'MySQL' ? ['--mysqlx=OFF', ...FAST_FLAGS] : [];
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
