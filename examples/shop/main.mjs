// Three shop servers share sessions, a price cache and Socket.IO broadcasts without Redis or a database.
// The session survives when one server is killed.
// `node main.mjs` prints:
//
//   ann puts tea into her cart, at server 1: tea
//   ann puts milk into her cart, at server 2: tea, milk
//   server 1 computes the price of tea: 3
//   server 2 has cached the price of tea: 3
//   cleo, at server 3, receives: milk is popular
//   server 1 is killed
//   ann looks at her cart, at server 3: tea, milk

import { fork } from 'node:child_process';
import { createServer } from 'node:http';
import { fileURLToPath } from 'node:url';
import express from 'express';
import session from 'express-session';
import Keyv from 'keyv';
import { startNode } from 'quorate';
import { SessionStore } from 'quorate/adapters/express-session';
import { KeyvStore } from 'quorate/adapters/keyv';
import { socketIoAdapter } from 'quorate/adapters/socket.io';
import { Server } from 'socket.io';
import { io as connect } from 'socket.io-client';

const SERVERS = 3;

/** Runs one server. All three run the same code. */
async function serve(cluster) {
  const node = await startNode({ core: false, cluster });
  const store = new SessionStore(node.store('sessions', { type: 'expiring' }));
  const prices = new Keyv({ store: new KeyvStore(node.store('prices', { type: 'expiring' })), ttl: 60_000 });
  const app = express();
  const http = createServer(app);
  const io = new Server(http, { adapter: socketIoAdapter(node) });

  app.use(session({ store, secret: 'shared by all servers', resave: false, saveUninitialized: false }));
  app.post('/cart/:item', ({ session, params }, response) => {
    session.cart = [...(session.cart ?? []), params.item];
    response.send(session.cart.join(', '));
  });
  app.get('/cart', ({ session }, response) => response.send(session.cart.join(', ')));
  app.get('/price/:item', async ({ params: { item } }, response) => {
    const known = await prices.get(item);
    if (known === undefined) await prices.set(item, 3);
    response.send(
      known === undefined ? `computes the price of ${item}: 3` : `has cached the price of ${item}: ${known}`,
    );
  });
  app.post('/news/:text', ({ params }, response) => response.send(String(io.emit('news', params.text))));

  await waitForPeers(node);
  http.listen(0, '127.0.0.1', () => process.send(`http://127.0.0.1:${http.address().port}`));
}

/** Waits until all servers are connected, by retrying a write that needs a replica on each of them. */
async function waitForPeers(node) {
  const writeToAll = () => node.store('ready').set(node.address, true, { copies: SERVERS });
  while (
    !(await writeToAll().then(
      () => true,
      () => false,
    ))
  )
    await new Promise((resolve) => setTimeout(resolve, 50));
}

/** Starts the servers and acts as their customers. */
async function visit() {
  const program = fileURLToPath(import.meta.url);
  const servers = Array.from({ length: SERVERS }, () => fork(program, [`shop-${process.pid}`], { execArgv: [] }));
  const urls = await Promise.all(servers.map((each) => new Promise((resolve) => each.once('message', resolve))));
  let cookie = '';
  const request = async (server, method, path) => {
    // Pause like a real user. This gives the previous write time to replicate.
    await new Promise((resolve) => setTimeout(resolve, 300));
    const response = await fetch(urls[server - 1] + path, { method, headers: { cookie } });
    cookie = response.headers.get('set-cookie')?.split(';')[0] ?? cookie;
    return response.text();
  };

  console.log(`ann puts tea into her cart, at server 1: ${await request(1, 'POST', '/cart/tea')}`);
  console.log(`ann puts milk into her cart, at server 2: ${await request(2, 'POST', '/cart/milk')}`);
  for (const server of [1, 2]) console.log(`server ${server} ${await request(server, 'GET', '/price/tea')}`);

  const cleo = connect(urls[2]);
  await new Promise((resolve) => cleo.once('connect', resolve));
  const heard = new Promise((resolve) => cleo.once('news', resolve));
  await request(1, 'POST', '/news/milk is popular');
  console.log(`cleo, at server 3, receives: ${await heard}`);
  cleo.close();

  servers[0].kill('SIGKILL');
  console.log('server 1 is killed');
  console.log(`ann looks at her cart, at server 3: ${await request(3, 'GET', '/cart')}`);
  for (const server of servers) server.kill('SIGKILL');
}

await (process.send === undefined ? visit() : serve(process.argv[2]));
