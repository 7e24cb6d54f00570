import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { quorate } from '@quorate/engines/quorate';
import { startNode } from 'quorate';
import { afterAll } from 'vitest';
import { realEnv } from '../trial.fixture.ts';
import { describeMatrix } from './matrix.fixture.ts';

// These ports are below the ephemeral range and unused by other tests.
const PORT = 7897;
const dataDir = mkdtempSync(join(tmpdir(), 'quorate-matrix-'));
const ports = { port: PORT, httpPort: PORT + 1, etcdPort: false } as const;
const node = await startNode({
  name: 'a',
  dataDir,
  ...ports,
  initialCluster: { a: `127.0.0.1:${PORT}` },
  logLevel: 'error',
});
const client = await node.client();
afterAll(async () => {
  await node.stop();
  rmSync(dataDir, { recursive: true });
});

describeMatrix({
  name: 'Quorate',
  offers: [],
  lacks: ['outboxes'],
  run: (_needs, check) => check({ env: realEnv, connect: () => ({ backend: quorate(client).backend }) }),
});
