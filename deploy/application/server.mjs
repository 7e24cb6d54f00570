// An application that embeds a partitioned store, for ../kubernetes/application.yaml.
// `PUT /carts/ID` stores the request body, and `GET /carts/ID` returns it.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { startNode } from 'quorate';

const HTTP_SHUTDOWN_MS = 5000;
const CART_BYTES_MAX = 65_536;

const node = await startNode({
  core: false,
  cluster: 'shop',
  host: '0.0.0.0',
  port: 7600,
  advertise: process.env.POD_IP,
  seeds: [process.env.SEED],
  dataDir: process.env.DATA_DIR,
});
const carts = node.store('carts', { replicas: 3 });
let isReady = false;

async function respond(request) {
  const { method, url, headers } = request;
  if (url === '/health') return { status: 200 };
  if (url === '/ready') return { status: isReady ? 200 : 503 };
  if (!url.startsWith('/carts/')) return { status: 404 };
  if (method !== 'PUT') {
    const body = await carts.get(url);
    return { status: body === undefined ? 404 : 200, body };
  }
  if (!(Number(headers['content-length']) <= CART_BYTES_MAX)) return { status: 413 };
  await carts.set(url, await text(request));
  return { status: 204 };
}

const server = createServer((request, response) => {
  void respond(request)
    .catch((error) => ({ status: 503, body: error.message }))
    .then(({ status, body }) => response.writeHead(status, { 'content-type': 'text/plain' }).end(body));
}).listen(3000);

// Finish the requests in flight first. Then stop() hands this pod's data to the other pods.
process.once('SIGTERM', async () => {
  setTimeout(() => server.closeAllConnections(), HTTP_SHUTDOWN_MS).unref();
  await once(server.close(), 'close');
  await node.stop();
  process.exit(0);
});

// After a disk failure, Kubernetes restarts the container.
void node.fatal.then((error) => {
  console.error(error);
  process.exit(1);
});

// Become ready only with a peer and with this pod's share of the data. Kubernetes then stops the next old pod.
await node.ready({ members: 2, timeoutMs: 600_000 });
isReady = true;
