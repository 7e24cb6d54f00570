/**
 * One of three application processes, each with an embedded Quorate node. Without any external server, they elect a
 * leader, share configuration and increment a counter under a lock. `run.mjs` starts all three.
 *
 * Usage: node app.mjs a|b|c DATA_DIRECTORY [BASE_PORT]
 */
import { startNode, toText, txn } from 'quorate';

const [name = 'a', dataDirectory = './data', basePort = '7500'] = process.argv.slice(2);
const initialCluster = Object.fromEntries(
  ['a', 'b', 'c'].map((each, at) => [each, `127.0.0.1:${Number(basePort) + 10 * (at + 1)}`]),
);
const print = (text) => process.stdout.write(`${name}: ${text}\n`);

const node = await startNode({
  name,
  dataDir: `${dataDirectory}/${name}`,
  port: Number(initialCluster[name]?.split(':')[1]),
  initialCluster,
  logLevel: 'warn',
});
const client = await node.client();

// The elected leader writes the configuration. The guard makes the write fail if leadership was lost in the meantime.
void (async () => {
  const leadership = await client.election('app/leader').campaign(name);
  print(`leads, with token ${leadership.token}`);
  await client.txn({ if: [leadership.guard], then: [txn.put('app/config/greeting', `hello from ${name}`)] });
})();

// Every process watches the configuration and sees it as soon as it is written.
for await (const { events } of client.watch('app/config/greeting', { fromRevision: 1 })) {
  const last = events.at(-1);
  if (last === undefined) continue;
  print(`the greeting is "${toText(last.kv.value)}"`);
  break;
}

// Increment a counter under a lock. Without the lock, this read-modify-write would lose updates.
for (let turn = 0; turn < 5; turn++) {
  const lock = await client.lock('app/turns/lock');
  const before = Number(toText((await client.get('app/turns/count'))?.value ?? new Uint8Array()));
  const { succeeded } = await client.txn({ if: [lock.guard], then: [txn.put('app/turns/count', String(before + 1))] });
  if (!succeeded) throw new Error('the lock was lost before the write');
  await lock.release();
  print(`takes turn ${before + 1}`);
}

// Wait until all processes have finished, because the others need this node for a majority.
await client.doubleBarrier('app/done', 3).enter();
print('done');
process.on('SIGTERM', () => void node.stop().then(() => process.exit(0)));
process.send?.('done');
