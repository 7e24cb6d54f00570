/** Inspects the stored jobs, and then runs them. */

import { setTimeout as sleep } from 'node:timers/promises';
import { otherContent, same, sameAsRecorded, until } from '../support/checks.mjs';
import { STATES, TEXT, WORKER } from '../support/values.mjs';
import { forValues, VALUES } from './application.mjs';

export async function queues(shared, facts) {
  const { jobs } = facts;
  const queue = shared.queue('mails');
  const values = shared.queue('values');
  const namesIn = async (state) =>
    (await queue.list(state)).jobs
      .map(({ data }) => data)
      .filter((name) => name !== 'due')
      .sort();
  for (const [name, job] of Object.entries(jobs)) sameAsRecorded(`the job ${name}`, await queue.get(job.id), job);
  for (const state of STATES)
    same(
      `${state} jobs`,
      await namesIn(state),
      Object.keys(jobs)
        .filter((name) => jobs[name].state === state)
        .sort(),
    );
  same(
    'an id and a dedupe key',
    [
      await queue.add('again', { id: 'completed', ...otherContent(facts) }),
      await queue.add('again', { dedupeKey: TEXT }),
    ],
    ['completed', jobs.deduped.id],
  );
  same('results of jobs', await forValues((at) => values.result(`done ${at}`)), VALUES);
  await queue.add('a4', { key: 'a' });

  const ran = [];
  const payloads = [];
  values.work(({ data }) => void payloads.push(data), WORKER);
  queue.work(({ data }) => void ran.push(data), { ...WORKER, concurrentMax: 1 });
  const drain = (count) =>
    until(`${count} jobs to run`, async () => ran.length >= count && (await queue.counts()).running === 0).then(() =>
      sleep(500),
    );
  const expected = ['running', 'a2', 'a3', 'a4', 'high', 'plain', 'low', 'deduped', 'due'];
  await drain(expected.length);
  same('the jobs that ran', ran.toSorted(), expected.toSorted());
  for (const order of [expected.slice(0, 4), expected.slice(4, 7)])
    same(
      'their order',
      ran.filter((name) => order.includes(name)),
      order,
    );
  same(
    'a redrive and two early starts',
    [await queue.redrive('dead'), await queue.runNow('retrying'), await queue.runNow('far')],
    [true, true, true],
  );
  await drain(expected.length + 4);
  same('the jobs that ran then', ran.slice(expected.length).sort(), ['behind retrying', 'dead', 'far', 'retrying']);

  same('a paused queue', payloads, []);
  await values.resume();
  await until('the resumed queue', () => payloads.length >= VALUES.length);
  same('payloads of jobs', payloads, VALUES);
}
