import type { Env } from '@quorate/env';
import { expect } from 'vitest';
import { troubledWorld } from '../../backends/memory/faulty-world.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Instances } from './instances.ts';
import type { Settings } from './settings.ts';

/** Retries until the backend accepts the call. */
async function insist<T>(env: Env, call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof EngineError && error.retryable)) throw error;
    }
    await sleep(env, 100);
  }
}

/** Checks that all instances converge, and that no change is lost. */
export async function settingsUnderFaults(seed: bigint): Promise<void> {
  const present = new Map<string, Settings<Record<string, number>>>();
  const done = new Map<string, number>();
  const wanted = { a: 20, b: 20, c: 20 };
  const isSame = (): boolean =>
    [...'abc'].every((name) => JSON.stringify(present.get(name)?.values) === JSON.stringify(wanted));
  await troubledWorld({
    seed,
    troubleMs: 20_000,
    async main(shared, env, name) {
      const settings = await insist(env, () => shared.settings('s', { a: 0, b: 0, c: 0 } as Record<string, number>));
      present.set(name, settings);
      for (let next = done.get(name) ?? 1; next <= 20; next++) {
        await insist(env, () => settings.set({ [name]: next }));
        done.set(name, next);
        await sleep(env, 300);
      }
      await new Promise(() => {});
    },
    until: isSame,
  });
  expect(isSame(), `seed ${seed}`).toBe(true);
}

/** Checks that all observers end up with exactly the live instances. */
export async function registryUnderFaults(seed: bigint): Promise<void> {
  const lists = new Map<string, Instances<string>>();
  const live = new Map<string, string>();
  const isRight = (): boolean => {
    const wanted = [...live.values()].sort().join();
    const seen = [...lists.values()].map(({ all }) =>
      all
        .map(({ value }) => value)
        .sort()
        .join(),
    );
    return live.size === 3 && seen.length === 3 && seen.every((each) => each === wanted);
  };
  let starts = 0;
  await troubledWorld({
    seed,
    troubleMs: 20_000,
    async main(shared, env, name) {
      const value = `${name}${++starts}`;
      live.set(name, value);
      lists.delete(name);
      await shared.register('web', value, { ttlMs: 2000 });
      lists.set(name, await insist(env, () => shared.instances<string>('web')));
      await new Promise(() => {});
    },
    until: isRight,
  });
  expect(isRight(), `seed ${seed}`).toBe(true);
}
