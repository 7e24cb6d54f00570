import { EventEmitter } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { redis } from '../redis.ts';
import { Subscriptions } from './subscriptions.ts';

test('a subscriber that was never connected raises one warning', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const subscriptions = Subscriptions.of({ isOpen: false, subscribe: () => new Promise(() => {}) } as never);
  for (const channel of ['a', 'b']) subscriptions.listen(channel, vi.fn(), vi.fn());
  expect(warn.mock.calls).toEqual([[expect.stringContaining('until it is connected'), { code: 'QUORATE_SUBSCRIBER' }]]);
});

test('listeners are notified if the server refuses their channel after a reconnect', async () => {
  const subscribe = vi.fn(async () => {});
  const subscriber = Object.assign(new EventEmitter(), { subscribe, call: async () => {} });
  const failed = vi.fn();
  Subscriptions.of(subscriber).listen('a', vi.fn(), failed);
  const refusal = Object.assign(new Error('NOPERM'), { name: 'ReplyError' });
  subscribe.mockRejectedValueOnce(refusal);
  subscriber.emit('ready');
  await vi.waitFor(() =>
    expect(failed).toHaveBeenCalledWith(expect.objectContaining({ code: 'refused', cause: refusal })),
  );
});

test('a command that ioredis drops with its connection blocks no other channel', async () => {
  const subscribe = vi.fn(async () => {}).mockReturnValueOnce(new Promise(() => {}));
  const options = { autoResendUnfulfilledCommands: false };
  const subscriber = Object.assign(new EventEmitter(), { subscribe, call: async () => {}, status: 'ready', options });
  const [failed, begun] = [vi.fn(), vi.fn()];
  Subscriptions.of(subscriber).listen('a', vi.fn(), failed);
  subscriber.emit('close');
  Subscriptions.of(subscriber).listen('b', vi.fn(), vi.fn(), begun);
  await vi.waitFor(() => expect(begun).toHaveBeenCalled());
  expect(failed).toHaveBeenCalledWith(expect.objectContaining({ code: 'unavailable' }));
});

test('a message is received once even if an earlier unsubscription was lost', async () => {
  const tells: ((message: string) => void)[] = [];
  const unsubscribe = vi.fn(() => Promise.reject(new Error('Socket closed unexpectedly')));
  const subscriptions = Subscriptions.of({ subscribe: async (_channel, deliver) => tells.push(deliver), unsubscribe });
  const receive = vi.fn();
  subscriptions.listen('a', vi.fn(), vi.fn())[Symbol.dispose]();
  await vi.waitFor(() => expect(unsubscribe).toHaveBeenCalled());
  subscriptions.listen('a', receive, vi.fn());
  await vi.waitFor(() => expect(tells).toHaveLength(2));
  for (const deliver of tells) deliver('hello');
  expect(receive.mock.calls).toEqual([['hello']]);
});

test('a lost unsubscription is repeated on the next connection', async () => {
  const unsubscribe = vi.fn(async () => {}).mockRejectedValue(new Error('Socket closed unexpectedly'));
  const subscriber = Object.assign(new EventEmitter(), { subscribe: async () => {}, unsubscribe });
  Subscriptions.of(subscriber).listen('a', vi.fn(), vi.fn())[Symbol.dispose]();
  await vi.waitFor(() => expect(unsubscribe).toHaveBeenCalled());
  const [lost] = unsubscribe.mock.calls;
  unsubscribe.mockReset();
  subscriber.emit('ready');
  await vi.waitFor(() => expect(unsubscribe.mock.calls).toEqual([lost]));
});

test.each(['ready', 'end'])('a reconnecting client of redis gets no command before its %s event', async (event) => {
  const subscribe = vi.fn(async () => {});
  const state = { isOpen: true, isReady: false, isPubSubActive: false };
  const subscriber = Object.assign(new EventEmitter(), { subscribe, ...state });
  const [failed, begun] = [vi.fn(), vi.fn()];
  Subscriptions.of(subscriber).listen('a', vi.fn(), failed, begun);
  expect(subscribe).not.toHaveBeenCalled();
  subscriber.isOpen = subscriber.isReady = event === 'ready';
  subscriber.emit(event);
  await vi.waitFor(() => expect(event === 'ready' ? begun : failed).toHaveBeenCalledOnce());
});

