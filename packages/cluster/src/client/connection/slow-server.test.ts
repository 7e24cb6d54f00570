import { test } from 'vitest';
import { SimCluster } from '../../node/cluster.fixture.ts';

const HANDSHAKE_MS = 3000;

test('connects to servers whose handshake takes several seconds', async () => {
  const cluster = new SimCluster();
  await cluster.run(async (app) => {
    await app.until(() => cluster.leader !== undefined);
    const client = await app.connect({
      timeoutMs: 30_000,
      dial: (to, handler) => {
        // Only the welcome message is delayed.
        let heard = app.sleep(HANDSHAKE_MS);
        return app.env.net.connect(to, {
          connected: () => handler.connected?.(),
          data: (chunk) => {
            heard = heard.then(() => handler.data(chunk));
          },
          closed: (error) => handler.closed(error),
        });
      },
    });
    await client.put('key', 'value');
    await client.close();
  });
});
