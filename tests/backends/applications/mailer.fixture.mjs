// A web API that signs up users and sends their welcome e-mails through a job queue on PostgreSQL.
// Start any number of instances. An e-mail survives a crash, a deployment and an outage of the mail provider.
//
//   DATABASE_URL=postgres://localhost/app node mailer.fixture.mjs
//   curl localhost:3000/users --json '{"email":"ann@example.com"}'
//   curl localhost:3000/emails/ID
//
// E-mails are printed, unless MAIL_URL names an HTTP endpoint that accepts them as JSON.
// With ADMIN_PASSWORD set, /admin shows the dashboard to the user `admin`.

import { createHash, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import express from 'express';
import pg from 'pg';
import { dashboard } from 'quorate/dashboard';
import { postgres } from 'quorate/engines/postgres';

const { ADMIN_PASSWORD, DATABASE_URL, MAIL_URL, PORT = '3000' } = process.env;

const pool = new pg.Pool({ connectionString: DATABASE_URL });
pool.on('error', (error) => console.error(`an idle database connection failed: ${error.message}`));
const shared = postgres(pool, { handleSignals: false });
await shared.prepare();
await shared.lock('migration').run(() => pool.query('create table if not exists users (email text primary key)'));

const emails = shared.queue('emails');

emails.work(async ({ id, data, signal }) => {
  if (MAIL_URL === undefined) return console.log(`to ${data.to}: ${data.subject}`);
  // A job runs at least once. Its id lets the provider drop a duplicate.
  const headers = { 'content-type': 'application/json', 'idempotency-key': id };
  const response = await fetch(MAIL_URL, { method: 'POST', headers, body: JSON.stringify(data), signal });
  await response.body?.cancel();
  if (response.ok) return;
  // An outage is retried with backoff. A rejected address is dead-lettered immediately.
  const retryable = response.status >= 500 || [408, 429].includes(response.status);
  throw Object.assign(new Error(`the mail provider responded with ${response.status}`), { retryable });
});

/** Stores the user and the job in one transaction. Returns the job's id, or undefined if the user exists. */
async function signUp(email) {
  const tx = await pool.connect();
  try {
    await tx.query('begin');
    const { rowCount } = await tx.query('insert into users values ($1) on conflict do nothing', [email]);
    const id = rowCount === 0 ? undefined : await emails.add({ to: email, subject: 'Welcome' }, { tx, key: email });
    await tx.query('commit');
    tx.release();
    return id;
  } catch (error) {
    // Closing the connection rolls back the transaction.
    tx.release(true);
    throw error;
  }
}

const app = express();

app.post('/users', express.json(), async (request, response) => {
  const email = request.body?.email;
  if (typeof email !== 'string' || !/^[!-?A-~]{1,64}@[\w.-]{1,128}$/.test(email))
    return response.status(400).json({ error: 'email must be an e-mail address' });
  const id = await signUp(email);
  if (id === undefined) return response.status(409).json({ error: 'this address is already registered' });
  return response.status(201).json({ email, welcome: `/emails/${id}` });
});

app.get('/emails/:id', async ({ params }, response) => {
  const job = /^\w{1,64}$/.test(params.id) ? await emails.get(params.id) : undefined;
  if (job === undefined) return response.status(404).json({ error: 'there is no such e-mail' });
  return response.json({ state: job.state, attempts: job.attempts, error: job.error });
});

if (ADMIN_PASSWORD) {
  // A real application would check its own session here.
  const digest = (text) => createHash('sha256').update(text).digest();
  const expected = digest(`Basic ${Buffer.from(`admin:${ADMIN_PASSWORD}`).toString('base64')}`);
  const isAdmin = ({ headers }) => timingSafeEqual(digest(headers.authorization ?? ''), expected);
  const askForPassword = (request, response, next) =>
    isAdmin(request) ? next() : response.set('www-authenticate', 'Basic realm="admin"').sendStatus(401);
  app.use('/admin', askForPassword, dashboard(shared, { authorize: isAdmin }));
}

const server = app.listen(Number(PORT), '127.0.0.1');
await once(server, 'listening');
console.log(`listening on http://127.0.0.1:${server.address().port}`);

await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
await new Promise((resolve) => server.close(resolve));
// Running jobs get five seconds. After that they return to the queue, for another instance.
await shared.close({ jobsMs: 5000 });
await pool.end();
