/**
 * One of three application processes, each with an embedded Quorate node that uses mutual TLS and authentication.
 * Without any external server, they elect a leader, share a CRDT store, increment a counter under a lock and take a
 * backup. `run.mjs` creates the certificates and starts all three.
 *
 * Usage: [CERTS=… ROOT_PASSWORD=… APP_PASSWORD=…] node app.mjs a|b|c DIRECTORY [BASE_PORT]
 *
 * Without those variables it uses neither TLS nor users, which is safe only on loopback.
 */
import { once } from 'node:events';
import { createWriteStream } from 'node:fs';
import { rename } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { startNode, toText } from 'quorate';
import { gracefulShutdown } from 'quorate/engines';
import { enableAuthentication } from './users.mjs';

const [name = 'a', directory = './data', basePort = '7500'] = process.argv.slice(2);
const { CERTS, ROOT_PASSWORD, APP_PASSWORD } = process.env;
const NAMES = ['a', 'b', 'c'];
const portOf = (member) => Number(basePort) + 10 * (NAMES.indexOf(member) + 1);
const print = (text) => process.stdout.write(`${name}: ${text}\n`);

const node = await startNode({
  name,
  dataDir: `${directory}/${name}`,
  tls: CERTS && `${CERTS}/${name}`,
  port: portOf(name),
  dataPort: portOf(name) + 4,
  initialCluster: Object.fromEntries(NAMES.map((member) => [member, `127.0.0.1:${portOf(member)}`])),
  // The node shares the event loop with the application, so the timeout must exceed its longest pause.
  electionTimeoutMs: 1500,
  logLevel: 'warn',
});
// After a disk failure or a removal, the node serves nothing.
void node.fatal.then(() => process.exit(1));
void node.removed.then(() => process.exit(0));

const root = await node.client(ROOT_PASSWORD && { user: 'root', password: ROOT_PASSWORD });
if (ROOT_PASSWORD) await enableAuthentication(root, { root: ROOT_PASSWORD, app: APP_PASSWORD });

const shared = await node.shared(APP_PASSWORD && { user: 'app', password: APP_PASSWORD });
gracefulShutdown(shared, { afterClose: () => node.stop() });

// The members find each other's CRDT stores through the cluster.
const visits = node.store('visits', { type: 'counter' });
await node.ready({ members: 3 });
await visits.add('/home', 1, { copies: 3 });

// The elected leader publishes a setting, and then leads until the process stops.
const greeted = Promise.withResolvers();
const settings = await shared.settings('app', { greeting: '' }, { onChange: greeted.resolve });
let isFinished = false;
void shared.election('leader').run(async ({ token, signal }) => {
  if (isFinished) return;
  print(`leads, with token ${token}`);
  await settings.set({ greeting: `hello from ${name}` });
  await once(signal, 'abort');
});
if (settings.values.greeting === '') await greeted.promise;
print(`the greeting is "${settings.values.greeting}"`);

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
await root.doubleBarrier('done', 3).enter();
print(`counts ${await visits.get('/home')} visits`);

// A partial backup is unusable, so the file gets its name only when it is complete.
if (name === 'a') {
  await pipeline(root.cluster.backup(), createWriteStream(`${directory}/backup.tmp`, { mode: 0o600, flush: true }));
  await rename(`${directory}/backup.tmp`, `${directory}/quorate.backup`);
}
print('done');
process.send?.('done', () => process.disconnect());
