import { mkdir, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { freePorts } from '../free-ports.ts';
import { OwnServer, program } from './own-server.fixture.ts';
import { JAVA_FLAGS } from './zookeeper-server.fixture.ts';

/** One server of a cluster. */
export class Member extends OwnServer {
  #program = '';
  #flags: readonly string[] = [];

  static override async place(
    program: string,
    port?: number,
  ): Promise<{ readonly directory: string; readonly port: number; readonly member: Member }> {
    const place = await OwnServer.place(program, port);
    return { ...place, member: new Member(place) };
  }

  set(program: string, flags: readonly string[]): void {
    this.#program = program;
    this.#flags = flags;
  }

  /** Starts the server. After `kill`, restarts it with the data on its disk. */
  begin(): void {
    this.launch(this.#program, this.#flags, { stdio: 'ignore' });
  }
}

/** A cluster of three servers that decide by majority. */
export class ServerCluster {
  readonly members: readonly Member[];
  readonly #isLeader: (member: Member) => Promise<boolean>;

  constructor(members: readonly Member[], isLeader: (member: Member) => Promise<boolean>) {
    this.members = members;
    this.#isLeader = isLeader;
  }

  async begin(): Promise<this> {
    for (const member of this.members) member.begin();
    await this.leader();
    return this;
  }

  /** Waits up to a minute for a leader, and returns it. */
  async leader(): Promise<Member> {
    for (let attempt = 0; attempt < 1200; attempt++) {
      for (const member of this.members) if (await this.#isLeader(member).catch(() => false)) return member;
      await setTimeout(50);
    }
    await this.stop();
    throw new Error('no leader was elected within a minute');
  }

  async kill(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop()));
  }
}

type Place = Awaited<ReturnType<typeof Member.place>>;

async function places(program: string, ports: readonly number[]): Promise<Place[]> {
  return Promise.all(ports.map((port) => Member.place(program, port)));
}

const url = ({ host, port }: Member, path: string): string => `http://${host}:${port}${path}`;
const within = (ms: number): { signal: AbortSignal } => ({ signal: AbortSignal.timeout(ms) });

export async function etcdCluster(path: string): Promise<ServerCluster> {
  const found = await places(path, await freePorts(3));
  const peers = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`);
  const all = peers.map((peer, i) => `m${i}=${peer}`).join(',');
  found.forEach(({ member, directory }, i) => {
    const [client, peer] = [url(member, ''), peers[i]!];
    member.set(path, [
      ...['--data-dir', join(directory, 'data'), '--name', `m${i}`, '--initial-cluster', all, '--log-level', 'error'],
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ]);
  });
  const isLeader = async (member: Member): Promise<boolean> => {
    const answer = await fetch(url(member, '/v3/maintenance/status'), { method: 'POST', body: '{}', ...within(1000) });
    const { header, leader } = (await answer.json()) as { header: { member_id: string }; leader?: string };
    return header.member_id === leader;
  };
  const members = found.map(({ member }) => member);
  return new ServerCluster(members, isLeader).begin();
}

export async function zookeeperCluster(classes: string): Promise<ServerCluster> {
  const found = await places('zookeeper', await freePorts(3));
  const ports = await freePorts(6);
  const peers = [0, 1, 2].map((i) => `server.${i + 1}=127.0.0.1:${ports[2 * i]}:${ports[2 * i + 1]}\n`);
  for (const [i, { member, directory }] of found.entries()) {
    const settings = {
      ...{ dataDir: join(directory, 'data'), clientPort: member.port, clientPortAddress: member.host },
      ...{ tickTime: 500, initLimit: 20, syncLimit: 10, maxClientCnxns: 0 },
      ...{ 'admin.enableServer': false, '4lw.commands.whitelist': 'srvr' },
    };
    const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
    await mkdir(join(directory, 'data'));
    await writeFile(join(directory, 'data/myid'), String(i + 1));
    await writeFile(join(directory, 'zoo.cfg'), [...lines, ...peers].join(''));
    const main = 'org.apache.zookeeper.server.quorum.QuorumPeerMain';
    member.set(program('java')!, [...JAVA_FLAGS, '-cp', classes, main, 'zoo.cfg']);
  }
  const members = found.map(({ member }) => member);
  return new ServerCluster(members, async (member) =>
    (await sendCommand(member, 'srvr')).includes('Mode: leader'),
  ).begin();
}

function sendCommand({ host, port }: Member, command: string): Promise<string> {
  return new Promise((resolve) => {
    let reply = '';
    const socket = connect(port, host, () => socket.write(command));
    socket.setTimeout(1000, () => socket.destroy());
    socket.on('data', (chunk) => {
      reply += chunk;
    });
    socket.on('error', () => {});
    socket.on('close', () => resolve(reply));
  });
}

export async function consulCluster(path: string): Promise<ServerCluster> {
  const found = await places(path, await freePorts(3));
  const ports = await freePorts(9);
  const join3 = [0, 1, 2].map((i) => `127.0.0.1:${ports[3 * i + 1]}`);
  for (const [i, { member, directory }] of found.entries()) {
    const [server, lan, wan] = ports.slice(3 * i) as [number, number, number];
    const settings = {
      ...{ bind_addr: member.host, client_addr: member.host, node_name: `m${i}`, disable_host_node_id: true },
      ...{
        server: true,
        bootstrap_expect: 3,
        retry_join: join3,
        retry_interval: '1s',
        data_dir: join(directory, 'data'),
      },
      ...{ disable_update_check: true, disable_remote_exec: true, session_ttl_min: '1s', log_level: 'err' },
      ...{ performance: { raft_multiplier: 1 }, limits: { http_max_conns_per_client: 2000 } },
      ports: { http: member.port, server, serf_lan: lan, serf_wan: wan, dns: -1, grpc: -1 },
    };
    await writeFile(join(directory, 'consul.json'), JSON.stringify(settings));
    member.set(path, ['agent', '-config-file', join(directory, 'consul.json')]);
  }
  const isLeader = async (member: Member): Promise<boolean> => {
    const answer = await fetch(url(member, '/v1/agent/self'), within(1000));
    const { Stats } = (await answer.json()) as { Stats: { consul: { leader: string } } };
    return Stats.consul.leader === 'true';
  };
  const members = found.map(({ member }) => member);
  return new ServerCluster(members, isLeader).begin();
}
