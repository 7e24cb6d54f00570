import { EventEmitter } from 'node:events';
import { expect, test, vi } from 'vitest';
import { Subscriptions } from './subscriptions.ts';

test('a subscriber that nobody has connected is one warning', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const subscriptions = Subscriptions.of({ isOpen: false, subscribe: () => new Promise(() => {}) } as never);
  for (const channel of ['a', 'b']) subscriptions.listen(channel, vi.fn(), vi.fn());
  expect(warn.mock.calls).toEqual([[expect.stringContaining('until it is connected'), { code: 'QUORATE_SUBSCRIBER' }]]);
});

test('listeners are told when the server refuses their channel on a new connection', async () => {
  const subscribe = vi.fn(async () => {});
  const subscriber = Object.assign(new EventEmitter(), { subscribe, call: async () => {} });
  const failed = vi.fn();
  Subscriptions.of(subscriber).listen('a', vi.fn(), failed);
  const refusal = Object.assign(new Error('NOPERM'), { name: 'ReplyError' });
  subscribe.mockRejectedValueOnce(refusal);
  subscriber.emit('ready');
  await vi.waitFor(() => expect(failed).toHaveBeenCalledWith(refusal));
});
