/** Checks `Temporal` values, stored contexts, and the fingerprints of work with chosen IDs. */
import { startActors } from 'quorate/actors';
import { openBackend } from 'quorate/engines';
import { ACTORS, box, paymentsOf } from '../07bd7404/application.mjs';
import { openEncrypted, SECRET } from '../e23f4470/application.mjs';
import { values } from '../e23f4470/values.mjs';
import { all, codeOf, failed, same, sameAsRecorded, until } from '../support/checks.mjs';
import { RUNNER, WORKER } from '../support/values.mjs';
import { CONTENTS, CONTEXTS, contextOf, currentContext, OPTIONS, TEMPORAL } from './application.mjs';

export const temporal = (shared) => values(shared, 'temporal', TEMPORAL);

export async function contexts(shared, { contexts: { key } }, url) {
  const [seen, queue] = [{}, shared.queue('tenants')];
  const note = (kind) => {
    seen[kind] = currentContext();
  };
  queue.work(({ data }) => note(data), WORKER);
  await queue.schedules.runNow('rare');
  shared.stream('tenants').consume('view', ({ body }) => note(body), { pollMs: 100 });
  paymentsOf(
    shared,
    (_, { input }, call) => {
      note(input);
      same('the key of the step of a saga', call.key, key);
    },
    'tenants',
  )
    .recover({ pollMs: 200 })
    .catch(failed);
  const around = (work, next) =>
    CONTEXTS.around(work, () => {
      if (work.id?.includes('alarms')) seen.alarm ??= currentContext();
      return next();
    });
  await using host = await openBackend(url, { ...OPTIONS, around });
  await startActors(host, { box }, { ...ACTORS, group: 'tenants' });
  await using encrypted = await openEncrypted(url, CONTEXTS);
  const secrets = encrypted.queue('encrypted tenants');
  same(
    'a repeat under the codec, and other content',
    [await secrets.add(SECRET, { id: 'chosen' }), await codeOf(secrets.add('other', { id: 'chosen' }))],
    ['chosen', 'mismatch'],
  );
  secrets.work(({ data }) => note(data), WORKER);
  const kinds = ['job', 'schedule', 'event', 'saga', 'alarm', SECRET];
  await until('the work with contexts', () => kinds.every((kind) => kind in seen));
  for (const kind of kinds) same(`the context of: ${kind}`, seen[kind], contextOf(kind));

  await using withoutCodec = await openBackend(url);
  same(
    'whether a process without the codec may store a value',
    (await codeOf(withoutCodec.queue('unencoded').add(1))) === 'no error',
    false,
  );

  if (!shared.capabilities.includes('outboxes')) return;
  const messages = [];
  shared
    .outbox('tenants')
    .relay(({ body }) => void messages.push([body, currentContext()]), { ttlMs: 6000 })
    .catch(failed);
  await until('the messages', () => messages.length >= 3);
  same('messages and their contexts', messages, [
    [CONTENTS[1], contextOf('message')],
    [{ $quorate: 1, contextAndBody: [{}, 1] }, contextOf('message')],
    [{ $quorate: 1, contextAndBody: [{ tenant: 'none' }, 1] }, {}],
  ]);
}

export async function fingerprints(shared, { fingerprints: stored }) {
  const [queue, events] = [shared.queue('chosen'), shared.stream('chosen')];
  const flow = shared.workflow('chosen', async (wf) => [
    await wf.receive('early'),
    await wf.receive('go'),
    await wf.receive('late'),
  ]);
  for (const [at, content] of CONTENTS.entries()) {
    const repeats = {
      'waiting job': (data) => queue.add(data, { id: `waiting ${at}`, key: 'k' }),
      'completed job': (data) => queue.add(data, { id: `completed ${at}`, key: 'k' }),
      event: (body) => events.append([{ body, id: `event-${at}`, key: 'k' }]),
      'received signal': (value) => flow.signal(`${at}`, 'early', value, { dedupeKey: 'early' }),
      'unreceived signal': (value) => flow.signal(`${at}`, 'late', value, { dedupeKey: 'late' }),
      'restarted run': (input) => flow.start(`${at}`, input),
    };
    for (const [what, repeat] of Object.entries(repeats)) {
      same(
        `a repeat of the ${what} ${at}, and other content`,
        [await codeOf(repeat(content)), await codeOf(repeat('other'))],
        ['no error', 'mismatch'],
      );
    }
    same(
      `the signals of the run ${at}`,
      (await flow.get(`${at}`)).signals.map(({ value }) => value),
      [content],
    );
  }
  same('a job with another key', await codeOf(queue.add(CONTENTS[0], { id: 'waiting 0', key: 'other' })), 'mismatch');
  same(
    'a job of which only the id is left, with other content',
    await codeOf(shared.queue('receipts').add('other', { id: 'receipt 1' })),
    'mismatch',
  );
  const found = await all(events.read());
  sameAsRecorded('events with chosen ids', found, stored);
  same(
    'their bodies',
    found.map(({ body }) => body),
    CONTENTS,
  );
  const payloads = [];
  await queue.work(({ data }) => void payloads.push(data), WORKER).stopWhenEmpty();
  same('jobs with chosen ids', payloads, CONTENTS);
  flow.work(RUNNER);
  for (const [at, content] of CONTENTS.entries())
    same(`the end of the run ${at}`, await flow.signal(`${at}`, 'go').then(() => flow.result(`${at}`)), [
      content,
      true,
      content,
    ]);
}
