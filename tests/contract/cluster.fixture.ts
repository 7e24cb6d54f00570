import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { quorate } from '@quorate/engines/quorate';
import { startNode } from 'quorate';
import { afterAll } from 'vitest';
import { type ContractBackend, realEnv } from './trial.fixture.ts';

/** Starts a cluster of one node for the tests of the calling file. It listens on `port` and the port after it. */
export async function onCluster(port: number): Promise<ContractBackend> {
  const dataDir = mkdtempSync(join(tmpdir(), 'quorate-contract-'));
  const ports = { port, httpPort: port + 1, etcdPort: false } as const;
  const node = await startNode({
    name: 'a',
    dataDir,
    ...ports,
    initialCluster: { a: `127.0.0.1:${port}` },
    logLevel: 'error',
  });
  const client = await node.client();
  afterAll(async () => {
    await node.stop();
    rmSync(dataDir, { recursive: true });
  });
  return {
    name: 'Quorate',
    offers: [],
    lacks: ['outboxes'],
    run: (_needs, check) => check({ env: realEnv, connect: () => ({ backend: quorate(client).backend }) }),
  };
}
