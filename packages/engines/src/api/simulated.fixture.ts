import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { MemoryBackend } from '../backends/memory/index.ts';
import { Coordinator } from '../coordinator.ts';

/** Runs a test in virtual time, with one coordinator on a memory backend. */
export async function simulated<T>(
  run: (shared: Coordinator, env: Env, engine: MemoryBackend) => Promise<T>,
  withinMs: number = 36_000_000,
): Promise<T> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const called = node.call((env) => {
    const engine = new MemoryBackend(env);
    return run(new Coordinator(engine, env), env, engine);
  });
  return world.settle(called, withinMs);
}
