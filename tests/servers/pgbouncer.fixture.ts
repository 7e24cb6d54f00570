import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { foldersOnPath, OwnServer, program } from './own-server.fixture.ts';
import { unprivileged } from './postgres-server.fixture.ts';

/** Finds PgBouncer. Debian installs it in `/usr/sbin`, which is only on root's `PATH`. */
export const pgbouncerProgram = (): string | undefined => program('pgbouncer', [...foldersOnPath(), '/usr/sbin']);

/** PgBouncer in transaction mode: it assigns a server connection per transaction, not per client. */
export class PgBouncer extends OwnServer {
  static async start(path: string, to: { readonly host: string; readonly port: number }): Promise<PgBouncer> {
    const pooler = new PgBouncer(await OwnServer.place(path));
    const { directory, host, port } = pooler;
    const settings = {
      ...{ listen_addr: host, listen_port: port, unix_socket_dir: '' },
      ...{ pool_mode: 'transaction', default_pool_size: 50, max_client_conn: 2000 },
      ...{ auth_type: 'trust', auth_file: join(directory, 'users') },
      // By default, PgBouncer reports a server as down for another 15 seconds after it returns.
      ...{ server_login_retry: 1, ignore_startup_parameters: 'extra_float_digits' },
    };
    const lines = Object.entries(settings).map(([name, value]) => `${name} = ${value}\n`);
    const databases = `[databases]\n* = host=${to.host} port=${to.port}\n`;
    await writeFile(join(directory, 'users'), '"postgres" ""\n');
    await writeFile(join(directory, 'pgbouncer.ini'), `${databases}[pgbouncer]\n${lines.join('')}`);
    pooler.launch(path, ['-q', 'pgbouncer.ini'], { stdio: 'ignore', ...unprivileged(directory) });
    await pooler.#listening();
    return pooler;
  }

  async #listening(): Promise<void> {
    for (let attempt = 0; attempt < 200; attempt++) {
      const isOpen = await new Promise<boolean>((resolve) => {
        const socket = connect(this.port, this.host, () => {
          socket.destroy();
          resolve(true);
        }).on('error', () => resolve(false));
      });
      if (isOpen) return;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    await this.stop();
    throw new Error('PgBouncer did not listen within 10 s');
  }
}
