import { expect, test } from 'vitest';
import { ReleaseSubscription } from './release-subscription.ts';

interface Listening {
  hear(attempt: string): void;
  ended(): void;
}

function listened(): { readonly turns: ReleaseSubscription; readonly all: Listening[] } {
  const all: Listening[] = [];
  const turns = new ReleaseSubscription(async (hear, ended) => all.push({ hear, ended }));
  return { turns, all };
}

test('a waiter that starts listening a moment late is still notified', async () => {
  const { turns, all } = listened();
  const { signal } = new AbortController();
  const first = turns.of('a', signal).next();
  await Promise.resolve();
  all[0]!.hear('b');
  expect(await turns.of('b', signal).next()).toEqual({ value: undefined, done: false });
  all[0]!.hear('a');
  expect(await first).toEqual({ value: undefined, done: false });
  expect([all.length, turns.isLive]).toEqual([1, true]);
});

test('an ended connection ends all listeners once, and the next waiter subscribes again', async () => {
  const { turns, all } = listened();
  const { signal } = new AbortController();
  const waiting = turns.of('a', signal).next();
  await new Promise(setImmediate);
  all[0]!.ended();
  expect(await waiting).toEqual({ value: undefined, done: true });
  expect(turns.isLive).toBe(false);
  const again = turns.of('a', signal).next();
  await new Promise(setImmediate);
  all[0]!.ended();
  expect([all.length, turns.isLive]).toEqual([2, true]);
  all[1]!.hear('a');
  expect(await again).toEqual({ value: undefined, done: false });
});

test('after a missed turn, waiters poll faster until a notification arrives', () => {
  const { turns, all } = listened();
  void turns.of('a', new AbortController().signal).next();
  turns.missed();
  expect(turns.pauseMaxMs).toBe(150);
  all[0]!.hear('a');
  expect(turns.pauseMaxMs).toBe(500);
});
