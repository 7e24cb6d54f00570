/**
 * Deploys an application that embeds the store, with real processes and under load. No acknowledged write may be lost,
 * no stored key may read as missing, and no key may be unavailable for more than five seconds.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { freePorts } from '../../free-ports.ts';

const UNAVAILABLE_MAX_MS = 5000;
/** Kubernetes' default grace period, and the `kill_timeout` that the manual recommends for pm2. */
const GRACE_MS = 30_000;
const CLIENTS = 4;
const STORES = ['partitioned', 'replicated'] as const;

/** Like a web server, it reports readiness, serves requests, and finishes them before it stops. */
const APPLICATION = `
import { startNode } from ${JSON.stringify(new URL('../../../packages/quorate/src/index.ts', import.meta.url))};
const { members, ...settings } = JSON.parse(process.argv[2]);
const node = await startNode({ core: false, cluster: 'quorate', logLevel: 'error', ...settings });
const stores = {
  partitioned: node.store('partitioned', { replicas: 3 }),
  replicated: node.store('replicated', { waitForPeers: true }),
};
const inFlight = new Set();
process.on('message', ({ id, store, method, args }) => {
  const call = stores[store][method](...args)
    .then((value) => ({ value }), (error) => ({ error: error.message }))
    .then((result) => process.send({ id, ...result }));
  inFlight.add(call);
  call.then(() => inFlight.delete(call));
});
for (const signal of ['SIGINT', 'SIGTERM'])
  process.on(signal, async () => {
    await Promise.all(inFlight);
    await node.stop();
    process.exit();
  });
process.on('disconnect', () => process.exit(1));
await node.ready({ members, timeoutMs: 60_000 });
process.send('ready');
`;

interface Result {
  readonly value?: string;
  readonly error?: string;
}

interface Entry {
  readonly store: (typeof STORES)[number];
  readonly key: string;
  /** Undefined for a deleted key. */
  readonly value: string | undefined;
}

/** A process manager and load balancer, with clients that check every response. */
class Deployment implements AsyncDisposable {
  readonly serving: ChildProcess[] = [];
  readonly #directory = mkdtempSync(join(tmpdir(), 'quorate-deployment-'));
  readonly #children: ChildProcess[] = [];
  readonly #pending: Map<number, { child: ChildProcess; resolve(result: Result): void }> = new Map();
  readonly #entries: Entry[] = [];
  readonly #problems: string[] = [];
  readonly #ports: readonly number[];
  readonly #disks: 'none' | 'new' | 'shared';
  #clients: Promise<void>[] = [];
  #requests = 0;
  #isLoaded = false;

