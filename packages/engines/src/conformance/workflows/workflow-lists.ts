/** Cases for the parts of a `JournalStore` that outlive one execution: restarts, reopening, output and the index. */
import { newJob } from '../../features/queue-jobs/new-jobs.ts';
import type { JobIndexSearch, JobPhase } from '../../ports/job-index.ts';
import type { InboxSignals, OutputWrite } from '../../ports/journal-store.ts';
import type { QueueOutcome } from '../../ports/queue-store.ts';
import { expectEqual, expectThat } from '../expect.ts';
import { type Claimed, COMPLETE, HOUR_MS, keyed } from '../queues/queue-worker.ts';
import type { EngineCase } from '../subject.ts';
import { listCase } from './workflow-case.ts';

const SIGNAL: InboxSignals = { count: 1, sizeBytes: 10, countMax: 3, sizeMaxBytes: 30, isLate: false };
const FAILED: QueueOutcome = { kind: 'complete', result: '"why"', isAbandoned: true, hasFailed: true };
const PHASES: readonly JobPhase[] = ['open', 'dead', 'completed', 'failed', 'cancelled', 'terminated'];

function restart(data: unknown, journalFrom: number, inboxFrom: number, count: number): QueueOutcome {
  const signals = { count, sizeBytes: 10 * count };
  return {
    kind: 'release',
    delayMs: 0,
    version: 2,
    follows: { journal: journalFrom + 1 },
    restart: { data: JSON.stringify(data), journalFrom, inboxFrom, signals },
  };
}

const emit = (job: Claimed | undefined, position: number, value: unknown, dropBefore?: number): OutputWrite => ({
  id: job!.id,
  claimId: job!.claimId,
  position,
  record: JSON.stringify(value),
  dropBefore,
});

const restartCases: readonly EngineCase[] = [
  listCase(
    'the hint of how much a writer has read changes no result of an append',
    async (worker, lists, { queue }) => {
      await queue.addMany([{ data: 'a' }, { data: 'b' }]);
      const [a, b] = await worker.expect('a b', 'the claim');
      const none = { inboxSeen: 0 };
      for (const what of ['the first records', 'their repeat'])
        expectEqual(await lists.append([a, 0, 'a0', none], [b, 0, 'b0', none]), [0, 0], what);
      await lists.post([b!.id], 'unread');
      expectEqual(await lists.append([a, 1, 'a1', none], [b, 1, 'b1', none]), [0, 1], 'with an unread message');
      expectEqual(
        await lists.append([a, 3, 'gap', none], [b, 2, 'b2', { inboxSeen: 1 }]),
        ['refused', 1],
        'with a gap',
      );
      await worker.settle(a, { kind: 'release', delayMs: 0 });
      expectEqual(await lists.append([a, 2, 'late', none]), ['refused'], 'after the end of the claim');
      expectEqual(
        [await lists.read(a!.id, 'journal'), await lists.read(b!.id, 'journal')],
        [
          ['a0', 'a1'],
          ['b0', 'b1', 'b2'],
        ],
        'the journals',
      );
    },
  ),

  listCase('a restart replaces the payload and keeps later messages', async (worker, lists, { queue }) => {
    await queue.addMany(keyed('a1 a2'));
    const [job] = await worker.expect('a1', 'the first claim');
    const ids = [job!.id];
    for (const value of [0, 1, 2]) await lists.post(ids, value, { signals: SIGNAL });
    await lists.append([job, 0, 'old']);
    await lists.store.appendOutput(queue.name, [emit(job, 0, 'chunk')], HOUR_MS);
    const large = 'é\0'.repeat(20_000);
    expectEqual(await worker.settle(job, restart(large, 1, 2, 2)), false, 'a restart beyond the journal');
    await lists.append([job, 1, 'new', { closesInbox: true }]);
    await worker.store.extend(queue.name, [{ id: job!.id, claimId: job!.claimId, progress: '5' }], HOUR_MS);
    expectEqual(await worker.settle(job, restart(large, 1, 2, 2)), true, 'the restart');
    expectEqual(await worker.settle(job, restart('stale', 1, 3, 1)), false, 'a restart under the old claim');
    await worker.expect('', 'a claim without the new version');
    const [next] = await worker.expect(large, 'the next claim', { versions: [2] });
    expectEqual(
      [await lists.read(job!.id, 'journal', 1), await lists.read(job!.id, 'inbox', 2)],
      [['new'], [2]],
      'the lists',
    );
    expectThat(!(await lists.read(job!.id, 'journal')).includes('old'), 'the old journal is still stored');
    expectEqual(
      [await lists.read(job!.id, 'output'), (await queue.get(job!.id))?.progress],
      [['chunk'], 5],
      'the rest',
    );
    const posted = [];
    for (const value of [3, 4, 5]) posted.push(...(await lists.post(ids, value, { signals: SIGNAL })));
    expectEqual(posted, ['stored', 'stored', 'full'], 'further signals');
    expectEqual(await lists.append([next, 2, 'newer']), [5], 'the next record');
    await worker.settle(next, restart('empty', 2, 5, 9));
    await lists.post(ids, 6, { signals: SIGNAL });
    expectEqual(await lists.read(job!.id, 'inbox', 5), [6], 'a message after all were dropped');
  }),

  listCase('a finished job is reopened once, into the line of its key', async (worker, lists, { queue }) => {
    await queue.addMany(keyed('a1 a2 a3'));
    const [job] = await worker.claim();
    const { id } = job!;
    const reopen = (before: string, data: string) => lists.store.reopen(queue.name, { id, before, data });
    expectEqual(await reopen('"a1"', '"early"'), false, 'reopening a running job');
    await lists.append([job, 0, 0, { closesInbox: true }]);
    await queue.cancel(id);
    await worker.settle(job, FAILED);
    const [second] = await worker.expect('a2', 'the claim after the end');
    expectEqual([await reopen('"other"', '"x"'), await reopen('"a1"', '"again"')], [false, true], 'reopening');
    const [stored] = await worker.store.get(queue.name, [id]);
    expectEqual([stored?.state, stored?.result, stored?.finishedAtMs], ['waiting', undefined, undefined], 'the job');
    expectEqual(await lists.post([id], 1, { signals: SIGNAL }), ['stored'], 'a signal');
    await worker.expect('', 'a claim while the key is taken');
    await worker.settle(second);
    const [again] = await worker.expect('again', 'the claim after that');
    expectEqual(await lists.append([again, 1, 1]), [1], 'the next record');
    await worker.settle(again, { kind: 'fail', error: 'stuck', keepsSlot: true });
    expectEqual(await worker.store.delete(queue.name, [id], 'completed'), 0, 'deleting it in another state');
    expectEqual(
      [await reopen('"a1"', '"x"'), await reopen('"again"', '"last"')],
      [false, true],
      'reopening a dead letter',
    );
    await worker.expect('last', 'the last claim');
  }),
];

