/** Checks held keys, debounced jobs, rate limits, owed times of a schedule, and statistics. */
import { setTimeout as sleep } from 'node:timers/promises';
import { drained, numbers } from '../e23f4470/outcomes.mjs';
import { same, sameAsRecorded, until } from '../support/checks.mjs';
import { LONG_MS, TEXT, WORKER } from '../support/values.mjs';
import { CAPPED, LIMITS, statisticsOf, THROTTLED } from './application.mjs';

const HOUR_MS = 3_600_000;
const DAY_MS = 86_400_000;

export async function holding(shared, { holding: { dead } }) {
  const [queue, ran] = [shared.queue('holding'), []];
  for (const job of dead) sameAsRecorded(`the dead letter ${job.data}`, await queue.get(job.id), job);
  same(
    'the dead letters of a key',
    (await queue.list('dead', { key: TEXT })).jobs.map(({ data }) => data),
    ['held 1'],
  );
  queue.work(({ data }) => void ran.push(data), WORKER);
  await until('the job behind a skipped dead letter', () => ran.length > 0).then(() => sleep(1500));
  same('the jobs that no dead letter holds', ran, ['skipped 2']);
  same(
    'the redrives',
    [await queue.redriveAll({ key: TEXT }), await queue.redrive(dead.find(({ data }) => data === 'debounced 1').id)],
    [1, true],
  );
  await until('the jobs that were held', () => ran.length >= 6).then(() => drained(queue));
  same(
    'their order',
    ['held', 'debounced'].map((name) => ran.filter((data) => data.startsWith(name))),
    [
      ['held 1', 'held 2', 'held 3'],
      ['debounced 1', 'debounced 2'],
    ],
  );
}

export async function debounced(shared, { holding: { capped } }) {
  const [queue, ran] = [shared.queue('reindex'), []];
  sameAsRecorded('a debounced job', await queue.get(capped.id), capped);
  const { id, data, runAt } = await queue.get(await queue.add('capped 2', CAPPED));
  same(
    'a later call, and the seconds by which it puts the job off',
    [id, data, Math.round((runAt - new Date(capped.runAt)) / 1000)],
    [capped.id, 'capped 2', 60],
  );
  queue.work(({ data }) => void ran.push(data), WORKER);
  await until('the debounced jobs', () => ran.length >= 3).then(() => drained(queue));
  same(
    'the debounced jobs that ran',
    ran.toSorted((a, b) => a[0].localeCompare(b[0])),
    ['due 2', 'running 1', 'running 3'],
  );
}

export async function limits(shared) {
  for (const [name, [rule, used]] of Object.entries(LIMITS)) {
    const max = rule.max ?? rule.burst;
    for (const [key, amount] of Object.entries({ ...used, unused: 0 })) {
      const { taken, remaining } = await shared.limit(name, rule).tryAcquire(key ? { key } : {});
      same(`the limit ${name} for "${key}"`, [taken, remaining], [amount < max, Math.max(0, max - amount - 1)]);
    }
  }
  // Two jobs of the key `ann` have run. That leaves one attempt to the first queue, and none to that key in the second.
  await Promise.all(
    Object.entries(THROTTLED).map(async ([name, options]) => {
      const [queue, ran] = [shared.queue(`throttled by ${name}`), []];
      for (const key of name === 'queue' ? ['bob', 'bob'] : ['ann', 'bob']) await queue.add(key, { key });
      queue.work(({ data }) => void ran.push(data), { ...WORKER, ...options, concurrentMax: 1 });
      await until(`a job within the limit of its ${name}`, () => ran.length > 0).then(() => sleep(1500));
      same(`the jobs within the limit of their ${name}`, ran, ['bob']);
    }),
  );
}

export async function owed(shared, { owed: { firstAt, changedBetween } }) {
  const [queue, times] = [shared.queue('owed'), []];
  const [least, most] = changedBetween.map((at) => Math.floor((new Date(at) - new Date(firstAt)) / 1000) + 1);
  queue.work(({ id }) => void times.push(+new Date(id.split('@')[1])), WORKER);
  await until('the times that a schedule owes', () => times.length >= least).then(() => sleep(1500));
  same(
    'the times that a schedule owed',
    times.sort(),
    numbers(Math.min(times.length, most)).map((n) => +new Date(firstAt) + 1000 * n),
  );
}

/**
 * Minutes are kept for two days and hours for 30, so each is compared only until shortly before that. After that they
 * must still be readable. `stats.test.ts` compares records of this format on a simulated clock.
 */
export async function statistics(shared, { statistics: recorded }) {
  const period = { since: new Date(recorded.since), until: new Date(recorded.until) };
  const ageMs = Date.now() - period.since;
  const counts = (subjects) => subjects.map(({ examples, ...rest }) => rest);
  const read = (intervalMs) => statisticsOf(shared, { ...period, intervalMs });
  if (ageMs < 2 * DAY_MS - 2 * HOUR_MS) same('statistics by minute', await read(60_000), counts(recorded.minutes));
  if (ageMs < 29 * DAY_MS) same('statistics by hour', await read(HOUR_MS), counts(recorded.hours));
  else await statisticsOf(shared, { since: new Date(Date.now() - LONG_MS), intervalMs: DAY_MS });
}
