import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import pg from 'pg';
import { freePorts } from '../../../free-ports.ts';
import { unprivileged } from '../../../servers/postgres-server.fixture.ts';

/** The lowest TTL that Patroni accepts. A dead leader's lease lasts this long. */
const TTL_SECONDS = 20;
/** The SQLSTATE of a write to a read-only server. */
const READ_ONLY = '25006';
const LOCAL = 'host all all 127.0.0.1/32 trust';
const ROLES = { superuser: { username: 'postgres' }, replication: { username: 'replicator' } };

export interface PatroniOptions {
  /** The directory of the PostgreSQL binaries. */
  readonly programs: string;
  /** The `host:port` of each node of the cluster in which Patroni stores its state. */
  readonly hosts: readonly string[];
  readonly user?: { readonly username: string; readonly password: string };
}

interface Server {
  readonly name: string;
  readonly port: number;
  readonly restUrl: string;
  readonly config: string;
  readonly data: string;
  process: ChildProcess | undefined;
}

interface Member {
  readonly name: string;
  readonly role: string;
  readonly state: string;
  readonly lag?: number | string;
}

/** Two PostgreSQL servers, each managed by a Patroni. */
export class PatroniPair {
  readonly #directory = mkdtempSync(join(tmpdir(), 'quorate-patroni-'));
  readonly #user = unprivileged(this.#directory);
  readonly #servers: readonly Server[];

  private constructor(options: PatroniOptions, ports: readonly number[]) {
    this.#servers = [0, 1].map((i) => this.#server(options, `p${i}`, ports[2 * i]!, ports[2 * i + 1]!));
    for (const server of this.#servers) this.#launch(server);
  }

  static async start(options: PatroniOptions): Promise<PatroniPair> {
    return new PatroniPair(options, await freePorts(4));
  }

  #server({ programs, hosts, user }: PatroniOptions, name: string, port: number, restPort: number): Server {
    const directory = join(this.#directory, name);
    mkdirSync(directory);
    unprivileged(directory);
    const [address, rest, data] = [`127.0.0.1:${port}`, `127.0.0.1:${restPort}`, join(directory, 'data')];
    const config = {
      scope: 'pair',
      name,
      log: { level: 'WARNING' },
      restapi: { listen: rest, connect_address: rest },
      etcd3: { hosts, ...user },
      bootstrap: {
        dcs: { ttl: TTL_SECONDS, loop_wait: 1, retry_timeout: 5 },
        initdb: [{ encoding: 'UTF8' }, { locale: 'C' }, 'no-sync'],
      },
      postgresql: {
        listen: address,
        connect_address: address,
        bin_dir: programs,
        data_dir: data,
        pgpass: join(directory, 'pgpass'),
        authentication: ROLES,
        parameters: { unix_socket_directories: directory, fsync: 'off' },
        pg_hba: ['local all all trust', LOCAL, LOCAL.replace('all', 'replication')],
      },
    };
    const file = join(directory, 'patroni.yml');
    // Patroni reads YAML, which is a superset of JSON.
    writeFileSync(file, JSON.stringify(config));
    return { name, port, restUrl: `http://${rest}`, config: file, data, process: undefined };
  }

  #launch(server: Server): void {
    server.process = spawn('patroni', [server.config], {
      ...this.#user,
      cwd: this.#directory,
      stdio: ['ignore', 'ignore', 'ignore'],
    });
  }

  /** Returns the members as Patroni reports them. */
  async members(): Promise<readonly Member[]> {
    for (const { restUrl } of this.#servers) {
      const answer = await fetch(`${restUrl}/cluster`).catch(() => undefined);
      if (answer?.ok === true) return ((await answer.json()) as { readonly members: readonly Member[] }).members;
    }
    return [];
  }

  /** Waits for a leader that satisfies `condition`, and returns its name. */
  async leader(condition: (leader: string, members: readonly Member[]) => boolean = () => true): Promise<string> {
    let members: readonly Member[] = [];
    for (let attempt = 0; attempt < 600; attempt++) {
      members = await this.members();
      const leader = members.find(({ role, state }) => role === 'leader' && state === 'running')?.name;
      if (leader !== undefined && condition(leader, members)) return leader;
      await pause(500);
    }
    throw new Error(`no suitable leader within five minutes: ${JSON.stringify(members)}`);
  }

  /** Waits until both servers are running and the replica is following, and returns the leader's name. */
  async whole(): Promise<string> {
    return await this.leader((_leader, members) => {
      const replica = members.find(({ role }) => role !== 'leader');
      return (replica?.state === 'running' || replica?.state === 'streaming') && replica.lag === 0;
    });
  }

  async switchover(from: string, to: string): Promise<void> {
    const { config } = this.#servers[0]!;
    const words = ['-c', config, 'switchover', 'pair', '--master', from, '--candidate', to, '--force'];
    await promisify(execFile)('patronictl', words, { ...this.#user, cwd: this.#directory });
  }

  /** Runs a query, retrying while a newly promoted server is still read-only. */
  async query(name: string, text: string): Promise<readonly unknown[]> {
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.#ask(name, text);
      } catch (error) {
        if ((error as pg.DatabaseError).code !== READ_ONLY || attempt === 120) throw error;
        await pause(500);
      }
    }
  }

  async #ask(name: string, text: string): Promise<readonly unknown[]> {
    const { port } = this.#named(name);
    const client = new pg.Client({ host: '127.0.0.1', port, user: 'postgres', database: 'postgres' });
    client.on('error', () => {});
    await client.connect();
    try {
      return (await client.query(text)).rows;
    } finally {
      await client.end();
    }
  }

  /** Kills a Patroni and its PostgreSQL with SIGKILL. */
  async kill(name: string): Promise<void> {
    const { process: patroni, data } = this.#named(name);
    const isRunning = patroni?.exitCode === null && patroni.signalCode === null;
    if (!isRunning) return;
    const gone = once(patroni, 'exit');
    patroni.kill('SIGKILL');
    await gone;
    const postmaster = postmasterOf(data);
    if (postmaster !== undefined) process.kill(postmaster, 'SIGKILL');
  }

  #named(name: string): Server {
    return this.#servers.find((server) => server.name === name)!;
  }

  async stop(): Promise<void> {
    for (const { name } of this.#servers) await this.kill(name);
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  }
}

function postmasterOf(data: string): number | undefined {
  try {
    return Number(readFileSync(join(data, 'postmaster.pid'), 'utf8').split('\n')[0]);
  } catch {
    return undefined;
  }
}
