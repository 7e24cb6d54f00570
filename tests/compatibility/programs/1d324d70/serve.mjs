/** An HTTP server for cells and for health checks. */
import { once } from 'node:events';
import { createServer } from 'node:http';

/** Starts an HTTP server. */
export async function serve(port, handler) {
  const server = createServer(handler);
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return server;
}
