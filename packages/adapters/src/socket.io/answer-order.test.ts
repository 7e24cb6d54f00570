import { expect, test, vi } from 'vitest';
import { AnswerOrder } from './answer-order.ts';

test('answers and messages of a server are acted on as they were sent, and its end last', async () => {
  const order = new AnswerOrder();
  const acts: string[] = [];
  order.answer({ uid: 'b', sent: 0 }, () => acts.push('first answer'));
  order.message({ uid: 'b', sent: 1 }, () => acts.push('news'));
  order.answer({ uid: 'b', sent: 0 }, () => acts.push('second answer'));
  order.answer({ uid: 'b', sent: 2 }, () => acts.push('third answer'));
  order.message({ uid: 'b', sent: 2 }, () => acts.push('more news'));
  order.message({ uid: 'b' }, () => acts.push('end'));
  await vi.waitFor(() => expect(acts).toHaveLength(6));
  expect(acts).toEqual(['first answer', 'second answer', 'news', 'more news', 'third answer', 'end']);
});

test('an answer that comes while timers are faked holds nothing up', async () => {
  const [order, act] = [new AnswerOrder(), vi.fn()];
  vi.useFakeTimers();
  order.answer({ uid: 'b' }, act);
  vi.useRealTimers();
  order.message({ uid: 'b' }, act);
  await vi.waitFor(() => expect(act).toHaveBeenCalledTimes(2));
});