const bulkCases: readonly EngineCase[] = [
  listCase(
    'jobs that are cancelled or reopened together keep their own values',
    async (worker, { store }, { queue }) => {
      if (store.cancelEach === undefined || store.reopenEach === undefined) return;
      await queue.addMany([{ data: 'a' }, { data: 'b' }, { data: 'c' }]);
      await worker.claim({ limit: 1 });
      const { jobs } = await worker.store.list(queue.name, 'running', 1);
      const all = [...jobs, ...(await worker.store.list(queue.name, 'waiting', 2)).jobs];
      const texts = ['', 'é\0"', '€'.repeat(5000)];
      const stored = (value: (job: (typeof all)[number]) => unknown) =>
        Promise.all(all.map(async ({ id }) => value((await worker.store.get(queue.name, [id]))[0]!)));
      const ends = all.map(({ id }, at) => ({ id, result: JSON.stringify(texts[at]) }));
      expectEqual(await store.cancelEach(queue.name, ends), 2, 'the cancelled jobs');
      expectEqual(await stored(({ result }) => JSON.parse(result ?? '""')), texts, 'the results');
      const reopen = (before: (data: string) => string) =>
        store.reopenEach!(
          queue.name,
          all.map(({ id, data }, at) => ({
            id,
            before: before(data),
            data: ends[at]!.result,
            version: at || undefined,
          })),
        );
      expectEqual([await reopen(() => '9'), await reopen((data) => data)], [0, 2], 'the reopened jobs');
      expectEqual(await stored(({ data }) => JSON.parse(data)), ['a', texts[1], texts[2]], 'the payloads');
      const claimed = await worker.claim({ versions: [2] });
      expectEqual(
        claimed.map(({ id }) => id),
        [all[2]!.id],
        'the jobs of a version',
      );
    },
  ),
];

const outputCases: readonly EngineCase[] = [
  listCase('an output is fenced, repeatable, and drops its oldest records', async (worker, lists, { queue }) => {
    await queue.addMany([{ data: 'a' }, { data: 'b' }]);
    const [a, b] = await worker.claim();
    const append = (...writes: OutputWrite[]) => lists.store.appendOutput(queue.name, writes, HOUR_MS);
    const read = (from: number) => lists.read(a!.id, 'output', from);
    const large = 'é'.repeat(40_000);
    expectEqual([await read(0), await read(-1)], [[], []], 'an empty output');
    expectEqual(await append(emit(a, 0, 0), emit(b, 1, 'gap')), [true, false], 'a batch with a gap');
    expectEqual(await append(emit(a, 0, 'repeat'), emit(b, 0, large)), [true, true], 'a repeat');
    await append(emit(a, 1, 1));
    expectEqual([await read(0), await read(1), await read(-1), await read(2)], [[0, 1], [1], [1], []], 'the reads');
    await append(emit(a, 2, 2, 1));
    await append(emit(a, 3, 3, 2));
    expectEqual(await append(emit(a, 0, 'late repeat')), [true], 'a repeat of a dropped record');
    expectEqual([await read(0), await read(3)], [[2, 3], [3]], 'the reads after dropping');
    await worker.settle(a);
    expectEqual(await append(emit(a, 4, 4)), [false], 'a write after the claim');
    expectEqual(await worker.store.delete(queue.name, [a!.id], 'completed'), 1, 'the deletion');
    expectEqual([await read(0), await lists.read(b!.id, 'output')], [[], [large]], 'the outputs afterwards');
  }),
];

