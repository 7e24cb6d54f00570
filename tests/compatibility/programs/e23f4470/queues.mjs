/** Checks remembered ids, stored schedules, shards, large claims and calls of the SQL functions. */
import { setTimeout as sleep } from 'node:timers/promises';
import { all, otherContent, same, sameAsRecorded, until } from '../support/checks.mjs';
import { FAR, RUNNER, TEXT, WORKER } from '../support/values.mjs';
import { BULK, MIXED, reportsOf, SPREAD } from './application.mjs';
import { ascending, drained, numbers } from './outcomes.mjs';

export async function rememberedIds(shared) {
  const [queue, ran] = [shared.queue('receipts'), []];
  same('a job of which only the id is left', await queue.get('receipt 0'), undefined);
  // This worker has no period of its own. It follows the stored one, and so forgets no id after seven days.
  const work = () => queue.work(({ data }) => void ran.push(data), { pollMs: 100 }).stopWhenEmpty();
  await work();
  for (const n of numbers(5)) await queue.add(n, { id: `receipt ${n}` });
  await work();
  same('the jobs whose ids were free', ran, [4]);
  same('the job that the stored period keeps', (await queue.get('receipt 3'))?.state, 'completed');
}

export async function schedules(shared, { schedules: recorded, bulk: { writtenAt } }) {
  for (const [kind, owner] of [
    ['queue', shared.queue('digests')],
    ['workflow', reportsOf(shared, 'reports')],
  ]) {
    const listed = (await owner.schedules.list()).schedules;
    sameAsRecorded(`the schedules of a ${kind}`, listed, recorded[kind]);
    same(
      'their inputs',
      listed.slice(0, 3).map(({ input }) => input),
      [MIXED, MIXED, TEXT],
    );
    const timeOf = ({ id }) => new Date(id.split('@')[1]);
    const startsAgain = async (id) => {
      const last = await until(`the schedule ${id}`, () =>
        owner.schedules
          .get(id)
          .then(({ last }) => timeOf(last) > Date.now() - 60_000 && timeOf(last) > new Date(writtenAt) && last),
      );
      const [result, { key, tags }] = [await owner.result(last.id), await owner.get(last.id)];
      same(
        `what the schedule ${id} of a ${kind} started`,
        [result, key, tags],
        [MIXED, 'tenant', kind === 'workflow' ? ['scheduled'] : undefined],
      );
    };
    if (kind === 'queue') owner.work(({ data }) => data, WORKER);
    else owner.work(RUNNER);
    await startsAgain('a/active');
    for (const at of [1, 3])
      sameAsRecorded(
        `an idle schedule of a ${kind}`,
        await owner.schedules.get(recorded[kind][at].id),
        recorded[kind][at],
      );
    await owner.schedules.resume('a/paused');
    await startsAgain('a/paused');
    for (const id of ['a/active', 'a/paused']) await owner.schedules.delete(id);
  }
}

export async function shards(shared, facts) {
  const ids = facts.shards;
  // The number of shards is stored, so a process need not declare it.
  const [queue, ran] = [shared.queue('spread'), []];
  same('jobs in shards', await Promise.all(ids.map(async (id) => (await queue.get(id))?.data)), numbers(SPREAD.jobs));
  const last = SPREAD.jobs - 1;
  same(
    'their ids and dedupe keys',
    [
      await queue.add('again', { id: 'done', ...otherContent(facts) }),
      await queue.add('again', { id: 'job 1', ...otherContent(facts) }),
      await queue.add('again', { dedupeKey: `merge ${last}` }),
    ],
    ['done', 'job 1', ids[last]],
  );
  await queue.add(SPREAD.jobs, { key: `key ${SPREAD.jobs % 5}` });
  queue.work(({ data }) => void ran.push(data), WORKER);
  await until('the jobs in shards', () => ran.length > SPREAD.jobs).then(() => drained(queue));
  same(
    'the order of their keys',
    ran.toSorted((a, b) => (a % 5) - (b % 5)),
    numbers(SPREAD.jobs + 1).sort((a, b) => (a % 5) - (b % 5)),
  );
}

export async function bulk(shared, { bulk: { ids, completed, running } }) {
  const [queue, ran] = [shared.queue('bulk'), []];
  const waiting = numbers(ids.length).filter((n) => !completed.includes(n) && !running.includes(n));
  const counts = await queue.counts();
  same(
    'counts of jobs that were claimed together',
    [counts.completed, counts.running, counts.waiting],
    [BULK.completed + 1, BULK.claimed - 1, BULK.waiting],
  );
  for (const [state, expected] of Object.entries({ completed, running, waiting })) {
    same(
      `those that are ${state}`,
      ascending((await queue.list(state)).jobs.map(({ data }) => data)),
      ascending(expected),
    );
  }
  same('a cancellation of one of them', await queue.cancel(ids[waiting.splice(10, 1)]), true);
  const handle = ({ data, attempt }) => {
    ran.push([data, attempt]);
    return -data - 1;
  };
  queue.work(handle, { ...WORKER, concurrentMax: 50 });
  await drained(queue);
  const byNumber = (list) => list.sort(([a], [b]) => a - b);
  same('their attempts', byNumber(ran), byNumber([...running.map((n) => [n, 2]), ...waiting.map((n) => [n, 1])]));
  const finished = [...completed, ...running, ...waiting];
  same(
    'their results',
    await Promise.all(finished.map((n) => queue.result(ids[n]))),
    finished.map((n) => -n - 1),
  );
}

export async function fromSql(shared, _, url) {
  if (!url.startsWith('postgres')) return;
  const [queue, flow, ran] = [shared.queue('from sql'), reportsOf(shared, 'from sql'), []];
  queue.work(({ data }) => void ran.push(data), WORKER);
  flow.work(RUNNER);
  await until(
    'the calls from SQL',
    async () => ran.length >= 4 && (await queue.get('far')) && (await flow.get('plain')) && flow.get('signalled'),
  ).then(() => sleep(500));
  same(
    'jobs with a key from SQL',
    ran.filter((data) => typeof data === 'number'),
    [1, 2, 3],
  );
  // The manual does not say which of two calls with one id counts.
  same(
    'jobs with one id from SQL',
    ran.filter((data) => typeof data !== 'number'),
    [ran.includes('repeated') ? 'repeated' : { text: TEXT }],
  );
  same('a delayed job from SQL', (await queue.get('far')).runAt, new Date(FAR));
  same(
    'runs from SQL',
    [await flow.result('signalled'), await flow.result('plain'), (await flow.get('plain')).version],
    [[{ waits: true }, 1, true], { $quorate: 1 }, 3],
  );
  same(
    'an event from SQL',
    (await all(shared.stream('from sql').read())).map(({ key, version, body }) => [key, version, body]),
    [['ann', 1, { deposited: 20 }]],
  );
}
