import { expect, test, vi } from 'vitest';
import type { ExpiringValues } from './expiring-values.ts';
import { SessionStore } from './fastify-session/session-store.ts';
import { Sessions } from './sessions.ts';

/** What was asked of a store. */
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

test('a session without an end lasts for a day, or as long as was said', async () => {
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

test('a session that was touched comes with its new end, by which whoever saves it goes', async () => {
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

test('a slow request that only reads does not cut short a session that has got a longer maxAge meanwhile', async () => {
  const { calls, values } = asked();
  const sessions = new Sessions({
    ...values,
    get: async () => ({ user: 'ann', cookie: { originalMaxAge: 3_600_000 } }),
  });
  const before = { cookie: { originalMaxAge: 2000, expires: new Date(Date.now() + 60_000) } };
  await done((callback) => sessions.touch('a', before, callback));
  expect(calls).toEqual([]);
});

test('a session whose cookie has ended is gone', async () => {
  const { calls, values } = asked();
  const ended = { cookie: { expires: new Date(0) } };
  await done((callback) => new Sessions(values).set('a', ended, callback));
  await done((callback) => new Sessions(values).touch('a', ended, callback));
  expect(calls).toEqual([
    ['delete', 'a'],
    ['delete', 'a'],
  ]);
});

test('a request that was under way brings back nobody who has logged out, in whichever process', async () => {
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
  // What another process wrote before it heard of the end.
  held.set('a', session);
  expect(await get()).toBeUndefined();
});

test('what goes wrong in the store is told to who asked', async () => {
  const { values } = asked(true);
  expect(await done((callback) => new Sessions(values).get('a', callback))).toEqual(new Error('away'));
  expect(await done((callback) => new Sessions(values).destroy('a', callback))).toEqual(new Error('away'));
});

test.each([true, false])(
  'the cookie that was written last counts, also when it ends sooner; modified: %s',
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
      // A slow request that has only read, before that.
      await done((callback) => sessions.set('a', { cookie: late, isModified: () => false }, callback));
    }
    const read = await new Promise((resolve) => sessions.get('a', (_error, session) => resolve(session)));
    expect(read).toMatchObject({ cookie: soon });
  },
);

test('all sessions are listed with their ids, counted and cleared, but none that was destroyed', async () => {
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
  // As another process may have done meanwhile.
  held.set('b', session);
  expect([await all(), await length()]).toEqual([['a', 'c'].map((id) => ({ ...session, id })), 2]);
  await done((callback) => sessions.clear(callback));
  await done((callback) => sessions.set('a', session, callback));
  expect([await all(), await length()]).toEqual([[], 0]);
});

test.each(['length', 'clear'] as const)('the process does other things during %s of many sessions', async (name) => {
  const keys = async (): Promise<string[]> => Array.from({ length: 600 }, (_, at) => `session ${at}`);
  const turns: boolean[] = [];
  setImmediate(() => turns.push(true));
  await done((callback) => new Sessions({ ...asked().values, keys })[name](callback));
  expect(turns).toEqual([true]);
});

test.each([Sessions, SessionStore])(
  'of two saves the later one stays, whichever read ends first: %o',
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

test('a session that is saved with a longer life while another request puts off its end keeps that', async () => {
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

test('a session that is found beside the note of its end is deleted', async () => {
  const { calls, values } = asked();
  await done((callback) => new Sessions({ ...values, get: async () => ({}) }).get('a', callback));
  expect(calls).toEqual([['delete', 'a']]);
});

test('what is set during a save is written by the next, though the session calls itself unchanged', async () => {
  const { calls, values } = asked();
  const sessions = new Sessions({ ...values, touch: async () => true });
  const session = { cart: '', isModified: () => false };
  const saving = done((callback) => sessions.set('a', session, callback));
  session.cart = 'tea';
  await saving;
  await done((callback) => sessions.set('a', session, callback));
  expect(calls).toContainEqual(['set', 'a', { cart: 'tea' }, expect.anything()]);
});

test('the notice of a logout is kept under an id that was destroyed, until its end, which is a number', async () => {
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

test.each([Number.NaN, 0])('a ttlMs of %d is a warning, and logouts work', async (ttlMs) => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const { calls, values } = asked();
  await done((callback) => new Sessions(values, { ttlMs }).destroy('a', callback));
  expect(calls).toContainEqual(['set', 'destroyed:a', true, { ttlMs: 25 * 3_600_000 }]);
  expect(warn).toHaveBeenCalledOnce();
});

test('a store of another type is a warning', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  new Sessions({ ...asked().values, touch: undefined } as never);
  expect(warn.mock.calls.join()).toContain("type: 'expiring'");
});

test.each([
  [60_000, -5000, []],
  [60_000, 5000, []],
  [1, -5000, [['delete', 'a']]],
])('a stream with a maxAge of %i that ends with %i ms left, after other requests', async (maxAge, leftMs, expected) => {
  const { calls, values } = asked();
  const cookie = (originalMaxAge: number, ms: number) => ({
    originalMaxAge,
    expires: new Date(Date.now() + ms).toJSON(),
  });
  const sessions = new Sessions({ ...values, get: async () => cookie(60_000, 59_000) });
  await done((callback) => sessions.touch('a', { cookie: cookie(maxAge, leftMs) }, callback));
  expect(calls).toEqual(expected);
});

test('a session of Express may have a field isModified', async () => {
  const { calls, values } = asked();
  await done((callback) => new Sessions(values).set('a', { isModified: true as never }, callback));
  expect(calls).toContainEqual(['set', 'a', { isModified: true }, expect.anything()]);
});
