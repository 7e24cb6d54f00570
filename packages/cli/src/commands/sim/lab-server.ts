/** Serves the lab's static files on the loopback interface. */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { siteFiles } from 'quorate/internal/node/site-files';

const HOST = '127.0.0.1';

export interface LabServer extends AsyncDisposable {
  /** The URL of the lab, with a trailing slash. */
  readonly url: string;
}

/** Starts the server. Port 0 picks any free port. Rejects if the port is in use or the lab has not been built. */
export async function startLabServer(port: number): Promise<LabServer> {
  const files = await siteFiles();
  const server = createServer(({ method, url = '/' }, response) => {
    // Avoid `new URL()`, which throws on a request target such as `//`.
    const name = url.replace(/\?.*/s, '').slice(1) || 'index.html';
    const file = files.get(name);
    response.setHeader('x-content-type-options', 'nosniff');
    if (method !== 'GET' && method !== 'HEAD') {
      response.writeHead(405, { allow: 'GET, HEAD' }).end();
      return;
    }
    if (file === undefined) {
      response.writeHead(404, { 'content-type': 'text/plain; charset=utf-8' }).end('Not found.\n');
      return;
    }
    response.writeHead(200, { ...file.headers, 'content-length': file.body.length });
    response.end(method === 'HEAD' ? undefined : file.body);
  });
  await listening(server, port);
  return {
    url: `http://${HOST}:${(server.address() as AddressInfo).port}/`,
    [Symbol.asyncDispose]: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

function listening(server: Server, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      const isTaken = error.code === 'EADDRINUSE';
      reject(isTaken ? new Error(`port ${port} is in use: choose another with --port`, { cause: error }) : error);
    });
    server.listen(port, HOST, resolve);
  });
}
