/** Checks cron jobs, sagas, outboxes, idempotency keys, caches and actors. */

import { setTimeout as sleep } from 'node:timers/promises';
import { actorAdmin, startActors } from 'quorate/actors';
import { failed, same, sameAsRecorded, until } from '../support/checks.mjs';
import { FAR } from '../support/values.mjs';
import { ACTORS, box, cacheOf, forValues, paymentsOf, RARELY, send, TYPED, VALUES } from './application.mjs';

export async function cron(shared, { cron: { history, interruptedAt, writtenAt } }) {
  same('cron jobs', (await shared.cronJobs()).map(({ name }) => name).sort(), ['interrupted', 'nightly', 'report']);
  const reports = [];
  const attempts = [];
  const nights = [];
  const report = await shared.cron(
    'report',
    { everyMs: 1000, missed: 'none' },
    ({ scheduledAt }) => void reports.push(scheduledAt),
  );
  await shared.cron(
    'interrupted',
    RARELY,
    ({ scheduledAt, attempt }) => void attempts.push([scheduledAt.toISOString(), attempt]),
  );
  await shared.cron(
    'nightly',
    { cron: '0 3 * * *', timeZone: 'Europe/Berlin' },
    ({ scheduledAt }) => void nights.push(scheduledAt),
  );
  await until('the interrupted run', () => attempts.length > 0).then(() => sleep(1500));
  same('the interrupted run of a cron job', attempts, [[interruptedAt, 2]]);
  if (Date.now() - new Date(writtenAt) > 26 * 3_600_000) await until('the last missed night', () => nights.length > 0);
  sameAsRecorded('the history of a cron job', await report.history(), history);
  same('its runs while it is paused', reports, []);
  await report.resume();
  await until('the resumed cron job', () => reports.length > 0);
  same('its next run is a new one', reports[0] > new Date(history[0].scheduledAt), true);
}

export async function sagas(shared, { sagaKeys }) {
  same(
    'open sagas',
    (await shared.openSagas('payments')).map(({ id }) => id).sort(),
    VALUES.map((_, at) => `half ${at}`).sort(),
  );
  const steps = [];
  const payments = paymentsOf(
    shared,
    (step, { input, results }, { key }) =>
      void steps.push([sagaKeys.indexOf(key), step, input, results.get('reserve')]),
  );
  payments.recover({ pollMs: 200 }).catch(failed);
  await until('the sagas to end', async () => (await shared.openSagas('payments')).length === 0);
  same(
    'their ends',
    await Promise.all(
      ['done', 'refused', 'half 0'].map(async (id) => (await payments.run(id, id === 'half 0' ? VALUES[0] : id)).kind),
    ),
    ['completed', 'compensated', 'completed'],
  );
  same(
    'their steps',
    steps.sort(([a], [b]) => a - b),
    VALUES.map((value, at) => [at, 'pay', value, value]),
  );
}

export async function outbox(shared, { messages }) {
  if (!messages) return;
  const hooks = shared.outbox('hooks');
  const delivered = { a: [], p: [] };
  same(
    'dead letters of an outbox',
    (await hooks.deadLetters()).map(({ id, key, why }) => [id, key, why.includes('no such receiver')]),
    [[messages.p, 'p', true]],
  );
  await send(shared, { key: 'a', body: 'new' });
  hooks.relay(({ id, key, body }) => void delivered[key].push({ id, body }), { ttlMs: 6000 }).catch(failed);
  await until('the messages', () => delivered.a.length > VALUES.length);
  same(
    'messages that waited',
    [delivered.a[0].id, delivered.a.map(({ body }) => body), delivered.p],
    [messages.a, [...VALUES, 'new'], []],
  );
  await hooks.redrive('p');
  await until('the redriven messages', () => delivered.p.length >= 2);
  same('the redriven messages', [delivered.p[0].id, delivered.p.map(({ body }) => body)], [messages.p, [1, 2]]);
}

export async function others(shared, { token }) {
  same('results of once', await forValues((at) => shared.once(`once ${at}`, () => 'done again')), VALUES);
  const cache = cacheOf(shared, () => 'loaded again');
  same('cached values', [await forValues((at) => cache.get(at)), await cache.get('typed')], [VALUES, TYPED]);
  if (shared.capabilities.includes('kv'))
    same('a key-value entry', (await until('the store', () => shared.kv().get(['typed']))).value, TYPED);
  same('a larger token', await shared.lock('report').run((held) => held.token > BigInt(token)), true);
  const actors = await startActors(shared, { box }, ACTORS);
  same('states of actors', await forValues(async (id) => (await actors.box(id).state()).value), VALUES);
  await until('an alarm', async () => (await actors.box('alarms').state()).fired.length > 0);
  same('alarms that fired', (await actors.box('alarms').state()).fired, [['soon', VALUES]]);
  same(
    'an alarm in 2060',
    JSON.stringify(await actorAdmin(shared).get('box', 'alarms')).includes(new Date(FAR).toISOString()),
    true,
  );
}
