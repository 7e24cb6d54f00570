/**
 * Runs a disk-backed storage node with a Redis gateway, like `quorate serve` but without Raft.
 *
 * Usage: `node node.js DIRECTORY REDIS-PORT PORT SEEDS…`
 */
import { DataNode, StoreDisk } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { startRedisGateway } from '@quorate/gateways/redis';

const [directory, redisPort, port, ...seeds] = process.argv.slice(2);
const host = '127.0.0.1';
const cluster = 'bench';
const env = createNodeEnv({ log: { level: 'error', format: 'pretty' } });
const disk = await StoreDisk.open(env, { cluster, directories: [directory!] });
const node = await DataNode.start(env, { cluster, listen: { host, port: Number(port) }, seeds, disk });
await startRedisGateway(env, node, { host, port: Number(redisPort), copies: 2 });
