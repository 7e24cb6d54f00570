/** Serves the page of the lab: a handful of files, on this machine only. */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { siteFiles } from '../../node/site-files.ts';

const HOST = '127.0.0.1';

export interface LabServer extends AsyncDisposable {
  /** Where the page is, with a `/` at its end. */
  readonly url: string;
}

/** `port` 0: any that is free. Rejects when the port is taken, or the page was not built. */
export async function startLabServer(port: number): Promise<LabServer> {
  const files = await siteFiles();
  const server = createServer(({ method, url = '/' }, response) => {
    // Whatever somebody sends: `//` is no address, and still a request.
    const name = url.replace(/\?.*/s, '').slice(1) || 'index.html';
    const file = files.get(name);
    response.setHeader('x-content-type-options', 'nosniff');
    if (method !== 'GET' && method !== 'HEAD') {
      response.writeHead(405, { allow: 'GET, HEAD' }).end();
      return;
    }
    if (file === undefined) {
      response.writeHead(404, { 'content-type': 'text/plain; charset=utf-8' }).end('There is no such file here.\n');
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
      reject(isTaken ? new Error(`port ${port} is taken: choose another with --port`, { cause: error }) : error);
    });
    server.listen(port, HOST, resolve);
  });
}
