import { expect, test } from 'vitest';
import { ReleaseSubscription } from './release-subscription.ts';

interface Listening {
  hear(attempt: string): void;
  ended(): void;
}

function listened(): { readonly subscription: ReleaseSubscription; readonly all: Listening[] } {
  const all: Listening[] = [];
  const subscription = new ReleaseSubscription(async (hear, ended) => all.push({ hear, ended }));
  return { subscription, all };
}

test('a waiter that starts listening a moment late is still notified', async () => {
  const { subscription, all } = listened();
  const { signal } = new AbortController();
  const first = subscription.of('a', signal).next();
  await Promise.resolve();
  all[0]!.hear('b');
  expect(await subscription.of('b', signal).next()).toEqual({ value: undefined, done: false });
  all[0]!.hear('a');
  expect(await first).toEqual({ value: undefined, done: false });
  expect([all.length, subscription.isLive]).toEqual([1, true]);
});

test('an ended connection ends all listeners once, and the next waiter subscribes again', async () => {
  const { subscription, all } = listened();
  const { signal } = new AbortController();
  const waiting = subscription.of('a', signal).next();
  await new Promise(setImmediate);
  all[0]!.ended();
  expect(await waiting).toEqual({ value: undefined, done: true });
  expect(subscription.isLive).toBe(false);
  const again = subscription.of('a', signal).next();
  await new Promise(setImmediate);
  all[0]!.ended();
  expect([all.length, subscription.isLive]).toEqual([2, true]);
  all[1]!.hear('a');
  expect(await again).toEqual({ value: undefined, done: false });
});

test('after a missed handover, waiters poll faster until a notification arrives', () => {
  const { subscription, all } = listened();
  void subscription.of('a', new AbortController().signal).next();
  subscription.missed();
  expect(subscription.pauseMaxMs).toBe(150);
  all[0]!.hear('a');
  expect(subscription.pauseMaxMs).toBe(500);
});