test.each(['ioredis', 'redis'])('an idle connection of %s is probed while it has listeners', async (kind) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const ask = vi.fn(async () => {});
  const own = kind === 'ioredis' ? { call: async () => {} } : {};
  const subscriber = Object.assign(new EventEmitter(), { subscribe: ask, unsubscribe: async () => {} }, own);
  const listening = Subscriptions.of(subscriber).listen('a', vi.fn(), vi.fn());
  await vi.advanceTimersByTimeAsync(31_000);
  listening[Symbol.dispose]();
  expect([ask.mock.calls.length, vi.getTimerCount()]).toEqual([3, 0]);
});

test('once close has resolved, nothing more is sent over the subscriber', async () => {
  const ended: string[] = [];
  const unsubscribe = (channel: string) => new Promise((resolve) => setImmediate(() => resolve(ended.push(channel))));
  const subscriber = Object.assign(new EventEmitter(), {
    subscribe: async () => {},
    unsubscribe,
    call: async () => {},
  });
  const shared = redis(subscriber, { subscriber });
  for (const name of ['a', 'b', 'c']) shared.channel(name)[Symbol.asyncIterator]();
  await new Promise(setImmediate);
  await shared.close();
  expect(ended).toHaveLength(3);
});

test('ioredis gets no command during its handshake, and raises one warning when it stops reconnecting', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const subscribe = vi.fn(async () => {});
  const subscriber = Object.assign(new EventEmitter(), { subscribe, call: async () => {}, status: 'connect' });
  Subscriptions.of(subscriber).listen('a', vi.fn(), vi.fn());
  await vi.advanceTimersByTimeAsync(10);
  expect(subscribe).not.toHaveBeenCalled();
  subscriber.emit('ready');
  subscriber.status = 'end';
  await vi.advanceTimersByTimeAsync(60_000);
  expect(subscribe).toHaveBeenCalledWith('a');
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('has stopped reconnecting'), { code: 'QUORATE_SUBSCRIBER' }],
  ]);
});

test.each([
  ['waits', () => new Promise<void>(() => {})],
  ['gives up', () => Promise.reject(new Error('Command timed out'))],
])('a connection is closed if it answers no probe and its client %s', async (_how, unanswered) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const [subscribe, destroy] = [vi.fn(async () => {}), vi.fn()];
  const client = { subscribe, unsubscribe: subscribe, call: subscribe, status: 'ready', stream: { destroy } };
  Subscriptions.of(Object.assign(new EventEmitter(), client)).listen('a', vi.fn(), vi.fn());
  await vi.advanceTimersByTimeAsync(120_000);
  expect(destroy).not.toHaveBeenCalled();
  subscribe.mockImplementation(unanswered);
  await vi.advanceTimersByTimeAsync(50_000);
  expect([destroy.mock.calls.length, warn.mock.calls.length]).toEqual([1, 1]);
});

test('a channel that ioredis could not leave in an outage is left on its next connection', async () => {
  const unsubscribe = vi.fn(async () => {}).mockRejectedValueOnce(new Error('Reached the max retries'));
  const subscriber = Object.assign(new EventEmitter(), { subscribe: async () => {}, unsubscribe, call() {} });
  const listening = Subscriptions.of(subscriber as never).listen('a', vi.fn(), vi.fn());
  await new Promise(setImmediate);
  listening[Symbol.dispose]();
  await vi.waitFor(() => expect(unsubscribe).toHaveBeenCalledOnce());
  subscriber.emit('ready');
  await vi.waitFor(() => expect(unsubscribe).toHaveBeenCalledTimes(2));
});
