/** Opens the data directories of three nodes, or a snapshot, in format 1. */
import { connect, startNode, toText } from 'quorate';
import { runPart, same } from '../support/checks.mjs';
import { quorate, startCluster } from '../support/servers.mjs';
import { TEXT } from '../support/values.mjs';

async function keys(endpoint) {
  const client = await connect(endpoint);
  const text = async (key, options) => toText((await client.get(key, options)).value);
  same(`the number of keys at ${endpoint}`, (await client.range({ prefix: 'k/' })).kvs.length, 50);
  same('values', [await text('k/49'), await text('last'), await text(TEXT)], ['v399', 'written last', 'wert ✓']);
  same('a large value', (await text('big/60k')).length, 60_000);
  same('an old value', await text('k/7', { revision: 300 }), 'v257');
  await client.put('more', endpoint);
  same('a new value', await text('more'), endpoint);
  await client.close();
}

async function cluster(directory) {
  const nodes = await startCluster(`${directory}/data`, 21400);
  for (const endpoint of nodes.endpoints.split(',')) await keys(endpoint);
  await nodes.kill();
}

async function snapshot(directory) {
  const address = '127.0.0.1:21440';
  const dataDir = `${directory}/restored`;
  const flags = ['--name', 'r', '--data-dir', dataDir, '--initial-cluster', `r=${address}`];
  await quorate(['snapshot', 'restore', `${directory}/saved.snapshot`, ...flags]);
  const node = await startNode({ name: 'r', dataDir, port: 21440, initialCluster: { r: address }, logLevel: 'error' });
  await keys(address).finally(() => node.stop());
}

await runPart({ cluster, snapshot });
