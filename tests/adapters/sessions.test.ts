import cookie from '@fastify/cookie';
import session from '@fastify/session';
import fastify from 'fastify';
import { startNode } from 'quorate';
import { SessionStore } from 'quorate/adapters/fastify-session';
import { expect, test } from 'vitest';
import { AppProcesses } from './processes.fixture.ts';

const PATIENTLY = { timeout: 30_000 };

test.each(['express', 'fastify'])(
  'a %s session is visible in all processes, even after the one that created it dies',
  async (server) => {
    await using processes = await AppProcesses.start(`${server}.mjs`);
    const [first] = processes.all;
    const urls = await Promise.all(
      processes.all.map(async (each) => `http://127.0.0.1:${await each.call<number>('port')}`),
    );
    const login = await fetch(`${urls[0]}/login/ann`, { method: 'POST' });
    const headers = { cookie: login.headers.get('set-cookie')!.split(';')[0]! };
    const nameAt = async (at: number): Promise<unknown> => (await fetch(urls[at]!, { headers })).json();
    await expect.poll(() => nameAt(1), PATIENTLY).toBe('ann');
    await first.kill();
    await expect.poll(() => nameAt(2), PATIENTLY).toBe('ann');
    await fetch(`${urls[1]}/logout`, { method: 'POST', headers });
    await expect.poll(() => nameAt(2), PATIENTLY).toBe(null);
  },
);

test("a read-only Fastify request extends the session without undoing another request's write", async () => {
  await using node = await startNode({ core: false, port: 0, seeds: [] });
  const store = new SessionStore(node.store('sessions', { type: 'expiring' }));
  const app = fastify().register(cookie);
  app.register(session, { store, secret: 's'.repeat(40), cookie: { secure: false, maxAge: 600_000 } });
  let [id, meanwhile] = ['', async (): Promise<unknown> => undefined];
  app.get<{ Params: { item: string } }>('/put/:item', async ({ session, params }) => {
    id = Object.assign(session, { cart: params.item }).sessionId;
    return '';
  });
  app.get('/read', async ({ session }) => {
    await meanwhile();
    session.cookie.expires = new Date('2999-01-01');
    return '';
  });
  const headers = { cookie: String((await app.inject('/put/nothing')).headers['set-cookie']).split(';')[0]! };
  meanwhile = () => app.inject({ url: '/put/tea', headers });
  await app.inject({ url: '/read', headers });
  const found = await new Promise((resolve) => store.get(id, (_error, found) => resolve(found)));
  expect(found).toMatchObject({ cart: 'tea', cookie: { expires: '2999-01-01T00:00:00.000Z' } });
});

test('a regenerated Fastify session accepts only its latest cookie, despite late saves', async () => {
  await using node = await startNode({ core: false, port: 0, seeds: [] });
  const values = node.store('sessions', { type: 'expiring' });
  const store = new SessionStore(values);
  const app = fastify().register(cookie);
  app.register(session, { store, secret: 's'.repeat(40), saveUninitialized: false, cookie: { secure: false } });
  app.get<{ Params: { user: string } }>('/login/:user', async (request) => {
    await request.session.regenerate();
    return Object.assign(request.session, request.params).user;
  });
  app.get('/user', async ({ session }) => Reflect.get(session, 'user') ?? 'nobody');
  app.get('/logout', ({ session }) => session.destroy().then(() => ''));
  const cookies: string[] = [];
  const ask = (url: string, cookie = cookies.at(-1) ?? '') => app.inject({ url, headers: { cookie } });
  const users = () => Promise.all(cookies.map(async (each) => (await ask('/user', each)).body));
  const all = () =>
    new Promise<{ id: string; cookie?: Record<string, never> }[]>((resolve) =>
      store.all((_error, found) => resolve(found!)),
    );
  for (const user of ['ann', 'bob', 'eve']) {
    const before = await all();
    cookies.push(String((await ask(`/login/${user}`)).headers['set-cookie']).split(';')[0]!);
    for (const { id, ...late } of before) {
      // Simulate a process that has not yet seen the change.
      await values.set(id, late);
      expect(await new Promise((done) => store.compareAndSet(id, id, late, done))).toMatchObject({ code: 'ENOENT' });
    }
  }
  expect([await users(), (await all()).length]).toEqual([['nobody', 'nobody', 'eve'], 1]);
  const { id, ...last } = (await all())[0]!;
  await new Promise((done) => store.set(id, Object.assign(last, { user: 'demoted' }), done));
  expect((await ask('/user')).body).toBe('demoted');
  await Promise.all(['/login/eve', '/login/eve', '/logout'].map((url) => ask(url)));
  expect([await users(), await all()]).toEqual([['nobody', 'nobody', 'nobody'], []]);
});
