/**
 * Runs containers without a container engine. Each has its own network, mount, PID and host name namespaces, a
 * read-only
 * root file system and an unprivileged user. This checkout's build stands in for the image's files, and a shared
 * `/etc/hosts` for DNS. Nothing outside the virtual network is reachable.
 */
import { type ChildProcess, execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Network } from '../chaos/shared-data/network.ts';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
export const deployFile = (name: string): string => readFileSync(join(ROOT, 'deploy', name), 'utf8');

const finalStage = deployFile('Dockerfile')
  .split(/^FROM /m)
  .at(-1)!;
const instructions = (name: string): string[] =>
  [...finalStage.matchAll(new RegExp(`^${name} (.*)$`, 'gm'))].map((match) => match[1]!);

/** The run-time configuration of the image, from the Dockerfile. */
export const IMAGE = {
  entrypoint: JSON.parse(instructions('ENTRYPOINT')[0]!) as string[],
  command: JSON.parse(instructions('CMD')[0]!) as string[],
  environment: Object.fromEntries(instructions('ENV').map((pair) => pair.split(/=(.*)/, 2))) as Record<string, string>,
  user: instructions('USER')[0]!,
};

export interface ContainerSpec {
  readonly hostname: string;
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** `UID:GID`. */
  readonly user: string;
  /** Maps a path under /var/lib, /run or /tmp to the name of a volume. */
  readonly mounts: Readonly<Record<string, string>>;
  /** The working directory, relative to the repository. */
  readonly directory?: string;
}

export interface Output {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

const quote = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;

/** The virtual network with its DNS records, volumes and containers. */
export class ContainerHost {
  readonly #network = new Network();
  readonly #directory = mkdtempSync(join(tmpdir(), 'quorate-containers-'));
  readonly #records = new Map<string, readonly string[]>();
  readonly #containers: Container[] = [];
  readonly #mounted = new Set<string>();
  #interfaces = 0;

  constructor() {
    this.#network.attach('client', 'left');
    this.#writeHosts();
  }

