import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SessionStore } from './express-session.ts';

test('the request after a redirect sees a login or logout that is still being saved', async () => {
  const held = new Map<string, unknown>();
  const store = new SessionStore({
    get: async (key) => held.get(key),
    set: (key, value) => nextTurn().then(() => void held.set(key, value)),
    touch: async (key) => held.has(key),
    delete: (key) => nextTurn().then(() => held.delete(key)),
    keys: async () => [...held.keys()],
  });
  const read = () => new Promise((resolve) => store.get('a', (_error, found) => resolve(found)));
  const session = { cookie: { originalMaxAge: null }, user: 'ann' };
  store.set('a', session);
  expect(await read()).toEqual(session);
  store.destroy('a');
  expect(await read()).toBeUndefined();
});
