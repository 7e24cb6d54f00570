import { expect, test } from 'vitest';
import { offAbort, onAbort } from './abort-listeners.ts';

/** Counts the listeners that the signal itself has. */
function counted(): { readonly controller: AbortController; readonly count: () => number } {
  const controller = new AbortController();
  const { signal } = controller;
  let count = 0;
  const add = signal.addEventListener.bind(signal);
  const remove = signal.removeEventListener.bind(signal);
  signal.addEventListener = (...given: Parameters<typeof add>) => {
    count += 1;
    add(...given);
  };
  signal.removeEventListener = (...given: Parameters<typeof remove>) => {
    count -= 1;
    remove(...given);
  };
  return { controller, count: () => count };
}

test('a signal has one event listener however many callers wait, and none once all have left', () => {
  const { controller, count } = counted();
  const listeners = Array.from({ length: 20 }, () => ({ handleEvent: () => {} }));
  for (const listener of listeners) onAbort(controller.signal, listener);
  expect(count()).toBe(1);
  for (const listener of listeners) offAbort(controller.signal, listener);
  offAbort(controller.signal, listeners[0]!);
  expect(count()).toBe(0);
});

test('listeners are called in order, except those removed by an earlier one', () => {
  const { signal } = counted().controller;
  const { controller, count } = counted();
  const heard: number[] = [];
  const listeners = [0, 1, 2, 3].map((i) => ({
    handleEvent: () => {
      heard.push(i);
      if (i === 1) offAbort(controller.signal, listeners[2]!);
    },
  }));
  for (const listener of listeners) onAbort(controller.signal, listener);
  onAbort(signal, listeners[0]!);
  controller.abort();
  expect(heard).toEqual([0, 1, 3]);
  expect(count()).toBe(0);
});
