/** Opens a dump of PostgreSQL or Redis: idempotency keys, settings, cron jobs, sagas and outboxes. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import express from 'express';
import { Redis } from 'ioredis';
import pg from 'pg';
import { idempotency } from 'quorate/engines';
import { postgres as postgresBackend } from 'quorate/engines/postgres';
import { redis as redisBackend } from 'quorate/engines/redis';
import { SagaRefusal } from 'quorate/patterns/transactions';
import { codeOf, failed, plain, runPart, same, sameAsRecorded, until } from '../support/checks.mjs';
import { newDatabase, serverUrl } from '../support/servers.mjs';
import { LONG_MS, TEXT } from '../support/values.mjs';
import { stored, storesOf } from './stores.mjs';

/** A saga of three steps; `act(step, scope, call)` does each of them, and undoes the first. */
const ordersOf = (shared, act) =>
  shared.sagas(
    'orders',
    [
      { name: 'reserve', run: (...all) => act('reserve', ...all), compensate: (...all) => act('release', ...all) },
      { name: 'pay', run: (...all) => act('pay', ...all) },
      { name: 'ship', run: (...all) => act('ship', ...all) },
    ],
    { version: 3, ttlMs: 2000, keepMs: LONG_MS },
  );

/** Sends one request with an Idempotency-Key to a new Express application, whose route answers with `answer`. */
async function pay(shared, key, body, answer) {
  const server = express()
    .use(express.json(), idempotency(shared, { sender: () => 'ann' }))
    .post('/payments', (_, response) => response.status(201).set('location', `/payments/${answer}`).json({ answer }))
    .use((error, _, response, __) => response.sendStatus(error.status ?? 500))
    .listen(0, '127.0.0.1');
  await once(server, 'listening');
  try {
    const headers = { 'idempotency-key': key, 'content-type': 'application/json', connection: 'close' };
    const got = await fetch(`http://127.0.0.1:${server.address().port}/payments?currency=EUR`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
    return {
      status: got.status,
      location: got.headers.get('location'),
      replayed: got.headers.get('idempotent-replayed'),
      text: await got.text(),
    };
  } finally {
    await once(server.close(), 'close');
  }
}

/** What PostgreSQL and Redis both have. */
async function engine(shared, facts) {
  await shared.prepare();
  const again = () => 'done again';
  same(
    'once',
    [plain(await shared.once('charge 1', again, { body: '20' })), await shared.once('charge 2', again)],
    [{ receipt: TEXT, amounts: [20, null] }, undefined],
  );
  same('once with another body', await codeOf(shared.once('charge 1', again, { body: '21' })), 'mismatch');
  same('a repeated request', await pay(shared, 'key-1', { amount: 20 }, 'second'), {
    status: 201,
    location: '/payments/first',
    replayed: 'true',
    text: '{"answer":"first"}',
  });
  same('its key with another request', (await pay(shared, 'key-1', { amount: 21 }, 'second')).status, 422);
  same(
    'settings',
    { ...(await shared.settings('prices', { currency: 'EUR', discount: 0 })).values },
    { currency: 'EUR', discount: 5 },
  );
  same('a larger token', await shared.lock('report').run(({ token }) => token > BigInt(facts.token)), true);
  const ids = await shared.ids('orders', { ttlMs: 2000 });
  same('a larger id', BigInt(ids.next()) > BigInt(facts.id), true);
  await ids.close();

  // The cron job was paused.
  const times = [];
  const job = await shared.cron(
    'report',
    { everyMs: 1000, missed: 'none' },
    ({ scheduledAt }) => void times.push(scheduledAt),
  );
  await sleep(1500);
  sameAsRecorded('the history of a cron job', await job.history(), facts.runs);
  same('its runs while it is paused', times, []);
  await job.resume();
  await until('the job', () => times.length > 0);
  same(
    'its next run is a new one',
    facts.runs.every((run) => new Date(run.scheduledAt) < times[0]),
    true,
  );
  await job.stop();

  // Two sagas were in their second step. One completes; the other is refused there, and undone.
  sameAsRecorded(
    'open sagas',
    (await shared.openSagas('orders')).toSorted((a, b) => a.id.length - b.id.length),
    ['half', 'half, to be undone'].map((id) => ({ id, version: 3, step: 'pay' })),
  );
  const steps = [];
  const orders = ordersOf(shared, (step, { input: { id }, results }, { key, undoes }) => {
    const hasKeyOfBefore = {
      pay: key === facts.keys[`${id} pay`],
      release: undoes === facts.keys[`${id} reserve`],
      ship: true,
    }[step];
    steps.push(`${id}: ${step} after ${results.get('reserve')}${hasKeyOfBefore ? '' : ', under another key'}`);
    if (step === 'pay' && id !== 'half') throw new SagaRefusal('card declined');
    return step;
  });
  orders.recover({ pollMs: 200 }).catch(failed);
  await until('the sagas to end', async () => (await shared.openSagas('orders')).length === 0);
  const ends = await Promise.all(['done', 'refused', 'half', 'half, to be undone'].map((id) => orders.run(id, { id })));
  same(
    'ends of sagas',
    ends.map(({ kind }) => kind),
    ['completed', 'compensated', 'completed', 'compensated'],
  );
  same(
    'their steps',
    steps.sort(),
    ['half, to be undone: pay', 'half, to be undone: release', 'half: pay', 'half: ship'].map(
      (step) => `${step} after reserve of before`,
    ),
  );
}

async function postgres(directory, facts) {
  const pool = new pg.Pool({
    connectionString: await newDatabase('dumped', readFileSync(`${directory}/dump.sql`, 'utf8')),
  });
  const shared = postgresBackend(pool);
  await engine(shared, facts);

  const outbox = shared.outbox('hooks');
  const delivered = [];
  const of = (key) => delivered.filter((message) => message.key === key);
  const names = () =>
    ['a', 'b', 'p'].map((key) =>
      of(key)
        .map(({ body }) => body.name)
        .join(),
    );
  same(
    'dead letters',
    (await outbox.deadLetters()).map(({ id, key, body, why }) => [
      id,
      key,
      body.name,
      why.includes('no such receiver'),
    ]),
    [[facts.seen.p1.id, 'p', 'p1', true]],
  );
  await shared.once('send a5', (tx) => outbox.send(tx, { key: 'a', body: { name: 'a5' } }));
  outbox.relay((message) => void delivered.push(message)).catch(failed);
  await until('the messages', () => delivered.length >= 6).then(() => sleep(1000));
  same('messages that waited', [...names(), of('a')[0].id], ['a2,a3,a4,a5', 'b1,b2', '', facts.seen.a2.id]);
  same(
    'larger positions',
    of('a').every(({ position }, at, all) => position > (all[at - 1] ?? facts.seen.a1).position),
    true,
  );
  await outbox.redrive('p');
  await until('the dead letters', () => of('p').length >= 2);
  same('the redriven messages', [names()[2], of('p')[0].id], ['p1,p2', facts.seen.p1.id]);
  const mails = [];
  shared
    .outbox('mails')
    .relay(({ key, body }) => void mails.push([key, body]))
    .catch(failed);
  await until('the mails', () => mails.length >= 3);
  same('messages that no relay had seen', mails, [
    [TEXT, 1],
    [TEXT, 2],
    [TEXT, 3],
  ]);
  await shared.close();
  await pool.end();
}

async function redis(_, facts) {
  const client = new Redis(serverUrl);
  const shared = redisBackend(client);
  await stored('stores', storesOf(shared), 'early');
  await engine(shared, facts);
  await shared.close();
  client.disconnect();
}

await runPart({ postgres, redis });
