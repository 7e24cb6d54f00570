import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { OwnServer, program } from '../own-server.fixture.ts';

/** What `QUORATE_ZOOKEEPER_CLASSES` says, or Debian's package, as a class path; undefined without it or without Java. */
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

/** It lives for seconds: compiling twice, and threads for the collector, would cost more than they save. What it has written outlives it without a flush to the disk. */
export const JAVA_FLAGS = [
  '-Xmx256m',
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  '-Dzookeeper.forceSync=no',
  '-Dzookeeper.preAllocSize=1024',
];

/** One server, which keeps everything on disk. */
export class ZooKeeperServer extends OwnServer {
  #classes = '';
  #flags: readonly string[] = [];

  /** `more`: settings of its own. `flags`: of Java. */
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

  /** Also after `kill`. */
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
    throw new Error('ZooKeeper did not answer within 30 s');
  }

  /** It names no mode before it takes sessions. */
  #status(): Promise<string> {
    return new Promise((resolve) => {
      let said = '';
      const socket = connect(this.port, this.host, () => socket.write('srvr'));
      // While it starts it may take a connection and forget it.
      socket.setTimeout(1000, () => socket.destroy());
      socket.on('data', (chunk) => {
        said += chunk;
      });
      socket.on('error', () => {});
      socket.on('close', () => resolve(said));
    });
  }
}
