// Three processes sell the seats of a concert. The concert is an actor, so no seat is sold twice, and its bookings
// survive when a process stops or crashes. A one-node Quorate cluster is the database; `postgres(pool)` works alike.
// `node main.mjs` prints:
//
//   30 customers try to hold seat 1 at three servers: 1 succeeds
//   ann holds seat 2 and pays; bob holds seat 3 and does not
//   server 1 shuts down, and server 2 is killed
//   at server 3, the unpaid holds expire: {"2":"ann"}

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { connect, startNode } from 'quorate';
import { defineActor, startActors } from 'quorate/actors';
import { quorate } from 'quorate/engines/quorate';

const HOLD_MS = 3000;

const concert = defineActor('concert', {
  state: () => ({ seats: {} }),
  calls: {
    hold(self, seat, customer) {
      if (seat in self.state.seats) return false;
      self.state.seats[seat] = { customer, isPaid: false };
      self.alarm('release', { delayMs: HOLD_MS });
      return true;
    },
    pay(self, seat, customer) {
      if (self.state.seats[seat]?.customer !== customer) throw new Error(`${customer} does not hold seat ${seat}`);
      self.state.seats[seat].isPaid = true;
    },
  },
  reads: {
    taken: (self) =>
      Object.fromEntries(Object.entries(self.state.seats).map(([seat, { customer }]) => [seat, customer])),
  },
  alarms: {
    release(self) {
      for (const [seat, { isPaid }] of Object.entries(self.state.seats)) if (!isPaid) delete self.state.seats[seat];
    },
  },
});

/** Runs one server. Requests arrive as messages from the parent process, in place of HTTP. */
async function serve(database) {
  const actors = await startActors(quorate(await connect(database)), { concert }, { ttlMs: 2000, shards: 8 });
  process.on('message', async ({ id, method, args }) => {
    process.send({ id, result: await actors.concert('friday')[method](...args) });
  });
  process.once('disconnect', () => process.exit());
  process.send('ready');
}

async function startServer(database) {
  const child = fork(fileURLToPath(import.meta.url), [database]);
  await once(child, 'message');
  const pending = [];
  child.on('message', ({ id, result }) => pending[id](result));
  return {
    call: (method, ...args) => new Promise((resolve) => child.send({ id: pending.push(resolve) - 1, method, args })),
    stop: (signal) => child.kill(signal) && once(child, 'exit'),
  };
}

async function freePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return port;
}

async function main() {
  const [dataDir, port] = [await mkdtemp(join(tmpdir(), 'seats-')), await freePort()];
  const database = `127.0.0.1:${port}`;
  const node = await startNode({ name: 'db', dataDir, port, initialCluster: { db: database }, logLevel: 'error' });
  const servers = await Promise.all([1, 2, 3].map(() => startServer(database)));

  const holds = await Promise.all(
    Array.from({ length: 30 }, (_, n) => servers[n % 3].call('hold', 1, `customer ${n}`)),
  );
  console.log(`30 customers try to hold seat 1 at three servers: ${holds.filter(Boolean).length} succeeds`);

  await servers[0].call('hold', 2, 'ann');
  await servers[1].call('pay', 2, 'ann');
  await servers[2].call('hold', 3, 'bob');
  console.log('ann holds seat 2 and pays; bob holds seat 3 and does not');

  await servers[0].stop('SIGTERM');
  await servers[1].stop('SIGKILL');
  console.log('server 1 shuts down, and server 2 is killed');

  while (3 in (await servers[2].call('taken'))) await sleep(100);
  console.log(`at server 3, the unpaid holds expire: ${JSON.stringify(await servers[2].call('taken'))}`);

  await servers[2].stop('SIGTERM');
  await node.stop();
  await rm(dataDir, { recursive: true });
}

await (process.argv[2] === undefined ? main() : serve(process.argv[2]));
