import { realpathSync } from 'node:fs';
import { connect } from 'node:net';
import { OwnServer, program } from './own-server.fixture.ts';

/** Finds the Valkey and Redis servers in `QUORATE_REDIS_BIN`, or on the `PATH` if that is unset. */
export function redisPrograms(): string[] {
  const own = process.env['QUORATE_REDIS_BIN'];
  const found = new Map<string, string>();
  for (const name of ['valkey-server', 'redis-server']) {
    const path = program(name, own === undefined ? undefined : [own]);
    // Valkey also installs a link named `redis-server`.
    if (path !== undefined && !found.has(realpathSync(path))) found.set(realpathSync(path), path);
  }
  return [...found.values()];
}

/** A Redis or Valkey server that reports an append-only file, but does not load it in a restart. */
export class RedisServer extends OwnServer {
  #program = '';
  #settings: readonly string[] = [];
  #hasStarted = false;

  /** Starts a server with additional `settings`, such as `--maxmemory`, `5mb`. */
  static async start(program: string, ...settings: string[]): Promise<RedisServer> {
    const server = new RedisServer(await OwnServer.place(program));
    server.#program = program;
    server.#settings = settings;
    await server.begin();
    return server;
  }

  /** Starts the server, or restarts it after `kill`. */
  async begin(): Promise<void> {
    const isRestart = this.#hasStarted;
    this.#hasStarted = true;
    const own = ['--bind', this.host, '--port', String(this.port), '--save', '', '--appendfsync', 'no'];
    await this.spawn(this.#program, [...own, '--appendonly', isRestart ? 'no' : 'yes', ...this.#settings]);
    if (isRestart && !this.#settings.includes('--appendonly')) await this.ask('config', 'set', 'appendonly', 'yes');
  }

  /** Sends one command and returns the raw reply. */
  ask(...command: string[]): Promise<string> {
    const socket = connect(this.port, this.host);
    const words = command.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`);
    socket.write(`*${command.length}\r\n${words.join('')}`);
    return new Promise((resolve, reject) => {
      socket.once('error', reject);
      socket.once('data', (answer) => {
        socket.destroy();
        resolve(String(answer));
      });
    });
  }
}
