/**
 * Checks the client guarantees under injected faults: writes apply once, a stale holder's guarded write fails, watches
 * have no gaps or duplicates, and a lease that its holder considers alive exists in the cluster.
 */
import { drawProfile, Nemesis, planFaults, worldOptions } from '@quorate/sim/nemesis';
import { type Client, CoreError, get, put, toText } from '../../client/index.ts';
import { type App, SimCluster } from '../cluster.fixture.ts';

export interface ChaosResult {
  readonly violations: readonly string[];
  readonly acknowledged: number;
  readonly unknown: number;
  readonly faults: number;
}

/** Counts acknowledged writes and writes with an unknown outcome. */
class Tally {
  acknowledged = 0;
  unknown = 0;

  async try(work: () => Promise<boolean>): Promise<void> {
    try {
      if (await work()) this.acknowledged += 1;
    } catch (error) {
      if (!(error instanceof CoreError)) throw error;
      if (error.outcome === 'unknown') this.unknown += 1;
    }
  }

  /** Returns a violation if `found` is outside the possible range. */
  rejection(what: string, found: number): string[] {
    const { acknowledged, unknown } = this;
    if (found >= acknowledged && found <= acknowledged + unknown) return [];
    return [`${what}: found ${found}, but ${acknowledged} were acknowledged and ${unknown} are unknown`];
  }
}

export async function runChaos(seed: bigint, durationMs: number, nodes = 3): Promise<ChaosResult> {
  const names = ['a', 'b', 'c', 'd', 'e'].slice(0, nodes);
  const profile = drawProfile({ seed, nodes: names, durationMs });
  const cluster = new SimCluster({ ...worldOptions(profile), nodes, onProcessError: 'exit' });
  const { world } = cluster;
  for (const name of names) {
    const exitWhenFatal = (): void => void cluster.running.get(name)?.fatal.then(() => world.node(name).exit('fatal'));
    cluster.onStarted(name, exitWhenFatal);
  }
  await cluster.untilLeader(60_000);
  await world.run({ forMs: Math.ceil(world.nowMs) - world.nowMs });
  // A disk that silently reverts to an older copy can lose acknowledged writes, unless it is timed as in `sim core`.
  const planned = planFaults(profile).filter(({ kind }) => kind !== 'old-disk');
  const nemesis = new Nemesis(world, { nodes: names, faults: planned, leader: () => cluster.leader });
  return cluster.run(async (app) => {
    const chaos = new Chaos(app);
    await chaos.run(durationMs);
    nemesis.heal();
    await chaos.check();
    const faults = [...nemesis.injected.values()].reduce((sum, count) => sum + count, 0);
    return { violations: chaos.violations, acknowledged: chaos.acknowledged, unknown: chaos.unknown, faults };
  }, 600_000);
}

class Chaos {
  readonly violations: string[] = [];
  readonly #app: App;
  readonly #increments: Tally = new Tally();
  readonly #guarded: Tally = new Tally();
  /** Versions seen by the watch, by key. */
  readonly #seen: Map<string, number> = new Map();
  #running = true;

  constructor(app: App) {
    this.#app = app;
  }

  get acknowledged(): number {
    return this.#increments.acknowledged + this.#guarded.acknowledged;
  }

  get unknown(): number {
    return this.#increments.unknown + this.#guarded.unknown;
  }

