/** Cases for the stored schedules of queues and workflows. */
import { expectEqual, expectThat } from '../expect.ts';
import { type EngineCase, hasOneWriter, withClients } from '../subject.ts';
import { workflowCase } from '../workflows/workflow-case.ts';
import { queueCase } from './queue-case.ts';

const QUICK = { pollMs: 50 };
/** The cron library reads the real clock, which a simulation forbids. */
const RARELY = { everyMs: 1e12 };
const timeOf = (id: string): number => Date.parse(id.slice(id.lastIndexOf('@') + 1));

const queues: readonly EngineCase[] = [
  queueCase('the records of schedules are read and replaced in batches', async ({ client, queue }) => {
    const { records } = client.shared.backend;
    if (records.getEach === undefined || records.replaceEach === undefined) return;
    const [first, second, none] = ['"é"', 'b', 'c'].map((key) => `${queue.name}/${key}`) as [string, string, string];
    const { revision } = await records.put(first, Uint8Array.of(1), 0n);
    const stale = (await records.put(second, Uint8Array.of(2), 0n)).revision - 1n;
    const value = Uint8Array.of(3);
    const written = await records.replaceEach([
      { key: second, value, ifRevision: stale },
      { key: first, value, ifRevision: revision },
      { key: none, value, ifRevision: revision },
    ]);
    const found = await records.getEach([none, first, second, first]);
    expectEqual(
      found.map((record) => record?.value[0]),
      [undefined, 3, 2, 3],
      'the values',
    );
    expectEqual(written.map(String), [undefined, found[1]?.revision, undefined].map(String), 'the revisions');
    if (records.deleteEach === undefined) return;
    await records.deleteEach([
      { key: second, revision: stale },
      { key: first, revision: found[1]!.revision },
      { key: none, revision },
    ]);
    const left = (await records.getEach([first, second])).map((record) => record?.value[0]);
    expectEqual(left, [undefined, 2], 'the values after a deletion');
  }),

  queueCase('schedules are stored, listed in order, paused and deleted without a worker', async ({ client, queue }) => {
    const { schedules } = queue;
    for (const id of ['b/2', 'a', 'b/1', 'b/é', 'c']) await schedules.put(id, { ...RARELY, input: id });
    const first = await schedules.list({ prefix: 'b/', limit: 2 });
    const second = await schedules.list({ prefix: 'b/', limit: 2, cursor: first.next });
    const inputs = [first, second].map((page) => page.schedules.map(({ input }) => input));
    expectEqual([inputs, second.next], [[['b/1', 'b/2'], ['b/é']], undefined], 'the pages');
    const next = (await schedules.get('a'))?.nextAt.map((at) => at.getTime() % RARELY.everyMs);
    expectEqual(next, [0, 0, 0, 0, 0], 'the next times');
    expectEqual([await schedules.pause('a'), await schedules.pause('x')], [true, false], 'pause()');
    await schedules.put('a', { everyMs: 86_400_000, input: 'changed' });
    const changed = await schedules.get('a');
    expectEqual([changed?.isPaused, changed?.input, changed?.nextAt], [true, 'changed', []], 'a paused schedule');
    expectEqual([await schedules.delete('c'), await schedules.delete('c')], [true, false], 'delete()');
    const owner = (await client.shared.schedules()).find(({ name }) => name === queue.name);
    expectEqual([owner?.kind, owner?.active], ['queue', 3], 'the owner');
    const names = (await client.shared.queues({ limit: 1 })).map(({ name }) => name);
    expectThat(!names.some((name) => name.includes(queue.name)), 'an internal queue is listed');
    await queue.deleteAll();
    expectEqual((await schedules.list()).schedules, [], 'the schedules of a deleted queue');
  }),

  queueCase(
    'each time of a schedule adds one job, with two workers and concurrent changes',
    ({ subject, queue, until }) =>
      withClients(subject, 1, async ({ shared }) => {
        const other = shared.queue<string>(queue.name);
        const times: number[] = [];
        for (const each of [queue, other]) each.work(({ id }) => void times.push(timeOf(id)), QUICK);
        const definition = { everyMs: 100, missed: 'all', overlap: 'allow' } as const;
        await until('five jobs', async () => {
          await Promise.all([queue, other].map((each) => each.schedules.put('s', { ...definition, input: 'x' })));
          if (times.length === 2) await Promise.all([other.schedules.pause('s'), queue.schedules.resume('s')]);
          await other.schedules.resume('s');
          return times.length >= 5;
        });
        await other.schedules.pause('s');
        const { last } = (await queue.schedules.get('s'))!;
        await until('the latest job', () => times.includes(last!.scheduledAt.getTime()));
        const sorted = (): number[] => times.toSorted((a, b) => a - b);
        await until('the times without gaps or repeats', () =>
          sorted().every((at, i, all) => at === all[0]! + 100 * i),
        );
        await shared.close({ timeoutMs: 0 });
      }),
  ),

  queueCase('a change of a schedule commits or rolls back with a transaction', async ({ client, queue, until }) => {
    const { shared, transaction } = client;
    if (transaction === undefined || shared.backend.queues!.completeWithin === undefined) return;
    const { schedules } = queue;
    await schedules.put('old', RARELY);
    const change = async (tx: unknown): Promise<void> => {
      await schedules.put('new', { everyMs: 50, input: 'x' }, { tx });
      if (hasOneWriter(client)) shared.within(tx).schedules(queue).delete('old');
      else await schedules.delete('old', { tx });
    };
    const ids = async (): Promise<string[]> => (await schedules.list()).schedules.map(({ id }) => id);
    await client.transaction!((tx) => change(tx).then(() => Promise.reject(new Error('undo')))).catch(() => {});
    expectEqual(await ids(), ['old'], 'the schedules after a rollback');
    await client.transaction!(change);
    expectEqual(await ids(), ['new'], 'the schedules after a commit');
    let data: unknown;
    queue.work((job) => (data = job.data), QUICK);
    await until('a job', () => data === 'x');
  }),
];

const workflows: readonly EngineCase[] = [
  workflowCase('a schedule skips its times while its previous run is unfinished', async ({ client, queue, until }) => {
    const { shared } = client;
    const reports = shared.workflow(queue.name, async (wf, input: { at: Date }) => {
      await wf.receive('go');
      return input.at.getTime();
    });
    reports.work(QUICK);
    const { schedules } = shared.admin.workflow(queue.name);
    await schedules.put('acme', { everyMs: 50, input: { at: new Date(7) } });
    const last = async () => (await schedules.get('acme'))?.last;
    await until('a skipped time', async () => (await last())?.outcome === 'skipped');
    const id = (await last())!.id!;
    await reports.signal(id, 'go');
    expectEqual(await reports.result(id), 7, 'the result');
    await until('the next run', async () => (await last())?.id !== id);
  }),
];

export const scheduleCases: Readonly<Record<'queues' | 'workflows', readonly EngineCase[]>> = { queues, workflows };
