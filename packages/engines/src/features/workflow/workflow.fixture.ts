import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { PortLink } from '../../conformance/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

export const DAY = 86_400_000;

export interface Instance {
  readonly shared: Coordinator;
  readonly link: PortLink;
}

export interface Setting {
  readonly env: Env;
  readonly backend: MemoryBackend;
  /** The first instance. */
  readonly shared: Coordinator;
  /** The messages of the warnings of all instances. */
  readonly warnings: string[];
  /** Returns another instance on the same backend. */
  open(): Instance;
  pass(ms: number): Promise<void>;
}

/** Runs a test in virtual time. */
export function simulated(run: (setting: Setting) => Promise<void>): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const called = node.call((env) => {
    const [backend, warnings] = [new MemoryBackend(env), [] as string[]];
    const options = { onWarning: ({ message }: { message: string }): void => void warnings.push(message) };
    const open = (): Instance => {
      const link = new PortLink();
      return { link, shared: new Coordinator<never>(link.before(backend), env, undefined, options) };
    };
    return run({
      env,
      backend,
      warnings,
      open,
      shared: new Coordinator(backend, env, undefined, options),
      pass: (ms) => sleep(env, ms),
    });
  });
  return world.settle(called, 100 * DAY);
}

export const permanent = (message: string): Error => Object.assign(new Error(message), { retryable: false });

/** A step that ends only when its signal aborts. */
export const untilAborted = ({ signal }: { readonly signal: AbortSignal }): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
