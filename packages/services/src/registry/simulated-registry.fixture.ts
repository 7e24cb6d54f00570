import { Coordinator, type EngineEnv } from '@quorate/engines';
import { PortLink } from '@quorate/engines/conformance';
import { sleep } from '@quorate/engines/internal';
import { MemoryBackend } from '@quorate/engines/memory';
import { World } from '@quorate/sim/world';
import { type Mesh, services } from '../mesh.ts';
import type { ServicesOptions } from '../options.ts';

export interface SimulatedProcess {
  readonly shared: Coordinator;
  readonly mesh: Mesh;
  readonly link: PortLink;
}

/** One registry in virtual time. Each process reaches it through its own link. */
export class SimulatedRegistry {
  readonly env: EngineEnv;
  readonly backend: MemoryBackend;

  constructor(env: EngineEnv) {
    this.env = env;
    this.backend = new MemoryBackend(env);
  }

  process(options?: ServicesOptions): SimulatedProcess {
    const link = new PortLink();
    const shared = new Coordinator(link.before<never>(this.backend), this.env, undefined, { onWarning() {} });
    return { shared, link, mesh: services(shared, options) };
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.env, ms);
  }

  /** Loses all records, like a restart without persistence. */
  async wipe(): Promise<void> {
    const { records } = this.backend;
    await Promise.all((await records.list('')).map(({ key, revision }) => records.put(key, undefined, revision)));
  }
}

export function withRegistry<T>(run: (registry: SimulatedRegistry) => Promise<T>, seed: bigint = 1n): Promise<T> {
  const world = new World({ seed });
  const node = world.node('all');
  node.start(() => {});
  return world.settle(
    node.call((env) => run(new SimulatedRegistry(env))),
    3_600_000,
  );
}
