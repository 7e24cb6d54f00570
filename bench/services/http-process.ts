/**
 * A server of the benchmark, in its own process: `node http-process.js backend|quorate|fastify PORT [BACKEND_PORT]`.
 */
import { createServer } from 'node:http';

const host = '127.0.0.1';
const [kind, port, backendPort] = [process.argv[2], Number(process.argv[3]), Number(process.argv[4])];

if (kind === 'backend') {
  const [small, large] = [Buffer.alloc(100, 'x'), Buffer.alloc(65_536, 'x')];
  createServer({ keepAliveTimeout: 60_000 }, (request, response) => {
    const body = request.url === '/large' ? large : small;
    response.writeHead(200, { 'Content-Type': 'text/plain', 'Content-Length': body.length }).end(body);
  }).listen(port, host);
} else if (kind === 'quorate') {
  const [{ memory }, { services }] = await Promise.all([import('quorate/engines/memory'), import('quorate/services')]);
  const mesh = services(memory());
  await mesh.register('backend', { address: host, port: backendPort });
  await mesh.proxy({ host, port, service: 'backend' });
} else {
  const [{ fastify }, { default: proxy }] = await Promise.all([import('fastify'), import('@fastify/http-proxy')]);
  await fastify()
    .register(proxy, { upstream: `http://${host}:${backendPort}` })
    .listen({ host, port });
}
