import { existsSync, readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import type { Core } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import { startEtcdGateway } from '../etcd/index.ts';
import { trivialCore } from '../etcd/testing/trivial-core.fixture.ts';
import { startHttpGateway } from './server.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
const at = { host: '127.0.0.1', port: 0, log };
const TABLE = '/proc/net/tcp';
/** The code of the keep-alive timer in /proc/net/tcp, and the unit of its value. */
const PROBE = '02';
const TICKS_PER_SECOND = 100;

/** Returns the seconds until the server's first keep-alive probe, or undefined if keep-alive is off. */
function probedIn(server: number, client: number): number | undefined {
  const port = (of: number): string => `:${of.toString(16).toUpperCase().padStart(4, '0')}`;
  for (const line of readFileSync(TABLE, 'utf8').split('\n')) {
    const [, local, remote, , , timer] = line.trim().split(/\s+/);
    if (!local?.endsWith(port(server)) || !remote?.endsWith(port(client))) continue;
    const [kind, ticks] = timer!.split(':');
    return kind === PROBE ? Number.parseInt(ticks!, 16) / TICKS_PER_SECOND : undefined;
  }
  throw new Error('there is no such connection');
}

test.runIf(existsSync(TABLE)).each([
  ['etcd', () => startEtcdGateway(trivialCore(), at)],
  ['HTTP', () => startHttpGateway({} as Core, at)],
] as const)('the %s port sends keep-alive probes within a minute', async (_, start) => {
  const gateway = await start();
  const socket = await new Promise<Socket>((resolve) => {
    const opened = connect(gateway.address, () => {
      opened.write('GET /health HTTP/1.1\r\nhost: localhost\r\n\r\n');
      opened.once('data', () => resolve(opened));
    });
  });
  expect(probedIn(gateway.address.port, socket.localPort!)).toBeLessThan(60);
  socket.destroy();
  await gateway.close();
});
