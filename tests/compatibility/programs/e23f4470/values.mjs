/** Checks typed and encrypted values in every feature that stores them. */
import { startActors } from 'quorate/actors';
import { ACTORS, box, paymentsOf } from '../07bd7404/application.mjs';
import { all, failed, same, until } from '../support/checks.mjs';
import { LONG_MS, RUNNER, TEXT, WORKER } from '../support/values.mjs';
import { echoOf, MIXED, openEncrypted, SAMPLES, SECRET } from './application.mjs';
import { reasonOf } from './outcomes.mjs';

export async function values(shared, sample, list = SAMPLES[sample]) {
  const named = (name) => `${sample} ${name}`;
  const note = sample === 'encrypted' ? SECRET : TEXT;
  const each = async (what, ask, expected = (value) => value) =>
    same(named(what), await Promise.all(list.map((_, at) => ask(`${at}`))), list.map(expected));

  const queue = shared.queue(named('jobs'));
  await each(
    'payloads, progress and results of jobs',
    (at) => queue.get(`done ${at}`).then(({ data, progress, result }) => [data, progress, result]),
    (value) => [value, value, value],
  );
  const { data, error, errorDetails, log } = await queue.get('dead');
  same(named('payload of a dead letter'), data, list[0]);
  same(
    named('error and log of a dead letter'),
    [error.includes(note), errorDetails.message, errorDetails.code, JSON.stringify(log).includes(note)],
    [true, note, 'E_SAMPLE', true],
  );
  same(named('input of a schedule'), (await queue.schedules.get('rare')).input, list[0]);
  const payloads = [];
  await queue.work(({ data }) => void payloads.push(data), WORKER).stopWhenEmpty();
  same(named('payloads of waiting jobs'), payloads, list);

  const { mirror, echo } = echoOf(shared, sample, () => 'done again');
  await each(
    'progress and signals of runs',
    (id) => echo.get(id).then(({ progress, signals }) => [progress, ...signals.map(({ value }) => value)]),
    (value) => [value, value],
  );
  await each(
    'output of runs',
    async (id) => (await all(echo.output(id, { follow: false }))).map(({ value }) => value),
    (value) => [value],
  );
  for (const flow of [mirror, echo]) flow.work(RUNNER);
  await each(
    'values in journals',
    (id) => echo.signal(id, 'go').then(() => echo.result(id)),
    (value) => Array(5).fill(value),
  );

  const cache = shared.cache(named('cache'), () => 'loaded again', { freshMs: LONG_MS });
  const actors = await startActors(shared, { box }, { ...ACTORS, group: sample });
  await each('results of once', (at) => shared.once(named(at), () => 'done again'));
  await each('cached values', (at) => cache.get(at));
  await each('states of actors', async (id) => (await actors.box(id).state()).value);
  same(
    named('events'),
    (await all(shared.stream(named('events')).read())).map(({ body }) => body),
    list,
  );
  same(named('settings'), (await shared.settings(named('settings'), { value: {} })).values.value, list[0]);

  const [steps, messages] = [[], []];
  paymentsOf(
    shared,
    (step, { input, results }) => void steps.push([step, input, results.get('reserve')]),
    named('payments'),
  )
    .recover({ pollMs: 200 })
    .catch(failed);
  await until('the saga to end', async () => (await shared.openSagas(named('payments'))).length === 0);
  same(named('saga'), steps, [['pay', list[0], list[0]]]);
  if (!shared.capabilities.includes('outboxes')) return;
  shared
    .outbox(named('hooks'))
    .relay(({ body }) => void messages.push(body), { ttlMs: 6000 })
    .catch(failed);
  await until('the messages', () => messages.length >= list.length);
  same(named('messages'), messages, list);
}

export const typed = (shared) => values(shared, 'typed');

export async function encrypted(shared, _, url) {
  same(
    'an encrypted result without the codec',
    await reasonOf(shared.once('encrypted 1', () => 'done again')),
    'undecodable',
  );
  await using withCodec = await openEncrypted(url);
  same('a value from before the codec', await withCodec.once('typed 0', () => 'done again'), MIXED);
  await values(withCodec, 'encrypted');
}
