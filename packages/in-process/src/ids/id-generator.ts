import { checkOptions, type Rules, runtime } from '../platform/options.ts';
import { type Runtime, type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';

const RULES: Rules<RuntimeOptions> = { env: runtime };

/** A function that returns a new id on each call. */
export interface IdGenerator {
  /** Allows `rows.map(ulid)`. The arguments are ignored. */
  (element: unknown, index: number, all?: readonly unknown[]): string;
  /** Returns a new id. */
  (options?: RuntimeOptions): string;
}

/**
 * Returns an id function that keeps one generator per runtime. All callers in a process share a generator, so their ids
 * increase monotonically. Each simulated node has its own.
 */
export function generatorPerRuntime(functionName: string, make: (env: Runtime) => () => string): IdGenerator {
  const made = new WeakMap<Runtime, () => string>();
  const nextOf = (options: RuntimeOptions): (() => string) => {
    checkOptions(functionName, options, RULES);
    const env = runtimeOf(options);
    let next = made.get(env);
    if (next === undefined) {
      next = make(env);
      made.set(env, next);
    }
    return next;
  };
  let usual: (() => string) | undefined;
  return (options?: unknown, index?: number) => {
    if (options !== undefined && index === undefined) return nextOf(options as RuntimeOptions)();
    usual ??= nextOf({});
    return usual();
  };
}

/** Generator options: if the clock is set back by any amount, keep the last timestamp so that ids never decrease. */
export const MONOTONIC: { readonly backMaxMs: number } = { backMaxMs: Number.POSITIVE_INFINITY };
