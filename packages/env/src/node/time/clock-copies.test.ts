import { expect, test } from 'vitest';

test('additional copies of the clock module add no process listeners', async () => {
  const load = (copy: number): Promise<object> => import(new URL(`./clock.ts?copy=${copy}`, import.meta.url).href);
  const first = await load(1);
  const listeners = process.listenerCount('beforeExit');
  expect(await load(2)).not.toBe(first);
  expect(process.listenerCount('beforeExit')).toBe(listeners);
});
