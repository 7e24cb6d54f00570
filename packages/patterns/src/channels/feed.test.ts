import { expect, test, vi } from 'vitest';
import { Feed } from './feed.ts';

const open = () => {
  const ended = vi.fn();
  return { ended, feed: new Feed<number>({ ended, tooSlow: (heldMax) => new Error(`${heldMax} wait`) }) };
};

test('a reader gets what was pushed, in order, until the source ends', async () => {
  const { ended, feed } = open();
  const first = feed.next();
  for (const item of [1, 2, 3]) feed.push(item);
  feed.end();
  feed.push(4);
  expect(await first).toEqual({ value: 1, done: false });
  const rest: number[] = [];
  for await (const item of feed) rest.push(item);
  expect(rest).toEqual([2, 3]);
  expect(ended).toHaveBeenCalledOnce();
});

test('a slow reader gets an error, and its buffer is freed', async () => {
  const { ended, feed } = open();
  for (let i = 0; i <= 10_000; i++) feed.push(i);
  await expect(feed.next()).rejects.toThrow('10000 wait');
  expect(await feed.next()).toEqual({ value: undefined, done: true });
  expect(ended).toHaveBeenCalledOnce();
});

test('a failure reaches a waiting reader or the next read', async () => {
  const waiting = open().feed;
  const next = waiting.next();
  waiting.fail(new Error('away'));
  await expect(next).rejects.toThrow('away');
  const later = open().feed;
  later.push(1);
  later.fail(new Error('away'));
  expect((await later.next()).value).toBe(1);
  await expect(later.next()).rejects.toThrow('away');
});

test('leaving the loop ends the feed', async () => {
  const { ended, feed } = open();
  feed.push(1);
  for await (const _ of feed) break;
  expect(ended).toHaveBeenCalledOnce();
});

test('the buffer is limited by bytes when item sizes are given', async () => {
  const feed = new Feed<number>({ ended() {}, tooSlow: (held) => new Error(`${held} wait`) });
  for (let i = 0; i < 100_000; i++) feed.push(i, 10);
  for (let i = 0; i < 100_000; i++) if ((await feed.next()).value !== i) expect.unreachable();
  for (let i = 0; i < 100; i++) feed.push(i, 1_000_000);
  await expect(feed.next()).rejects.toThrow('64 wait');
});

test('throw() ends the feed', async () => {
  const { ended, feed } = open();
  await expect(feed.throw(new Error('gone'))).rejects.toThrow('gone');
  expect(ended).toHaveBeenCalledOnce();
});
