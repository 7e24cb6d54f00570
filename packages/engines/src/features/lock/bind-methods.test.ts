import { expect, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';

test('a hold may be taken apart, and cloned', async () => {
  await using shared = memory();
  for (const lock of [shared.lock('a'), shared.lockAll(['a', 'b'])]) {
    const { guard, release, signal } = await lock.acquire();
    await expect(guard(undefined as never)).rejects.toMatchObject({ code: 'unsupported' });
    await release();
    expect(signal.aborted).toBe(true);
  }
  expect(await shared.lock('a').run((held) => structuredClone(held))).toEqual({ name: 'a', token: expect.any(BigInt) });
});