  /** Returns a volume's directory on the host, creating it if necessary. */
  volume(name: string): string {
    const path = join(this.#directory, 'volumes', name);
    mkdirSync(path, { recursive: true });
    return path;
  }

  /** Starts a container at a new address, to which `names` resolve until it exits. */
  start(names: readonly string[], specFor: (address: string) => ContainerSpec): Container {
    const id = `c${this.#interfaces++}`;
    const address = this.#network.attach(id, 'left');
    this.#records.set(address, names);
    this.#writeHosts();
    const spec = specFor(address);
    const commandFor = (command: readonly string[]) => this.#isolated(id, { ...spec, command });
    const container = new Container(address, spec.command, commandFor, () => {
      this.#records.delete(address);
      this.#writeHosts();
    });
    this.#containers.push(container);
    return container;
  }

  /** Runs a command to completion on another machine of the network. */
  run(command: readonly string[], mounts: ContainerSpec['mounts'] = {}): Promise<Output> {
    return run(this.#isolated('client', { hostname: 'client', command, environment: {}, user: IMAGE.user, mounts }));
  }

  /** The output of all containers, to explain a failure. */
  get logs(): string {
    return this.#containers.map(({ address, log }) => `--- ${address}\n${log}`).join('\n');
  }

  async close(): Promise<void> {
    await Promise.all(this.#containers.map((container) => container.kill()));
    this.#network[Symbol.dispose]();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  /** Overwrites the file in place, because the containers have mounted its inode. */
  #writeHosts(): void {
    const lines = [...this.#records].map(([address, names]) => `${address} ${names.join(' ')}\n`);
    const text = `127.0.0.1 localhost\n${lines.join('')}`.padEnd(4096, '\n');
    writeFileSync(join(this.#directory, 'hosts'), text, { flag: this.#interfaces === 0 ? 'w' : 'r+', mode: 0o644 });
  }

  /** Returns the command line that sets up the namespaces and then becomes the container's command. */
  #isolated(id: string, { hostname, command, environment, user, mounts, directory = '' }: ContainerSpec): string[] {
    const [uid, gid] = user.split(':');
    for (const name of Object.values(mounts)) {
      if (!this.#mounted.has(name)) execFileSync('chown', ['-R', user, this.volume(name)]);
      this.#mounted.add(name);
    }
    const variables = Object.entries({ PATH: '/run/image/bin:/usr/bin:/bin', ...environment });
    const script = [
      `hostname ${quote(hostname)}`,
      'mount -t tmpfs -o mode=755 tmpfs /run',
      'mkdir -p /run/image/bin /run/image/source',
      'touch /run/image/bin/node',
      `mount --bind ${quote(process.execPath)} /run/image/bin/node`,
      `mount --bind -o ro ${quote(ROOT)} /run/image/source`,
      'ln -s /run/image/source/packages/quorate/bin/quorate.js /run/image/bin/quorate',
      `mount --bind ${quote(join(this.#directory, 'hosts'))} /etc/hosts`,
      'mount -t tmpfs -o mode=755 tmpfs /var/lib',
      // The volumes are below /tmp on the host, so that mount must come last.
      ...Object.entries(mounts)
        .sort(([a], [b]) => Number(a === '/tmp') - Number(b === '/tmp'))
        .map(([path, name]) => `mkdir -p ${quote(path)} && mount --bind ${quote(this.volume(name))} ${quote(path)}`),
      'mount -o remount,bind,ro /',
      `cd /run/image/source/${directory}`,
      `exec setpriv --reuid ${uid} --regid ${gid} --clear-groups --no-new-privs env -i "$@"`,
    ];
    return [
      ...this.#network.on(id),
      ...['unshare', '--mount', '--propagation=private', '--uts', '--pid', '--mount-proc', '--kill-child'],
      ...['sh', '-ec', script.join('\n'), 'sh', ...variables.map((pair) => pair.join('=')), ...command],
    ];
  }
}

/** A running container, whose command is PID 1 in its namespace. */
export class Container {
  readonly address: string;
  log = '';
  readonly #process: ChildProcess;
  readonly #exited: Promise<number | null>;
  readonly #commandFor: (command: readonly string[]) => string[];

  constructor(
    address: string,
    command: readonly string[],
    commandFor: (command: readonly string[]) => string[],
    onExit: () => void,
  ) {
    this.address = address;
    this.#commandFor = commandFor;
    const [program, ...args] = commandFor(command);
    this.#process = spawn(program!, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [this.#process.stdout!, this.#process.stderr!])
      stream.on('data', (chunk) => {
        this.log += chunk;
      });
    this.#exited = once(this.#process, 'close').then(([status]) => {
      onExit();
      return status;
    });
  }

  /** Runs a command with the container's network, volumes and environment. */
  exec(command: readonly string[]): Promise<Output> {
    return run(this.#commandFor(command));
  }

  /** Sends SIGTERM, and SIGKILL after the grace period. Resolves with the exit status, or null if it was killed. */
  async stop(graceMs: number): Promise<number | null> {
    const timer = setTimeout(() => this.#signal('SIGKILL'), graceMs);
    this.#signal('SIGTERM');
    return await this.#exited.finally(() => clearTimeout(timer));
  }

  async kill(): Promise<void> {
    this.#signal('SIGKILL');
    await this.#exited;
  }

  /** Signals the container's PID 1, which is the only child of `unshare`. */
  #signal(signal: NodeJS.Signals): void {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    const { stdout } = spawnSync('pgrep', ['--parent', String(this.#process.pid)], { encoding: 'utf8' });
    const child = Number.parseInt(stdout, 10);
    if (child > 0) process.kill(child, signal);
    else this.#process.kill('SIGKILL');
  }
}

function run([program, ...args]: readonly string[]): Promise<Output> {
  return new Promise((resolve) => {
    execFile(program!, args, (error, stdout, stderr) => {
      resolve({ status: error === null ? 0 : Number(error.code ?? 1), stdout, stderr });
    });
  });
}
