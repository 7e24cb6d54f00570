import type { Core } from '@quorate/cluster/core';
import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { startRedisGateway } from '@quorate/gateways/redis';
import { vi } from 'vitest';

export interface RedisNodes extends AsyncDisposable {
  readonly ports: readonly number[];
}

/**
 * Starts connected nodes with Redis gateways. A write is acknowledged once two nodes have it. `core` enables strongly
 * consistent keys.
 */
export async function startRedisNodes(count: number = 3, core?: Core): Promise<RedisNodes> {
  const ports: number[] = [];
  const seeds: string[] = [];
  const nodes: DataNode[] = [];
  const closing: (() => Promise<unknown>)[] = [];
  for (let i = 0; i < count; i++) {
    const env = createNodeEnv({ log: { level: 'error' } });
    const node = await DataNode.start(env, { cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, seeds });
    seeds.push(node.address);
    nodes.push(node);
    const gateway = await startRedisGateway(env, node, {
      ...{ host: '127.0.0.1', port: 0, copies: Math.min(2, count) },
      consistent: core && { core, prefixes: ['consistent:'] },
    });
    ports.push(gateway.address.port);
    closing.push(
      () => gateway.close(),
      () => node.stop(),
      async () => env[Symbol.dispose](),
    );
  }
  const store = nodes[0]!.store('begun');
  await vi.waitFor(() => store.set('a', 1, { copies: count }), { timeout: 30_000, interval: 50 });
  return {
    ports,
    [Symbol.asyncDispose]: async () => {
      for (const close of closing) await close();
    },
  };
}
