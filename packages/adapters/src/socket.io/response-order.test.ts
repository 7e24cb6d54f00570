import { expect, test, vi } from 'vitest';
import { ResponseOrder } from './response-order.ts';

test("delivers a server's responses and broadcasts in send order, and its close message last", async () => {
  const order = new ResponseOrder();
  const acts: string[] = [];
  order.answer({ uid: 'b', sent: 0 }, () => acts.push('first answer'));
  order.message({ uid: 'b', sent: 1 }, () => acts.push('news'));
  order.answer({ uid: 'b', sent: 0 }, () => acts.push('second answer'));
  order.answer({ uid: 'b', sent: 2 }, () => acts.push('third answer'));
  order.message({ uid: 'b', sent: 2 }, () => acts.push('more news'));
  order.message({ uid: 'b', sent: Number.POSITIVE_INFINITY }, () => acts.push('end'));
  await vi.waitFor(() => expect(acts).toHaveLength(6));
  expect(acts).toEqual(['first answer', 'second answer', 'news', 'more news', 'third answer', 'end']);
});

test('a response received under fake timers does not block later messages', async () => {
  const [order, act] = [new ResponseOrder(), vi.fn()];
  vi.useFakeTimers();
  order.answer({ uid: 'b', sent: 0 }, act);
  vi.useRealTimers();
  order.message({ uid: 'b', sent: 1 }, act);
  await vi.waitFor(() => expect(act).toHaveBeenCalledTimes(2));
});
