import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startNode } from './start.ts';

test('an embedded node has one coordinator, whose locks stop() releases', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'quorate-'));
  onTestFinished(() => rm(dataDir, { recursive: true }));
  const settings = { name: 'a', dataDir, port: 0, initialCluster: { a: '127.0.0.1:1' }, logLevel: 'error' } as const;
  {
    await using node = await startNode(settings);
    await expect(node.shared({ prefx: 'x' } as never)).rejects.toMatchObject({ code: 'invalid-argument' });
    const [shared, again] = await Promise.all([node.shared(), node.shared()]);
    await expect(node.shared({ context: () => ({}) })).rejects.toThrow('without this context');
    expect(again).toBe(shared);
    const started = new Promise((resolve) => {
      void shared.lock('report', { ttlMs: 600_000 }).run(({ signal }) => {
        resolve(undefined);
        return new Promise((stopped) => signal.addEventListener('abort', stopped));
      });
    });
    await started;
    expect(await shared.locks()).toMatchObject([{ name: 'report' }]);
  }
  await using node = await startNode(settings);
  expect(await (await node.shared()).locks()).toEqual([]);
});
