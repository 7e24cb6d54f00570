/** Starts one instance. `QUORATE_ENGINE` selects the backend, and `PORT` the HTTP port. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { serve } from '@hono/node-server';
import { gracefulShutdown, openBackend } from 'quorate/engines';
import { createApi } from './api.ts';
import { startShop } from './shop.ts';

const { QUORATE_ENGINE = 'memory:', PORT = '3000', QUORATE_CLIENT_TLS: certs } = process.env;

const pem = (name: string): string => readFileSync(`${certs}/${name}`, 'utf8');
const tls = certs ? { ca: pem('ca.crt'), cert: pem('tls.crt'), key: pem('tls.key') } : undefined;
export const shared = await openBackend(QUORATE_ENGINE, { tls });

// A real shop would call its warehouse and its mail provider here.
export const shop = await startShop(shared, {
  reserve: (key, items) => console.log(`reserve ${items.join(', ')} (${key})`),
  release: (key) => console.log(`release (${key})`),
  ship: (key, { customer }) => console.log(`ship to ${customer} (${key})`),
  sendEmail: (key, { to, subject }) => console.log(`e-mail to ${to}: ${subject} (${key})`),
});

export const api = createApi(shared, shop);
const server = serve({ fetch: api.fetch, hostname: '127.0.0.1', port: Number(PORT) });
gracefulShutdown(shared, { server });

await once(server, 'listening');
export const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
console.log(`listening on ${url}`);