const deletionCases: readonly EngineCase[] = [
  listCase('purging and retention take jobs out of the index', async (worker, lists, world) => {
    const { name } = world.queue;
    await worker.store.add(
      name,
      [1, 2, 3].map(() => ({ ...newJob(world.subject.env, '0', {}), terms: ['all'] })),
    );
    for (const job of await worker.claim()) {
      await lists.append([job, 0, 0]);
      await worker.settle(job);
    }
    expectEqual(await worker.store.purge(name, 'completed', 1), 1, 'the purged jobs');
    await world.until('the others to be deleted', async () => {
      await worker.store.maintain(name, { keepMs: 0, keepDeadMs: 0 });
      return (await lists.store.search(name, { prefix: 'all' }, 10)).length === 0;
    });
  }),
];

const indexCases: readonly EngineCase[] = [
  listCase('the index follows jobs through their phases', async (worker, lists, { queue, subject }) => {
    const { store } = lists;
    const jobs = [...'0123456'].map((n) => ({
      ...newJob(subject.env, n, {}),
      terms: n === '6' ? undefined : [`i:${n}`, `t:${Number(n) % 2}`],
    }));
    for (const job of jobs) await worker.store.add(queue.name, [job]);
    const ids = jobs.map(({ id }) => id);
    const found = async (search: JobIndexSearch, limit: number = 10): Promise<string> =>
      (await store.search(queue.name, search, limit)).map((position) => ids.indexOf(position.slice(-24))).join('');
    const phases = () => Promise.all(PHASES.map((phase) => found({ phase, isReversed: true })));
    expectEqual(await phases(), ['543210', '', '', '', '', ''], 'the phases of new jobs');
    const [third] = await worker.store.get(queue.name, [ids[3]!], 0);
    const { position, terms } = third!.index!;
    expectEqual([terms, Number.parseInt(position.slice(0, 14), 16)], [['i:3', 't:1'], third!.addedAtMs], 'an entry');
    for (const [range, expected] of [
      [{ phase: 'open' }, ['45', '21']],
      [{ term: 't:1' }, ['5', '1']],
    ] as const) {
      const later = await found({ ...range, after: position, isReversed: false });
      expectEqual([later, await found({ ...range, before: position, isReversed: true }, 2)], expected, 'the pages');
    }
    expectEqual([...(await found({ prefix: 'i:' }))].sort().join(''), '012345', 'the jobs with a prefix');

    await worker.store.cancel(queue.name, [ids[4]!], { result: '"why"' });
    await worker.store.cancel(queue.name, [ids[5]!]);
    const claimed = await worker.expect('0 1 2 3 6', 'the claim');
    const outcomes = [
      { kind: 'fail', error: 'stuck' },
      COMPLETE,
      FAILED,
      { ...FAILED, hasFailed: false },
      FAILED,
    ] as const;
    for (const [index, outcome] of outcomes.entries()) await worker.settle(claimed[index], outcome);
    expectEqual(await phases(), ['', '0', '1', '2', '43', '5'], 'the phases of finished jobs');
    const counts = [1, 5].map((limit) => store.countPhase(queue.name, 'cancelled', limit));
    expectEqual(await Promise.all(counts), [1, 2], 'the counts');

    await store.addToIndex(queue.name, [{ id: ids[6]!, terms: ['t:0'], phase: 'open' }]);
    await store.addToIndex(
      queue.name,
      [2, 6].map((n) => ({ id: ids[n]!, terms: ['t:0'], phase: 'failed' })),
    );
    await worker.store.redrive(queue.name, [ids[0]!]);
    await store.reopen(queue.name, { id: ids[2]!, before: '2', data: '2' });
    await worker.store.cancel(queue.name, [ids[2]!]);
    await worker.store.delete(queue.name, [ids[4]!]);
    expectEqual(await phases(), ['0', '', '1', '6', '3', '52'], 'the phases at the end');
    expectEqual(await found({ term: 't:0', isReversed: true }), '620', 'the jobs with a term');
  }),
];

export const workflowListCases: readonly EngineCase[] = [
  ...restartCases,
  ...bulkCases,
  ...outputCases,
  ...deletionCases,
  ...indexCases,
];