  constructor(ports: readonly number[], disks: 'none' | 'new' | 'shared') {
    this.#ports = ports;
    this.#disks = disks;
    writeFileSync(join(this.#directory, 'main.mjs'), APPLICATION);
  }

  /** Starts three processes and the load. */
  static async start(disks: 'none' | 'new' | 'shared'): Promise<Deployment> {
    const deployment = new Deployment(await freePorts(6), disks);
    await Promise.all([1, 2, 3].map(() => deployment.add()));
    deployment.#isLoaded = true;
    deployment.#clients = Array.from({ length: CLIENTS }, (_, client) => deployment.#load(client));
    await expect.poll(() => deployment.#entries.length, { timeout: 60_000 }).toBeGreaterThan(150);
    return deployment;
  }

  /** Starts a process at a new address, and sends it requests once it is ready. */
  async add(): Promise<void> {
    const port = this.#ports[this.#children.length]!;
    const dataDir = { none: undefined, new: join(this.#directory, `${port}`), shared: join(this.#directory, 'data') };
    const seeds = this.#ports.map((each) => `127.0.0.1:${each}`);
    const settings = { cluster: this.#directory, port, seeds, dataDir: dataDir[this.#disks], members: 3 };
    const child = fork(join(this.#directory, 'main.mjs'), [JSON.stringify(settings)], { execArgv: [] });
    this.#children.push(child);
    child.on('message', ({ id, ...result }: Result & { id: number }) => this.#pending.get(id)?.resolve(result));
    child.on('exit', () => {
      for (const request of this.#pending.values()) if (request.child === child) request.resolve({ error: 'exited' });
    });
    expect(await Promise.race([once(child, 'message'), once(child, 'exit')])).toContain('ready');
    this.serving.push(child);
  }

  async remove(child: ChildProcess, signal: 'SIGINT' | 'SIGTERM'): Promise<void> {
    this.serving.splice(this.serving.indexOf(child), 1);
    const killer = setTimeout(() => child.kill('SIGKILL'), GRACE_MS);
    child.kill(signal);
    expect(await once(child, 'exit').finally(() => clearTimeout(killer))).toEqual([0, null]);
  }

  /** Ends the load, reads every key once more, and returns what went wrong. */
  async finish(): Promise<string[]> {
    this.#isLoaded = false;
    await Promise.all(this.#clients);
    for (let at = 0; at < this.#entries.length; at += 50)
      await Promise.all(this.#entries.slice(at, at + 50).map((entry) => this.#verify(entry)));
    return this.#problems.slice(0, 10);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isLoaded = false;
    const running = this.#children.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    await Promise.all(running.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #load(client: number): Promise<void> {
    for (let round = 0; this.#isLoaded; round++) {
      const [store, key] = [STORES[round % 2]!, `${client}/${round}`];
      const isDeleted = round % 5 === 0;
      await this.#call(store, 'set', key, key);
      if (isDeleted) await this.#call(store, 'delete', key);
      this.#entries.push({ store, key, value: isDeleted ? undefined : key });
      await this.#verify(this.#entries[Math.floor(Math.random() * this.#entries.length)]!);
      await pause(25);
    }
  }

  async #verify({ store, key, value }: Entry): Promise<void> {
    const result = await this.#call(store, 'get', key);
    if (result.error === undefined && result.value !== value)
      this.#problems.push(`${store} ${key} reads ${result.value}, not ${value}`);
  }

  /** Retries through other processes until the call succeeds, or the key has been unavailable for too long. */
  async #call(store: string, method: string, ...args: string[]): Promise<Result> {
    for (const startedAt = performance.now(); ; await pause(50)) {
      const isLastAttempt = performance.now() - startedAt > UNAVAILABLE_MAX_MS;
      const id = this.#requests++;
      const child = this.serving[id % this.serving.length]!;
      const result = await new Promise<Result>((resolve) => {
        this.#pending.set(id, { child, resolve });
        child.send({ id, store, method, args }, (error) => error && resolve({ error: error.message }));
      }).finally(() => this.#pending.delete(id));
      if (result.error === undefined) return result;
      if (!isLastAttempt) continue;
      this.#problems.push(`${store} ${args[0]} is unavailable: ${result.error}`);
      return result;
    }
  }
}

test.each(['none', 'new'] as const)('a rolling update to new addresses, with disks: %s', async (disks) => {
  await using deployment = await Deployment.start(disks);
  for (const old of [...deployment.serving]) {
    await deployment.add();
    await deployment.remove(old, 'SIGTERM');
  }
  expect(await deployment.finish()).toEqual([]);
});

// pm2 reloads two workers at a time. For each it starts a replacement, waits for its "ready" message, sends SIGINT to
// the old worker, and SIGKILL after kill_timeout. All workers have the same dataDir.
test('the signal sequence of pm2 reload', async () => {
  await using deployment = await Deployment.start('shared');
  const old = [...deployment.serving];
  const reload = async (): Promise<void> => {
    for (let worker = old.shift(); worker !== undefined; worker = old.shift()) {
      await deployment.add();
      await deployment.remove(worker, 'SIGINT');
    }
  };
  await Promise.all([reload(), reload()]);
  expect(await deployment.finish()).toEqual([]);
});

test('scaling from three processes to five and back', async () => {
  await using deployment = await Deployment.start('new');
  await Promise.all([deployment.add(), deployment.add()]);
  await Promise.all(deployment.serving.slice(0, 2).map((child) => deployment.remove(child, 'SIGTERM')));
  expect(await deployment.finish()).toEqual([]);
});
