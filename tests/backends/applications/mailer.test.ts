import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const MAIN = fileURLToPath(new URL('./mailer.fixture.mjs', import.meta.url));
const WAIT = { timeout: 40_000, interval: 50 };
const programs = postgresPrograms();

describe.skipIf(programs === undefined)('an Express application with a queue and the dashboard', () => {
  test('sends one e-mail per user despite an outage, dead-letters a rejected one, and stops cleanly', async () => {
    const database = await PostgresServer.start(programs!);
    onTestFinished(() => database.stop());
    const keysForAnn: unknown[] = [];
    const provider = createServer(async (request, response) => {
      const { to } = (await json(request)) as { to: string };
      if (to !== 'ann@example.com') response.statusCode = 422;
      else if (keysForAnn.push(request.headers['idempotency-key']) === 1) response.statusCode = 503;
      response.end();
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void provider.close());
    await once(provider, 'listening');
    const env = {
      ...process.env,
      DATABASE_URL: `postgres://postgres@${database.host}:${database.port}/postgres`,
      MAIL_URL: `http://127.0.0.1:${(provider.address() as AddressInfo).port}`,
      PORT: '0',
      ADMIN_PASSWORD: 'secret',
    };
    const app = spawn(process.execPath, [MAIN], { env, stdio: ['ignore', 'pipe', 'inherit'] });
    onTestFinished(() => void app.kill('SIGKILL'));
    const exited = once(app, 'exit');
    const [url] = /http:\S+/.exec(String(await Promise.race([once(app.stdout, 'data'), exited])))!;
    const signUp = (email: unknown): Promise<Response> =>
      fetch(`${url}/users`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ email }),
      });
    const welcomeOf = async (email: string): Promise<() => Promise<unknown>> => {
      const { welcome } = (await (await signUp(email)).json()) as { welcome: string };
      return async () => (await fetch(url + welcome)).json();
    };

    const [ann, nobody] = [await welcomeOf('ann@example.com'), await welcomeOf('nobody@example.com')];
    expect([(await signUp('ann@example.com')).status, (await signUp(7)).status]).toEqual([409, 400]);
    await expect.poll(ann, WAIT).toMatchObject({ state: 'completed', attempts: 2 });
    await expect.poll(nobody, WAIT).toMatchObject({ state: 'dead', attempts: 1 });
    expect(keysForAnn).toEqual([expect.any(String), keysForAnn[0]]);
    const admin = (login: string): Promise<Response> =>
      fetch(`${url}/admin/`, { headers: { authorization: `Basic ${btoa(login)}` } });
    expect((await admin('admin:guess')).status).toBe(401);
    expect(await (await admin('admin:secret')).text()).toContain('Quorate dashboard');
    app.kill('SIGTERM');
    expect(await exited).toEqual([0, null]);
  });
});
