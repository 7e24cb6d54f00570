import dns from 'node:dns';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import { type AddressInfo, createServer } from 'node:net';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { consul } from '../consul/consul.ts';
import { etcd } from '../etcd/etcd.ts';
import { zookeeper } from '../zookeeper/zookeeper.ts';
import { AddressBook } from './address-book.ts';

function answerWith(addresses: () => Promise<string[]>): void {
  const lookup = async (
    _host: string,
    _options: object,
    done: (error: Error | null, found?: object[]) => void,
  ): Promise<void> => {
    const entryOf = (address: string): object => ({ address, family: 4 });
    await addresses().then((found) => done(null, found.map(entryOf)), done);
  };
  const spy = vi.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
}

test('the cached response replaces a slow one, which is then cached for the next lookup', async () => {
  let answer!: (addresses: string[]) => void;
  answerWith(() => new Promise((resolve) => (answer = resolve)));
  const lookup = promisify(new AddressBook().lookup);
  const first = lookup('slow.test', {});
  answer(['127.0.0.1']);
  expect([await first, await lookup('slow.test', {})]).toEqual(['127.0.0.1', '127.0.0.1']);
  answer(['127.0.0.2']);
  await new Promise(setImmediate);
  expect(await lookup('slow.test', {})).toBe('127.0.0.2');
});

// Only Linux has 127.0.0.2 without configuration.
test.runIf(process.platform === 'linux').each(Object.entries({ consul, etcd, zookeeper }))(
  '%s tries the next address of a name when one closes the connection',
  async (_name, open) => {
    const [hosts, reached] = [['127.0.0.1', '127.0.0.2'], new Set<string>()];
    let port = 0;
    for (const host of hosts) {
      const server = createServer((socket) => {
        reached.add(host);
        socket.once('data', () => socket.destroy());
      });
      await once(server.listen(port, host), 'listening');
      onTestFinished(() => void server.close());
      ({ port } = server.address() as AddressInfo);
    }
    answerWith(async () => hosts);
    await using shared = open({ endpoints: [`all.test:${port}`] });
    for (const _ of hosts) await expect(shared.backend.records.get('x')).rejects.toMatchObject({ code: 'unavailable' });
    expect([...reached]).toEqual(hosts);
  },
);

test.each([
  ['EAI_AGAIN', '127.0.0.1'],
  ['ENOTFOUND', 'ENOTFOUND'],
])('a cached name whose lookup fails with %s gives %s', async (code, expected) => {
  answerWith(vi.fn().mockResolvedValueOnce(['127.0.0.1']).mockRejectedValue({ code }));
  const lookup = promisify(new AddressBook().lookup);
  await lookup('known.test', {});
  expect(await lookup('known.test', {}).catch((error) => error.code)).toBe(expected);
});

test.each(Object.entries({ consul, etcd }))(
  '%s resolves a name again if its server responds but cannot serve',
  async (_name, open) => {
    const server = createHttpServer((_request, response) => response.writeHead(503).end());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const addresses = vi.fn(async () => ['127.0.0.1']);
    answerWith(addresses);
    await using shared = open({ endpoints: [`one.test:${(server.address() as AddressInfo).port}`] });
    for (const _ of [1, 2]) await expect(shared.backend.records.get('x')).rejects.toThrow('503');
    expect(addresses).toHaveBeenCalledTimes(2);
  },
);
