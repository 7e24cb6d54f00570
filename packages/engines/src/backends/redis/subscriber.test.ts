import { EventEmitter } from 'node:events';
import { expect, test, vi } from 'vitest';
import { subscriptionOn } from './subscriber.ts';

test('coordinators on one subscriber each receive their own notifications, through one listener', async () => {
  const client = Object.assign(new EventEmitter(), { subscribe: vi.fn(async () => {}), call: async () => {} });
  const { signal } = new AbortController();
  const channels = ['a', 'a', 'b'];
  const notifications = channels.map((channel, i) => subscriptionOn(client, channel).of(`attempt ${i}`, signal).next());
  for (const [i, channel] of channels.entries()) client.emit('message', channel, `attempt ${i}`);
  expect(await Promise.all(notifications)).toMatchObject(channels.map(() => ({ done: false })));
  expect([client.listenerCount('message'), client.subscribe.mock.calls.length]).toEqual([1, 3]);
});
