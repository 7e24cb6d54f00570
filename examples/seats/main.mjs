// Three processes sell the seats of a concert. The concert is an actor, so no seat is sold twice, and its bookings
// survive when a process stops or crashes. Each server streams the seat map to browsers as server-sent events.
// A one-node Quorate cluster is the database; `postgres(pool)` works alike.
// `node main.mjs` prints:
//
//   30 customers try to hold seat 1 at three servers: 1 succeeds
//   ann holds seat 2 and pays; bob holds seat 3 and does not
//   a browser at server 3 sees that bob holds seat 3
//   server 1 shuts down, and server 2 is killed
//   the browser sees the unpaid holds expire: {"2":"ann"}

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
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
      self.alarm('release', { delayMs: HOLD_MS, id: `seat ${seat}`, argument: seat });
      return true;
    },
    pay(self, seat, customer) {
      if (self.state.seats[seat]?.customer !== customer) throw new Error(`${customer} does not hold seat ${seat}`);
      self.state.seats[seat].isPaid = true;
      self.cancelAlarm('release', `seat ${seat}`);
    },
  },
  reads: {
    taken: (self) =>
      Object.fromEntries(Object.entries(self.state.seats).map(([seat, { customer }]) => [seat, customer])),
  },
  alarms: {
    release(self, seat) {
      delete self.state.seats[seat];
    },
  },
});

/** Sends the seat map now and after each change. A browser reads it with `new EventSource(url)`. */
async function streamSeats(actors, response) {
  const gone = new AbortController();
  response.on('close', () => gone.abort());
  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
  for await (const taken of actors.concert('friday', { signal: gone.signal }).taken.subscribe()) {
    // While a slow browser catches up, the subscription skips to the latest map.
    if (!response.write(`data: ${JSON.stringify(taken)}\n\n`)) await once(response, 'drain', { signal: gone.signal });
  }
  response.end();
}

/** Runs one server. To keep the example short, bookings arrive as messages from the parent process. */
async function serve(database) {
  const actors = await startActors(quorate(await connect(database)), { concert }, { ttlMs: 2000, shards: 8 });
  const server = createServer((_request, response) => streamSeats(actors, response).catch(() => response.destroy()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  process.on('message', async ({ id, method, args }) => {
    process.send({ id, result: await actors.concert('friday')[method](...args) });
  });
  process.once('disconnect', () => process.exit());
  process.send(`http://127.0.0.1:${server.address().port}/`);
}

async function startServer(database) {
  const child = fork(fileURLToPath(import.meta.url), [database]);
  const [url] = await once(child, 'message');
  const pending = [];
  child.on('message', ({ id, result }) => pending[id](result));
  return {
    url,
    call: (method, ...args) => new Promise((resolve) => child.send({ id: pending.push(resolve) - 1, method, args })),
    stop: (signal) => child.kill(signal) && once(child, 'exit'),
  };
}

/** Stands in for a browser. `waitFor` reads events until a seat map satisfies a condition. */
async function openBrowser(url) {
  const [response] = await once(get(url), 'response');
  const lines = createInterface({ input: response })[Symbol.asyncIterator]();
  return {
    async waitFor(isWanted) {
      for (;;) {
        const { value: line } = await lines.next();
        const taken = line.startsWith('data: ') ? JSON.parse(line.slice('data: '.length)) : undefined;
        if (taken !== undefined && isWanted(taken)) return taken;
      }
    },
    close: () => response.destroy(),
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
  const browser = await openBrowser(servers[2].url);

  const holds = await Promise.all(
    Array.from({ length: 30 }, (_, n) => servers[n % 3].call('hold', 1, `customer ${n}`)),
  );
  console.log(`30 customers try to hold seat 1 at three servers: ${holds.filter(Boolean).length} succeeds`);

  await servers[0].call('hold', 2, 'ann');
  await servers[1].call('pay', 2, 'ann');
  await servers[2].call('hold', 3, 'bob');
  console.log('ann holds seat 2 and pays; bob holds seat 3 and does not');
  const held = await browser.waitFor((taken) => 3 in taken);
  console.log(`a browser at server 3 sees that ${held[3]} holds seat 3`);

  await servers[0].stop('SIGTERM');
  await servers[1].stop('SIGKILL');
  console.log('server 1 shuts down, and server 2 is killed');

  const left = await browser.waitFor((taken) => !(3 in taken));
  console.log(`the browser sees the unpaid holds expire: ${JSON.stringify(left)}`);

  browser.close();
  await servers[2].stop('SIGTERM');
  await node.stop();
  await rm(dataDir, { recursive: true });
}

await (process.argv[2] === undefined ? main() : serve(process.argv[2]));
