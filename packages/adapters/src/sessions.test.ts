import { expect, test } from 'vitest';
import type { ExpiringValues } from './expiring-values.ts';
import { SessionStore } from './fastify-session/session-store.ts';
import { Sessions } from './sessions.ts';

/** Returns a fake store that records its calls. */
function asked(fails: boolean = false): { readonly calls: unknown[]; readonly values: ExpiringValues } {
  const calls: unknown[] = [];
  const call =
    (name: string) =>
    async (...args: unknown[]): Promise<never> => {
      calls.push([name, ...args]);
      if (fails) throw new Error('away');
      return undefined as never;
    };
  const values = {
    get: call('get'),
    set: call('set'),
    touch: call('touch'),
    delete: call('delete'),
    keys: call('keys'),
  };
  return { calls, values };
}
const done = (call: (callback: (error?: unknown) => void) => void) => new Promise((resolve) => call(resolve));

test('a session without a cookie expiry lasts for ttlMs, one day by default', async () => {
  const { calls, values } = asked();
  await done((callback) => new Sessions(values).set('a', { cookie: { expires: null } }, callback));
  await done((callback) => new Sessions(values, { ttlMs: 5 }).touch('a', {}, callback));
  expect(calls).toEqual([
    ['get', 'destroyed:a'],
    ['set', 'a', { cookie: { expires: null } }, { ttlMs: 86_400_000 }],
    ['set', 'cookie:a', { expires: null, of: expect.any(Number) }, { ttlMs: 86_400_000 }],
    ['get', 'a'],
    ['touch', 'a', { ttlMs: 5 }],
  ]);
});

test('a touched session is returned with its new expiry, which the next save uses', async () => {
  const held = new Map<string, unknown>();
  const sessions = new Sessions({
    ...asked().values,
    get: async (key) => held.get(key),
    set: async (key, value) => void held.set(key, value),
    touch: async (key) => held.has(key),
  });
  const ending = (hours: number) => ({ cookie: { expires: new Date(Date.now() + hours * 3_600_000).toJSON() } });
  for (const [call, session] of [
    ['set', ending(1)],
    ['touch', ending(3)],
    ['set', ending(2)],
  ] as const) {
    await done((callback) => sessions[call]('a', session, callback));
    expect(await new Promise((resolve) => sessions.get('a', (_error, found) => resolve(found)))).toEqual(session);
  }
});

test('a slow read-only request does not shorten a session whose maxAge was extended meanwhile', async () => {
  const { calls, values } = asked();
  const sessions = new Sessions({
    ...values,
    get: async () => ({ user: 'ann', cookie: { originalMaxAge: 3_600_000 } }),
  });
  const before = { cookie: { originalMaxAge: 2000, expires: new Date(Date.now() + 60_000) } };
  await done((callback) => sessions.touch('a', before, callback));
  expect(calls).toEqual([]);
});

test('a session with an expired cookie is deleted', async () => {
  const { calls, values } = asked();
  const ended = { cookie: { expires: new Date(0) } };
  await done((callback) => new Sessions(values).set('a', ended, callback));
  await done((callback) => new Sessions(values).touch('a', ended, callback));
  expect(calls).toEqual([
    ['delete', 'a'],
    ['delete', 'a'],
  ]);
});

test('an in-flight request in any process cannot restore a session after logout', async () => {
  const held = new Map<string, unknown>();
  const values: ExpiringValues = {
    get: async (key) => held.get(key),
    set: async (key, value) => void held.set(key, value),
    touch: async (key) => held.has(key),
    delete: async (key) => held.delete(key),
    keys: async () => [...held.keys()],
  };
  const sessions = new Sessions(values);
  const session = { cookie: { expires: null }, name: 'ann' };
  const get = () => new Promise((resolve) => sessions.get('a', (_error, found) => resolve(found)));
  await done((callback) => sessions.set('a', session, callback));
  expect(await get()).toEqual(session);
  await done((callback) => sessions.destroy('a', callback));
  await done((callback) => sessions.set('a', session, callback));
  expect(await get()).toBeUndefined();
  // Another process saves the session before it learns of the logout.
  held.set('a', session);
  expect(await get()).toBeUndefined();
});

