// Prints what two instances of a service receive through mesh.fetch. The first one refuses connections.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { memory } from 'quorate/engines/memory';
import { services } from 'quorate/services';

const shared = memory();
const mesh = services(shared);
const servers = [0, 1].map(() => createServer(({ headers, url }, response) => response.end(headers.host + url)));
for (const server of servers) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  await mesh.register('orders', { server, drainMs: 0 });
}
servers[0].close();
const post = async (path) => (await mesh.fetch(`http://orders/${path}`, { method: 'POST', body: 'x' })).text();
console.log((await Promise.all([post('a'), post('b')])).join());
await shared.close();
