import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import type { LockHandle } from '../../index.ts';
import { Context } from '../../runtime/context.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { allInScope, runAndRelease } from './scopes.ts';

test('work that plans its own next round does not keep the rounds before it', async () => {
  await using shared = memory();
  const context = new Context(shared.backend, processEnv());
  const [outer, rounds] = [await shared.lock('outer').acquire(), [] as LockHandle<unknown>[]];
  let tell: (isKept: boolean[]) => void;
  const kept = new Promise<boolean[]>((resolve) => {
    tell = resolve;
  });
  const round = async (): Promise<void> =>
    runAndRelease(context, await shared.lock('poll').acquire(), (held) => {
      if (rounds.push(held) < 3) void round();
      else tell([outer, ...rounds].map((each) => allInScope().includes(each)));
    });
  const seen = await runAndRelease(context, outer, () => round().then(() => kept));
  expect(seen).toEqual([true, false, false, true]);
});

test('nor does anything else keep them', async () => {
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

test('who is told of a setting is within no lock of him who set it', async () => {
  await using shared = memory();
  let taken: Promise<string> | undefined;
  const onChange = (): void => {
    taken = shared.lock('prices').run(() => 'taken');
  };
  const prices = await shared.settings('prices', { discount: 0 }, { onChange });
  await shared.lock('prices').run(() => prices.set({ discount: 1 }));
  expect(await taken).toBe('taken');
});
