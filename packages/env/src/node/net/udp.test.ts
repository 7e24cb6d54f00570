import { expect, onTestFinished, test } from 'vitest';
import { bindDatagramSocket } from './udp.ts';

test('a datagram sent to a cached name just before close is delivered', async () => {
  const at = { host: '127.0.0.1', port: 0 };
  const heard: number[] = [];
  const receiver = await bindDatagramSocket(at, (_from, payload) => heard.push(...payload));
  onTestFinished(() => receiver.close());
  const sender = await bindDatagramSocket(at, () => {});
  const to = { host: 'localhost', port: receiver.address.port };
  sender.send(to, Uint8Array.of(1));
  await expect.poll(() => heard, { timeout: 30_000 }).toEqual([1]);
  for (const word of [2, 3]) sender.send(to, Uint8Array.of(word));
  sender.close();
  await expect.poll(() => heard, { timeout: 30_000 }).toEqual([1, 2, 3]);
});