test('store errors are passed to the callback', async () => {
  const { values } = asked(true);
  expect(await done((callback) => new Sessions(values).get('a', callback))).toEqual(new Error('away'));
  expect(await done((callback) => new Sessions(values).destroy('a', callback))).toEqual(new Error('away'));
});

test.each([true, false])(
  'the last cookie written wins, even if it expires sooner; modified: %s',
  async (isModified) => {
    const kept = new Map<string, unknown>();
    const values = {
      ...asked().values,
      get: async (key: string) => kept.get(key) as never,
      set: async (key: string, value: unknown) => void kept.set(key, value),
      touch: async (key: string) => kept.has(key),
      delete: async (key: string) => kept.delete(key),
    };
    const sessions = new Sessions(values);
    const [late, soon] = [3_600_000, 60_000].map((ms) => ({
      expires: new Date(Date.now() + ms).toISOString(),
      originalMaxAge: ms,
    }));
    await done((callback) => sessions.set('a', { cookie: late, isModified: () => true }, callback));
    await done((callback) => sessions.set('a', { cookie: late, isModified: () => false }, callback));
    await done((callback) => sessions.set('a', { cookie: soon, isModified: () => isModified }, callback));
    if (isModified) {
      await done((callback) =>
        sessions.set('a', { cookie: soon, isModified: () => true, isAdmin: true } as never, callback),
      );
      // A slow read-only request that started earlier.
      await done((callback) => sessions.set('a', { cookie: late, isModified: () => false }, callback));
    }
    const read = await new Promise((resolve) => sessions.get('a', (_error, session) => resolve(session)));
    expect(read).toMatchObject({ cookie: soon });
  },
);

test('all, length and clear cover every session except destroyed ones', async () => {
  const held = new Map<string, unknown>();
  const sessions = new Sessions({
    ...asked().values,
    get: async (key) => held.get(key),
    set: async (key, value) => void held.set(key, value),
    delete: async (key) => held.delete(key),
    keys: async () => [...held.keys()],
  });
  const all = () => new Promise((resolve) => sessions.all((_error, found) => resolve(found)));
  const length = () => new Promise((resolve) => sessions.length((_error, found) => resolve(found)));
  const session = { cookie: { expires: null }, user: 'ann' };
  for (const id of ['a', 'b', 'c']) await done((callback) => sessions.set(id, session, callback));
  await done((callback) => sessions.destroy('b', callback));
  // Simulate a concurrent save by another process.
  held.set('b', session);
  expect([await all(), await length()]).toEqual([['a', 'c'].map((id) => ({ ...session, id })), 2]);
  await done((callback) => sessions.clear(callback));
  await done((callback) => sessions.set('a', session, callback));
  expect([await all(), await length()]).toEqual([[], 0]);
});

test.each(['length', 'clear'] as const)('%s yields to the event loop on a large store', async (name) => {
  const keys = async (): Promise<string[]> => Array.from({ length: 600 }, (_, at) => `session ${at}`);
  const turns: boolean[] = [];
  setImmediate(() => turns.push(true));
  await done((callback) => new Sessions({ ...asked().values, keys })[name](callback));
  expect(turns).toEqual([true]);
});

test.each([Sessions, SessionStore])(
  'the later of two saves wins, regardless of which read finishes first: %o',
  async (Store) => {
    const held = new Map<string, unknown>();
    const delays = [50];
    const sessions = new Store({
      ...asked().values,
      get: () => new Promise((resolve) => setTimeout(resolve, delays.shift())),
      set: async (key, value) => void held.set(key, value),
    });
    await Promise.all([1, 2].map((step) => done((callback) => sessions.set('a', { step } as object, callback))));
    expect(held.get('a')).toEqual({ step: 2 });
  },
);

