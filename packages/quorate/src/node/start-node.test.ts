import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';
import { startNode } from './start.ts';

test('rejects with address-in-use for whichever port is in use', async () => {
  const other = createServer();
  await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
  const { port: taken } = other.address() as AddressInfo;
  const dataDir = await mkdtemp(`${tmpdir()}/quorate-start-`);
  const common = { name: 'a', port: 0, initialCluster: { a: '127.0.0.1:1' }, logLevel: 'error' } as const;
  try {
    for (const ports of [{ port: taken }, { httpPort: taken }, { etcdPort: taken }]) {
      const settings = { ...common, dataDir: `${dataDir}/${Object.keys(ports)[0]}`, ...ports };
      await expect(startNode(settings), JSON.stringify(ports)).rejects.toMatchObject({ code: 'address-in-use' });
    }
  } finally {
    await new Promise((resolve) => other.close(resolve));
    await rm(dataDir, { recursive: true, force: true });
  }
});
