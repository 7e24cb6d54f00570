import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { PortLink } from '../../conformance/index.ts';
import { Coordinator } from '../../coordinator.ts';

export interface Instance {
  readonly shared: Coordinator;
  readonly link: PortLink;
}

/** Simulates several instances on one backend. */
export async function withInstances(
  count: number,
  run: (env: Env, ...instances: Instance[]) => Promise<void>,
): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const called = node.call((env) => {
    const engine = new MemoryBackend(env);
    const instances = Array.from({ length: count }, () => {
      const link = new PortLink();
      return { link, shared: new Coordinator(link.before<never>(engine), env) };
    });
    return run(env, ...instances);
  });
  await world.settle(called, 3_600_000);
}
