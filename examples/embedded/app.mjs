/**
 * One of three application processes, each with an embedded Quorate node. Without any external server, they elect a
 * leader, share configuration and increment a counter under a lock. `run.mjs` starts all three.
 *
 * Usage: node app.mjs a|b|c DATA_DIRECTORY [BASE_PORT]
 */
import { once } from 'node:events';
import { startNode, toText } from 'quorate';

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
const shared = await node.shared();
const client = await node.client();

// The elected leader writes the configuration, and then leads until the process stops.
let isFinished = false;
void shared.election('leader').run(async ({ token, signal }) => {
  if (isFinished) return;
  print(`leads, with token ${token}`);
  await client.put('app/config/greeting', `hello from ${name}`);
  await once(signal, 'abort');
});

// Every process watches the configuration and sees it as soon as it is written.
for await (const { events } of client.watch('app/config/greeting', { fromRevision: 1 })) {
  const last = events.at(-1);
  if (last === undefined) continue;
  print(`the greeting is "${toText(last.kv.value)}"`);
  break;
}

// Increment a counter under a lock. Passing the handle makes the write fail if the lock was lost in the meantime.
const { records } = shared.backend;
for (let turn = 0; turn < 5; turn++) {
  await shared.lock('turns').run(async (handle) => {
    const { value = new Uint8Array(), revision = 0n } = (await records.get('turns')) ?? {};
    const count = Number(toText(value)) + 1;
    await records.put('turns', Buffer.from(String(count)), revision, handle);
    print(`takes turn ${count}`);
  });
}

// Wait until all processes have finished, because the others need this node for a majority.
isFinished = true;
await client.doubleBarrier('app/done', 3).enter();
print('done');
process.on('SIGTERM', () => void node.stop().then(() => process.exit(0)));
process.send?.('done');
