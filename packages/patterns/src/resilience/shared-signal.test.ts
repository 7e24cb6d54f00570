import { expect, test } from 'vitest';
import { StaleWhileRevalidate } from './cache/stale-while-revalidate.ts';
import { compose } from './compose.ts';
import { FakeTime, outcomeOf, settle } from './world.fixture.ts';

/** Counts listeners, as Node.js does for its leak warning. */
function counted(): { readonly controller: AbortController; readonly listeners: Set<unknown> } {
  const controller = new AbortController();
  const listeners = new Set<unknown>();
  const { signal } = controller;
  const [add, remove] = [signal.addEventListener.bind(signal), signal.removeEventListener.bind(signal)];
  signal.addEventListener = (type: string, listener: EventListenerOrEventListenerObject): void => {
    listeners.add(listener);
    add(type, listener);
  };
  signal.removeEventListener = (type: string, listener: EventListenerOrEventListenerObject): void => {
    listeners.delete(listener);
    remove(type, listener);
  };
  return { controller, listeners };
}

test('many calls with one signal have one listener, and all end with it', async () => {
  const { controller, listeners } = counted();
  const { signal } = controller;
  const cache = new StaleWhileRevalidate<never>(new FakeTime(), { freshMs: 1 });
  const never = (): Promise<never> => new Promise(() => {});
  const calls = Array.from({ length: 20 }, (_, i) => [
    outcomeOf(compose().run(never, { signal })),
    outcomeOf(cache.get(`${i}`, never, signal)),
  ]).flat();
  await settle();
  expect(listeners.size).toBe(1);
  controller.abort('enough');
  await settle();
  expect(calls.every(({ state, error }) => state === 'failed' && error === 'enough')).toBe(true);
});

test('the listener is removed when no call uses the signal', async () => {
  const { controller, listeners } = counted();
  const { signal } = controller;
  await Promise.all([1, 2, 3].map((i) => compose().run(async () => i, { signal })));
  expect(listeners.size).toBe(0);
  const later = outcomeOf(compose().run(() => new Promise(() => {}), { signal }));
  controller.abort('enough');
  await settle();
  expect(later.error).toBe('enough');
});
