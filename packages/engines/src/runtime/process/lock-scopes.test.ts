import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import type { LockHandle } from '../../index.ts';
import { sleep } from '../async/time.ts';
import { Context } from '../context.ts';
import { leaseLost } from '../errors/engine-error.ts';
import { allInScope, runAndRelease } from './lock-scopes.ts';
import { processEnv } from './process-env.ts';

test('work that schedules its own next round does not keep earlier rounds in scope', async () => {
  await using shared = memory();
  const context = new Context(shared.backend, processEnv());
  const [outer, rounds] = [await shared.lock('outer').acquire(), [] as LockHandle<unknown>[]];
  const { promise: kept, resolve: tell } = Promise.withResolvers<boolean[]>();
  const round = async (): Promise<void> =>
    runAndRelease(context, await shared.lock('poll').acquire(), (held) => {
      if (rounds.push(held) < 3) void round();
      else tell([outer, ...rounds].map((each) => allInScope().includes(each)));
    });
  const seen = await runAndRelease(context, outer, () => round().then(() => kept));
  expect(seen).toEqual([true, false, false, true]);
});

test('earlier rounds can be garbage-collected', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  await using shared = memory();
  const rounds: WeakRef<object>[] = [];
  const isKept = await new Promise<boolean>((resolve) => {
    const round = (): Promise<void> =>
      shared.lock('poll').run((held) => {
        if (rounds.push(new WeakRef(held)) < 10) return void setTimeout(round, 1);
        collect();
        resolve(rounds[1]!.deref() !== undefined);
      });
    void round();
  });
  expect(isKept).toBe(false);
});

test('a settings listener does not run in the lock scope of the caller of set()', async () => {
  await using shared = memory();
  let taken: Promise<string> | undefined;
  const onChange = (): void => {
    taken = shared.lock('prices').run(() => 'taken');
  };
  const prices = await shared.settings('prices', { discount: 0 }, { onChange });
  await shared.lock('prices').run(() => prices.set({ discount: 1 }));
  expect(await taken).toBe('taken');
});

test('a handle can be destructured and cloned', async () => {
  await using shared = memory();
  for (const lock of [shared.lock('a'), shared.lockAll(['a', 'b'])]) {
    const { guard, release, signal } = await lock.acquire();
    await expect(guard(undefined as never)).rejects.toMatchObject({ code: 'unsupported' });
    await release();
    expect(signal.aborted).toBe(true);
  }
  expect(await shared.lock('a').run((held) => structuredClone(held))).toEqual({ name: 'a', token: expect.any(BigInt) });
});

const losingOnce = (keys: string[], key: string): void => {
  if (keys.push(key) === 1) throw leaseLost({ name: 'stock', token: 1n });
};

test('a saga step that has lost its own lock is retried with the same key', () =>
  simulated(async (shared) => {
    const keys: string[] = [];
    const sagas = shared.sagas('orders', [{ name: 'reserve', run: (_scope, { key }) => losingOnce(keys, key) }]);
    expect(await sagas.run('7', {})).toMatchObject({ kind: 'completed' });
    expect(keys).toEqual([keys[0], keys[0]]);
  }));

test('a delivery that has lost its own lock is retried', () =>
  simulated(async (shared, env) => {
    const keys: string[] = [];
    const outbox = shared.outbox();
    const relaying = outbox.relay(({ key }) => losingOnce(keys, key));
    await outbox.send(undefined, { key: 'k', body: 1 });
    await sleep(env, 60_000);
    await Promise.all([shared.close(), relaying]);
    expect(keys).toEqual(['k', 'k']);
  }));
