import { NodeId } from '@quorate/patterns/consensus/raft';
import { expect, test } from 'vitest';
import { SimCluster } from '../../node/cluster.fixture.ts';
import { NodeTransport } from '../../transport/index.ts';
import { connect } from '../client.ts';

test('backs off from a server that is at its client limit', async () => {
  const cluster = new SimCluster({ nodes: 1 });
  const full = cluster.world.node('full');
  full.start(async (env) => {
    const listen = { host: 'full', port: 7410 };
    const onClient = (): undefined => undefined;
    await NodeTransport.listen({ env, self: NodeId.of(1), clusterId: 1, listen, onClient, clientsMax: 0 });
  });
  await cluster.run(async (app) => {
    let attempts = 0;
    const waiting = connect({
      env: app.env,
      endpoints: ['full:7410'],
      timeoutMs: 60_000,
      dial: (to, handler) => {
        attempts += 1;
        return app.env.net.connect(to, handler);
      },
    });
    await expect(waiting).rejects.toThrow('0 clients are connected already');
    expect(attempts).toBeGreaterThan(10);
    expect(attempts).toBeLessThan(40);
  });
});
