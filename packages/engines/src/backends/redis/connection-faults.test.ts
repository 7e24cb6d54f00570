import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { ConnectionFaults } from './connection-faults.ts';

const expired = Object.assign(new Error('expired'), { code: 'CERT_HAS_EXPIRED' });

test('a queued command may run after a certificate is renewed, but one sent meanwhile does not', async () => {
  const options = { host: 'localhost', port: 6379, sentinels: [] };
  const client = Object.assign(new EventEmitter(), { status: 'reconnecting', options }).on('error', () => {});
  const ask = () => ConnectionFaults.of(client).during(() => new Promise(() => {}));
  const asked = ask();
  client.emit('error', expired);
  await expect(asked).rejects.toMatchObject({ outcome: 'unknown', message: expect.stringContaining('of the server') });
  await expect(ask()).rejects.toMatchObject({ outcome: 'not-applied' });
});

test('a client that never reports that it is ready is used again after a fault', async () => {
  const client = new EventEmitter().on('error', () => {});
  const faults = ConnectionFaults.of(client);
  client.emit('error', expired);
  expect(await faults.during(async () => 'answer')).toBe('answer');
});

test('a cluster client may ignore the failure of ASKING, on its present and its later nodes', async () => {
  const newNode = () => Object.assign(new EventEmitter(), { asking: () => Promise.reject(new Error('closed')) });
  const [present, later] = [newNode(), newNode()];
  const cluster = Object.assign(new EventEmitter(), { status: 'ready', nodes: () => [present] });
  ConnectionFaults.of(cluster);
  cluster.emit('+node', later);
  const responses = [present.asking(), later.asking()];
  // An unhandled rejection would fail the run here.
  await new Promise(setImmediate);
  for (const response of responses) await expect(response).rejects.toThrow('closed');
});
