import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Comparison } from './comparison.fixture.ts';

const SEEDS = 60;

test('generated exchanges give the same result through the proxy as directly', async () => {
  const comparison = await Comparison.start();
  for (let seed = 1; seed <= SEEDS; seed++) await comparison.check(seed);
});

test('the comparison notices a relay that changes one non-ASCII byte', async () => {
  const comparison = await Comparison.start();
  const relay = createServer({ allowHalfOpen: true }, (client) => {
    const upstream = connect(comparison.directPort, '127.0.0.1').on('error', () => client.end());
    client.on('error', () => {}).pipe(upstream);
    upstream.on('data', (chunk: Buffer) => client.write(chunk.map((byte) => (byte === 0xe9 ? 0x3f : byte))));
    upstream.on('end', () => client.end());
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void relay.close());
  const checkAll = async (): Promise<void> => {
    for (let seed = 1; seed <= SEEDS; seed++) await comparison.check(seed, (relay.address() as AddressInfo).port);
  };
  await expect(checkAll()).rejects.toThrow('replay with QUORATE_FIRST_SEED=');
});