test('a session saved with a longer lifetime keeps it despite a concurrent touch', async () => {
  const lasting = (ms: number) => ({ cookie: { originalMaxAge: ms, expires: new Date(Date.now() + ms).toJSON() } });
  const read = [lasting(60_000), { ...lasting(86_400_000), remember: true }];
  const ends: unknown[] = [];
  const sessions = new Sessions({
    ...asked().values,
    get: async () => read.shift(),
    touch: async (_key, { ttlMs }) => ends.push(ttlMs) > 0,
  });
  await done((callback) => sessions.touch('a', lasting(60_000), callback));
  expect(ends.at(-1)).toBeGreaterThan(80_000_000);
});

test('a session that has a tombstone is deleted when read', async () => {
  const { calls, values } = asked();
  await done((callback) => new Sessions({ ...values, get: async () => ({}) }).get('a', callback));
  expect(calls).toEqual([['delete', 'a']]);
});

test('a change made during a save is written by the next save, even if isModified is false', async () => {
  const { calls, values } = asked();
  const sessions = new Sessions({ ...values, touch: async () => true });
  const session = { cart: '', isModified: () => false };
  const saving = done((callback) => sessions.set('a', session, callback));
  session.cart = 'tea';
  await saving;
  await done((callback) => sessions.set('a', session, callback));
  expect(calls).toContainEqual(['set', 'a', { cart: 'tea' }, expect.anything()]);
});

test('a logout record is stored under a destroyed id until its numeric expiry', async () => {
  const held = new Map<string, { value: unknown; ttlMs: number | undefined }>();
  const sessions = new Sessions({
    ...asked().values,
    get: async (key) => held.get(key)?.value,
    set: async (key, value, options) => void held.set(key, { value, ttlMs: options?.ttlMs }),
    delete: async (key) => held.delete(key),
  });
  const read = () => new Promise((resolve) => sessions.get('a', (_error, found) => resolve(found)));
  for (const days of [7, 30]) {
    const notice = { cookie: { expires: Date.now() + days * 86_400_000 } };
    await done((callback) => sessions.destroy('a', callback));
    expect(await read()).toBeUndefined();
    await done((callback) => sessions.set('a', notice, callback));
    expect(await read()).toEqual(notice);
    expect(Math.round(held.get('a')!.ttlMs! / 86_400_000)).toBe(days);
  }
});

test.each([Number.NaN, 0])('a ttlMs of %d is refused', (ttlMs) => {
  expect(() => new Sessions(asked().values, { ttlMs })).toThrow('greater than 0');
});

test('a store that is not of the expiring type is refused', () => {
  expect(() => new Sessions({ ...asked().values, touch: undefined } as never)).toThrow("type: 'expiring'");
});

test.each([
  [60_000, -5000, []],
  [60_000, 5000, []],
  [1, -5000, [['delete', 'a']]],
])(
  'a streamed response with a maxAge of %i that ends with %i ms left, after other requests',
  async (maxAge, leftMs, expected) => {
    const { calls, values } = asked();
    const cookie = (originalMaxAge: number, ms: number) => ({
      originalMaxAge,
      expires: new Date(Date.now() + ms).toJSON(),
    });
    const sessions = new Sessions({ ...values, get: async () => cookie(60_000, 59_000) });
    await done((callback) => sessions.touch('a', { cookie: cookie(maxAge, leftMs) }, callback));
    expect(calls).toEqual(expected);
  },
);

test('an Express session can have a data field named isModified', async () => {
  const { calls, values } = asked();
  await done((callback) => new Sessions(values).set('a', { isModified: true as never }, callback));
  expect(calls).toContainEqual(['set', 'a', { isModified: true }, expect.anything()]);
});