  async run(durationMs: number): Promise<void> {
    const app = this.#app;
    const clients = await Promise.all([1, 2, 3].map(() => app.connect({ timeoutMs: 60_000 })));
    const [one, two, three] = clients as [Client, Client, Client];
    const watching = this.#watch(await app.connect({ timeoutMs: 60_000 }));
    const work = [
      ...[one, two, three].map((client) => this.#repeat(() => this.#increment(client))),
      ...[one, two].map((client) => this.#repeat(() => this.#writeUnderLock(client))),
      this.#repeat(() => this.#holdLease(three)),
    ];
    await this.#cutOff(durationMs);
    this.#running = false;
    await Promise.race([Promise.all(work), app.sleep(30_000)]);
    void watching;
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    while (this.#running) {
      await step();
      await this.#app.sleep(5);
    }
  }

  /** Periodically partitions the application from all nodes for longer than a lease TTL. */
  async #cutOff(durationMs: number): Promise<void> {
    const { env, cluster } = this.#app;
    const random = env.random.stream('cut-off');
    const until = env.clock.monotonic() + durationMs;
    while (env.clock.monotonic() < until) {
      await this.#app.sleep(500 + random.below(4000));
      const fromMs = Math.ceil(cluster.world.nowMs);
      const forMs = 300 + random.below(4000);
      let cut: Disposable | undefined;
      cluster.world.at(fromMs, 'cut off', () => {
        cut = cluster.world.net.partition(['app'], cluster.names);
      });
      cluster.world.at(fromMs + forMs, 'let in again', () => cut?.[Symbol.dispose]());
      await this.#app.sleep(forMs);
    }
  }

  async #increment(client: Client): Promise<void> {
    const parts = { then: [put('counter', ''), get('counter'), put('watched', '')] };
    await this.#increments.try(async () => (await client.txn(parts, { timeoutMs: 3000 })).succeeded);
  }

  /** Does a read-modify-write increment, which is correct only under mutual exclusion. */
  async #writeUnderLock(client: Client): Promise<void> {
    await this.#guarded.try(async () => {
      const patience = new AbortController();
      const timer = this.#app.env.timers.at((this.#app.env.clock.monotonic() + 5000) as never, () => patience.abort());
      try {
        await using lock = await client.lock('lock', { ttlSeconds: 2, signal: patience.signal });
        const value = await client.get('guarded', { timeoutMs: 2000 });
        const next = value === undefined ? 1 : Number(toText(value.value)) + 1;
        const write = await client.txn({ if: [lock.guard], then: [put('guarded', String(next))] }, { timeoutMs: 2000 });
        return write.succeeded;
      } finally {
        timer[Symbol.dispose]();
      }
    });
  }

  async #holdLease(client: Client): Promise<void> {
    try {
      await using lease = await client.lease(2, { timeoutMs: 2000 });
      await client.put('leased', String(lease.id), { lease, timeoutMs: 2000 });
      for (let i = 0; i < 20 && lease.alive; i++) {
        await this.#app.sleep(100);
        const found = await client.get('leased', { timeoutMs: 10_000 });
        if (found?.lease !== lease.id && lease.alive)
          this.violations.push(`lease ${lease.id} is considered alive, but its key is gone`);
      }
    } catch (error) {
      if (!(error instanceof CoreError)) throw error;
    }
  }

  async #watch(client: Client): Promise<void> {
    for await (const { events } of client.watch('watched', { fromRevision: 1 })) {
      for (const { kv, type } of events) {
        const key = toText(kv.key);
        const last = this.#seen.get(key) ?? 0;
        if (type === 'put' && kv.version !== last + 1)
          this.violations.push(`watch: version ${kv.version} after ${last}`);
        this.#seen.set(key, kv.version);
      }
    }
  }

  /** Checks progress and the final state after all faults are healed. */
  async check(): Promise<void> {
    const app = this.#app;
    const client = await app.connect({ timeoutMs: 60_000 });
    await client.put('healed', 'yes', { timeoutMs: 60_000 });
    await app.sleep(5000);
    const [counter, watched] = [await client.get('counter'), await client.get('watched')];
    this.violations.push(...this.#increments.rejection('counter', counter?.version ?? 0));
    const guarded = Number(toText((await client.get('guarded'))?.value ?? new Uint8Array()) || 0);
    this.violations.push(...this.#guarded.rejection('guarded', guarded));
    if ((this.#seen.get('watched') ?? 0) !== (watched?.version ?? 0)) {
      this.violations.push(`watch: saw up to version ${this.#seen.get('watched')} of ${watched?.version}`);
    }
  }
}
