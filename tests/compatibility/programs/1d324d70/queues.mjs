/** Inspects the stored jobs, and then runs them. */

import { setTimeout as sleep } from 'node:timers/promises';
import { same, sameAsRecorded, until } from '../support/checks.mjs';
import { STATES, TEXT, WORKER } from '../support/values.mjs';

export async function queues(shared, { jobs }) {
  const queue = shared.queue('mails');
  const paused = shared.queue(`paused ${TEXT}`);
  const get = (name) => queue.get(jobs[name].id);
  const namesIn = async (state) => (await queue.list(state)).jobs.map(({ data }) => data.name).sort();

  // Everything is inspected before a worker starts. The delay of `due` has passed, so it may count as delayed or as
  // waiting.
  const {
    due: { state, runAt, ...due },
    ...others
  } = jobs;
  for (const [name, job] of Object.entries({ ...others, due })) sameAsRecorded(`the job ${name}`, await get(name), job);
  for (const each of STATES) {
    same(
      `${each} jobs`,
      (await namesIn(each)).filter((name) => name !== 'due'),
      Object.keys(others)
        .filter((name) => jobs[name].state === each)
        .sort(),
    );
  }
  same('the queues', (await shared.queues()).map(({ name, isPaused }) => [name, isPaused]).sort(), [
    ['mails', false],
    [`paused ${TEXT}`, true],
  ]);
  same('a result', await queue.result(jobs.completed.id), { receipt: TEXT });
  same('a dedupe key', await queue.add({ name: 'duplicate' }, { dedupeKey: TEXT }), jobs.deduped.id);
  await queue.add({ name: 'a4' }, { key: 'a' });

  const ran = [];
  const ranWhilePaused = [];
  paused.work(({ data }) => void ranWhilePaused.push(data), WORKER);
  queue.work(
    ({ data: { name } }) => {
      ran.push(name);
      if (name === 'one attempt') throw new Error('fails now');
      return name;
    },
    { ...WORKER, concurrentMax: 1 },
  );
  const expected = [
    'running',
    'a2',
    'a3',
    'a4',
    'b1',
    'b2',
    'high',
    'plain 1',
    'plain 2',
    'low',
    'deduped',
    'one attempt',
    'due',
    't1',
    't2',
    't3',
  ];
  const drain = (count) =>
    until(`${count} jobs to run`, async () => ran.length >= count && (await queue.counts()).running === 0).catch(
      (error) => Promise.reject(new Error(`${error.message}: these ran: ${ran}`)),
    );
  await drain(expected.length).then(() => sleep(500));
  same('the jobs that ran', ran.toSorted(), expected.toSorted());
  for (const [what, order] of [
    ['a key', expected.slice(0, 4)],
    ['another key', expected.slice(4, 6)],
    ['priorities', expected.slice(6, 10)],
  ]) {
    same(
      `the order of ${what}`,
      ran.filter((name) => order.includes(name)),
      order,
    );
  }
  sameAsRecorded('the job of the dead worker', await get('running'), {
    state: 'completed',
    attempts: 2,
    crashes: 1,
    result: 'running',
  });
  same('what is left', await Promise.all(['waiting', 'delayed', 'dead'].map(namesIn)), [
    ['behind far', 'behind retrying'],
    ['far', 'retrying'],
    ['dead', 'one attempt'],
  ]);

  // Cancelling a job frees its key.
  same(
    'a redrive and two cancellations',
    [await queue.redrive(jobs.dead.id), await queue.cancel(jobs.far.id), await queue.cancel(jobs.retrying.id)],
    [true, true, true],
  );
  await drain(expected.length + 3);
  same('the jobs that ran then', ran.slice(expected.length).sort(), ['behind far', 'behind retrying', 'dead']);

  same('a paused queue', [ranWhilePaused, (await paused.counts()).waiting], [[], 2]);
  await paused.resume();
  await until('the resumed queue', () => ranWhilePaused.length >= 2);
  same('its jobs', ranWhilePaused, [1, 2]);
}
