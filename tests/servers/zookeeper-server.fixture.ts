import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { OwnServer, program } from './own-server.fixture.ts';

/**
 * Returns the class path from `QUORATE_ZOOKEEPER_CLASSES` or Debian's package. Returns `undefined` if that package or
 * Java is missing.
 */
export function zookeeperClasses(): string | undefined {
  if (process.env['QUORATE_ZOOKEEPER_CLASSES']) return process.env['QUORATE_ZOOKEEPER_CLASSES'];
  const folder = '/usr/share/java';
  const names = [
    'zookeeper',
    'zookeeper-jute',
    'slf4j-api',
    'slf4j-nop',
    'netty-all',
    'netty-codec',
    'metrics-core',
    'snappy-java',
  ];
  const isThere = program('java') !== undefined && existsSync(join(folder, 'zookeeper.jar'));
  return isThere ? names.map((name) => join(folder, `${name}.jar`)).join(':') : undefined;
}

/**
 * Flags for a server that lives only seconds, where optimising compilation and parallel garbage collection cost more
 * than they save. Its writes survive a process crash without fsync.
 */
export const JAVA_FLAGS = [
  '-Xmx256m',
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  '-Dzookeeper.forceSync=no',
  '-Dzookeeper.preAllocSize=1024',
];

/** A single ZooKeeper server with its data on disk. */
export class ZooKeeperServer extends OwnServer {
  #classes = '';
  #flags: readonly string[] = [];

  /** Starts a server. `more` holds additional ZooKeeper settings, and `flags` additional Java flags. */
  static async start(classes: string, more: object = {}, ...flags: string[]): Promise<ZooKeeperServer> {
    const server = new ZooKeeperServer(await OwnServer.place('zookeeper'));
    server.#classes = classes;
    server.#flags = flags;
    const settings = {
      dataDir: join(server.directory, 'data'),
      ...{ clientPort: server.port, clientPortAddress: server.host, 'admin.enableServer': false },
      ...{ tickTime: 500, maxSessionTimeout: 120_000, maxClientCnxns: 0, '4lw.commands.whitelist': 'srvr' },
      ...more,
    };
    const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
    await writeFile(join(server.directory, 'zoo.cfg'), lines.join(''));
    await server.begin();
    return server;
  }

  /** Starts the server, or restarts it after `kill`. */
  async begin(): Promise<void> {
    const main = 'org.apache.zookeeper.server.quorum.QuorumPeerMain';
    this.launch(program('java')!, [...JAVA_FLAGS, ...this.#flags, '-cp', this.#classes, main, 'zoo.cfg'], {
      stdio: 'ignore',
    });
    for (let attempt = 0; attempt < 600; attempt++) {
      if ((await this.#status()).includes('Mode:')) return;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    await this.stop();
    throw new Error('ZooKeeper did not respond within 30 s');
  }

  /** Returns the server's status, which includes a mode only once it accepts sessions. */
  #status(): Promise<string> {
    return new Promise((resolve) => {
      let reply = '';
      const socket = connect(this.port, this.host, () => socket.write('srvr'));
      // During startup, the server may accept a connection and never respond.
      socket.setTimeout(1000, () => socket.destroy());
      socket.on('data', (chunk) => {
        reply += chunk;
      });
      socket.on('error', () => {});
      socket.on('close', () => resolve(reply));
    });
  }
}
