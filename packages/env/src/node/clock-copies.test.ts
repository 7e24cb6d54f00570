import { expect, test } from 'vitest';

test('further copies of the clock add no listener to the process', async () => {
  const load = (copy: number): Promise<object> => import(new URL(`./clock.ts?copy=${copy}`, import.meta.url).href);
  const first = await load(1);
  const listeners = process.listenerCount('beforeExit');
  expect(await load(2)).not.toBe(first);
  expect(process.listenerCount('beforeExit')).toBe(listeners);
});
