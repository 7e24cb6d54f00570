/**
 * A service under POST load, while instances are replaced and killed and the registry fails. One instance always runs.
 *
 * Safety: the client never lacks a usable instance, and no request is delivered twice. A request fails only if its
 * instance is killed while serving it, or if the client's list lacks the instance that always runs. Liveness: after the
 * faults, the client lists exactly the running instances and uses all of them.
 */
import { expect } from 'vitest';
import type { Mesh } from '../mesh.ts';
import { isUsable } from './listing.ts';
import type { ServiceRegistration } from './registration.ts';
import { type SimulatedProcess, type SimulatedRegistry, withRegistry } from './simulated-registry.fixture.ts';

const TTL_MS = 4000;
const FAULTS = 6;
const STEADY_PORT = 1;

interface Instance extends SimulatedProcess {
  state: 'running' | 'leaving' | 'stopped' | 'killed';
  registration?: ServiceRegistration;
}

class Scenario {
  readonly violations: string[] = [];
  readonly served = new Set<number>();
  /** By port. */
  readonly instances = new Map<number, Instance>();
  readonly client: SimulatedProcess;
  readonly #registry: SimulatedRegistry;
  readonly #below: (bound: number) => number;

  constructor(registry: SimulatedRegistry) {
    const stream = registry.env.random.stream('scenario');
    this.#registry = registry;
    this.#below = (bound) => Math.floor(stream.float() * bound);
    this.client = registry.process({ slowStartMs: 2000, ejectionMs: 2000 });
  }

  async start(): Promise<void> {
    const port = this.instances.size + 1;
    const instance: Instance = { ...this.#registry.process(), state: 'running' };
    this.instances.set(port, instance);
    instance.registration = await instance.mesh.register('orders', { address: 'host', port, ttlMs: TTL_MS });
  }

  async post(mesh: Mesh): Promise<void> {
    const listed = (await mesh.instances('orders')).filter(isUsable);
    if (listed.length === 0) this.violations.push('the client has no usable instance');
    const isExcused = !listed.some(({ port }) => port === STEADY_PORT);
    const route = await mesh.route('orders').catch(() => undefined);
    let deliveries = 0;
    while (route !== undefined) {
      const { port } = route.instance;
      const isUp = (): boolean => ['running', 'leaving'].includes(this.instances.get(port)!.state);
      if (isUp()) {
        if (++deliveries > 1) this.violations.push('a POST was delivered twice');
        this.served.add(port);
        await this.#registry.sleep(1 + this.#below(200));
        route.settle(this.instances.get(port)!.state === 'killed' ? 'no-response' : 'success');
      } else route.settle('not-connected');
      if (!route.retry(false)) break;
    }
    if (deliveries === 0 && !isExcused) this.violations.push('a request failed although an instance was available');
  }

  async injectFault(): Promise<void> {
    await this.#registry.sleep(this.#below(2000));
    const running = [...this.instances].filter(([port, each]) => port !== STEADY_PORT && each.state === 'running');
    const [, victim] = running[this.#below(running.length)]!;
    const instances = [...this.instances.values()];
    switch (this.#below(6)) {
      case 0:
        await this.start();
        victim.state = 'leaving';
        void victim.registration!.deregister().then(() => (victim.state = 'stopped'));
        return;
      case 1:
        victim.state = 'killed';
        victim.link.set('hold');
        return this.start();
      case 2:
        return this.#registry.wipe();
      case 3:
        return this.#disconnect(instances);
      case 4:
        return this.#disconnect([this.client]);
      default:
        return this.#disconnect([this.client, ...instances], this.#below(2) === 0);
    }
  }

  /** An outage of up to three leases, after which the processes reconnect one by one. */
  async #disconnect(processes: readonly (SimulatedProcess & Partial<Instance>)[], wipes = false): Promise<void> {
    const alive = processes.filter(({ state }) => state !== 'killed');
    const mode = this.#below(2) === 0 ? 'cut' : 'hold';
    for (const { link } of alive) link.set(mode);
    await this.#registry.sleep(this.#below(3 * TTL_MS));
    if (wipes) await this.#registry.wipe();
    for (const { link } of alive) {
      link.set('pass');
      await this.#registry.sleep(this.#below(1000));
    }
  }
}

export function deploymentsUnderFaults(seed: bigint): Promise<void> {
  return withRegistry(async (registry) => {
    const scenario = new Scenario(registry);
    const { mesh } = scenario.client;
    for (let count = 0; count < 3; count++) await scenario.start();
    await mesh.instances('orders');
    let isLoaded = true;
    const load = async (): Promise<void> => {
      while (isLoaded) await scenario.post(mesh).then(() => registry.sleep(100));
    };
    const loaded = load();
    for (let count = 0; count < FAULTS; count++) await scenario.injectFault();
    await registry.sleep(4 * TTL_MS);
    isLoaded = false;
    await loaded;
    scenario.served.clear();
    await Promise.all(Array.from({ length: 300 }, () => scenario.post(mesh)));

    const sorted = (ports: Iterable<number>): number[] => [...ports].sort((a, b) => a - b);
    const running = [...scenario.instances].filter(([, { state }]) => state === 'running').map(([port]) => port);
    const replay = `replay with deploymentsUnderFaults(${seed}n)`;
    expect(scenario.violations, replay).toEqual([]);
    expect(sorted((await mesh.instances('orders')).map(({ port }) => port)), replay).toEqual(running);
    expect(sorted(scenario.served), replay).toEqual(running);
  }, seed);
}
