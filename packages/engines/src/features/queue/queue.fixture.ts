import type { Env } from '@quorate/env';
import { type SimNode, World } from '@quorate/sim/world';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { PortLink } from '../../conformance/index.ts';
import { Coordinator } from '../../coordinator.ts';
import type { Queue } from './queue.ts';

interface Instance {
  readonly shared: Coordinator;
  readonly queue: Queue;
  readonly backend: MemoryBackend;
  readonly link: PortLink;
  readonly warnings: string[];
}

/** Runs a test in virtual time. Each call of `open` returns another instance on the same backend. */
export function simulated(run: (open: () => Instance, env: Env, node: SimNode) => Promise<void>): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const called = node.call((env) => {
    const backend = new MemoryBackend(env);
    return run(
      () => {
        const [link, warnings] = [new PortLink(), [] as string[]];
        const onWarning = ({ code }: { code: string }): number => warnings.push(code);
        const shared = new Coordinator<never>(link.before(backend), env, undefined, { onWarning });
        return { shared, backend, link, warnings, queue: shared.queue('q') };
      },
      env,
      node,
    );
  });
  return world.settle(called, 36_000_000);
}

export const never = (): Promise<never> => new Promise(() => {});
export const entries = (count: number): { data: number }[] => Array.from({ length: count }, (_, data) => ({ data }));
