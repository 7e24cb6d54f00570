// An instance of `orders` without a signal handler: node instance.mjs POSTGRES_URL. It logs each request that it receives.
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { createServer } from 'node:http';
import pg from 'pg';
import { postgres } from 'quorate/engines/postgres';
import { services } from 'quorate/services';

const pool = new pg.Pool({ connectionString: process.argv[2], max: 3 }).on('error', () => {});
const server = createServer((request, response) => {
  writeSync(1, `${request.url.slice(1)}\n`);
  request.resume().on('end', () => setTimeout(() => response.end(String(process.pid)), 20));
});
await once(server.listen(0, '127.0.0.1'), 'listening');
await services(postgres(pool, { onWarning() {} })).register('orders', { server, ttlMs: 2000, drainMs: 1500 });
process.send('registered');
