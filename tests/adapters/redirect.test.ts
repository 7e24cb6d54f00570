import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { SessionStore } from '@quorate/adapters/express-session';
import express from 'express';
import session from 'express-session';
import { expect, test } from 'vitest';

test('in Express, a redirect leaves only when its session is saved', async () => {
  const held = new Map<string, unknown>();
  const store = new SessionStore({
    get: async (key) => held.get(key),
    set: (key, value) => pause(200).then(() => void held.set(key, value)),
    touch: async (key) => held.has(key),
    delete: async (key) => held.delete(key),
    keys: async () => [...held.keys()],
  });
  const app = express().use(session({ store, secret: 'test', resave: false, saveUninitialized: false }));
  app.get('/:user', (request, response) => {
    Object.assign(request.session, request.params);
    response.redirect('/');
  });
  await using server = app.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  for (const user of ['ann', 'ben']) {
    const answer = await fetch(`http://127.0.0.1:${port}/${user}`, { redirect: 'manual' });
    expect([...held.values()]).toContainEqual(expect.objectContaining({ user }));
    expect(await answer.text()).toBe('Found. Redirecting to /');
  }
});
