/** Cases for what a workflow's store accepts: after a failover, at the end of a run, at its limits and under a lock. */
import { newJob } from '../../features/queue-jobs/new-jobs.ts';
import type { InboxSignals } from '../../ports/journal-store.ts';
import type { Ending } from '../../ports/queue-store.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { expectCode, expectEqual, expectThat } from '../expect.ts';
import { COMPLETE, HOUR_MS } from '../queues/queue-worker.ts';
import { type EngineCase, hasOneWriter, openClient } from '../subject.ts';
import { listCase, workflowCase } from './workflow-case.ts';

const QUICK = { pollMs: 50 };
const SIGNAL: InboxSignals = { count: 1, sizeBytes: 10, countMax: 100, sizeMaxBytes: 1000, isLate: false };

/** Returns the reason or the code of the rejection. */
const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'resolved',
    (error: unknown) => (error instanceof EngineError ? (error.reason ?? error.code) : Promise.reject(error)),
  );

const failoverCases: readonly EngineCase[] = [
  listCase('a read ends at its limit', async (worker, lists, { client, queue }) => {
    if (client.shared.backend.guarantees.afterFailover === 'kept') return;
    await queue.add('a');
    const [job] = await worker.claim();
    for (const position of [0, 1, 2]) await lists.append([job, position, position]);
    const read = { id: job!.id, list: 'journal', from: 1 } as const;
    const page = await lists.store.load(queue.name, [{ ...read, limit: 1 }, read]);
    expectEqual([page.records, page.complete], [[['1'], ['1', '2']], 2], 'the page');
  }),

  listCase('a record must directly follow the journal', async (worker, lists, { client, queue }) => {
    await queue.addMany([{ data: 'a' }, { data: 'b' }]);
    const [a, b] = await worker.claim();
    expectEqual(await lists.append([a, 1, 'gap']), ['refused'], 'a write beyond an empty journal');
    expectEqual(await lists.append([a, 0, 0], [b, 1, 'gap']), [0, 'refused'], 'a batch with a gap');
    expectEqual(await lists.append([a, 2, 'gap', { closesInbox: true }]), ['refused'], 'a write beyond the end');
    expectEqual(await lists.post([a!.id], 1, { signals: SIGNAL }), ['stored'], 'a signal after a refused write');
    if (client.transaction !== undefined && lists.store.appendWithin !== undefined)
      await client.transaction(async (tx) => {
        const write = { id: a!.id, claimId: a!.claimId, position: 2, record: '"gap"' };
        expectEqual(await lists.store.appendWithin!(tx, queue.name, write, HOUR_MS), false, 'a transaction with a gap');
      });
    expectEqual([await lists.read(a!.id, 'journal'), await lists.read(b!.id, 'journal')], [[0], []], 'the journals');
  }),

  listCase('a record must follow the messages that its writer has read', async (worker, lists, { client, queue }) => {
    await queue.addMany([{ data: 'a' }, { data: 'b' }]);
    const [a, b] = await worker.claim();
    await lists.post([a!.id], 'é'.repeat(40_000));
    await lists.post([b!.id], 'é');
    const [large] = await lists.records(a!.id, 'inbox');
    const [small] = await lists.records(b!.id, 'inbox');
    const after = (position: number, record: string | undefined) => ({ lastRead: { position, record: record! } });
    expectEqual(await lists.append([a, 0, 0, after(1, large)]), ['refused'], 'a write after a lost message');
    expectEqual(
      await lists.append([a, 0, 0, after(1, small)], [b, 0, 0, after(0, small)]),
      ['refused', 1],
      'a batch in which one message is lost',
    );
    if (client.shared.backend.guarantees.afterFailover === 'may-forget')
      expectEqual(await lists.append([a, 0, 0, after(0, small)]), ['refused'], 'a write after a replaced message');
    expectEqual(await lists.append([a, 0, 0, after(0, large)]), [1], 'a write after a large message');
  }),

  listCase('a transaction can follow a record that is newer than itself', async (worker, lists, { client, queue }) => {
    if (client.transaction === undefined || lists.store.appendWithin === undefined) return;
    await queue.add('a');
    const [job] = await worker.claim();
    await client.transaction(async (tx) => {
      await lists.store.payloadWithin!(tx, queue.name, job!.id);
      await lists.append([job, 0, 0]);
      const write = { id: job!.id, claimId: job!.claimId, position: 1, record: '1' };
      expectEqual(await lists.store.appendWithin!(tx, queue.name, write, HOUR_MS), true, 'the write');
    });
    expectEqual(await lists.read(job!.id, 'journal'), [0, 1], 'the journal');
  }),

  listCase('a read never overlooks an unfinished job of its key', async (worker, lists, { client, queue }) => {
    if (lists.store.jobsOfKey === undefined) return;
    const [a, b] = await queue.addMany([{ data: 'a' }, { data: 'b' }]);
    await lists.post([a, b], 1);
    const other = client.shared.queue(`${queue.name} signals`);
    const expectOnlyB = async (what: string): Promise<void> => {
      const reads = [a!, b!].map((id) => ({ id, list: 'inbox', from: 0, keyQueue: other.name }) as const);
      const { records, withoutKeyJobs = [false, true] } = await lists.store.load(queue.name, reads);
      expectEqual(
        [records, withoutKeyJobs],
        [
          [['1'], ['1']],
          [false, true],
        ],
        what,
      );
    };
    await other.add('signal', { key: a! });
    await expectOnlyB('the page while the job waits for its key');
    await worker.store.maintain(other.name, { keepMs: HOUR_MS, keepDeadMs: HOUR_MS });
    await expectOnlyB('the page once the job has a slot');
  }),

  listCase('a claim returns the true ends of the lists, or none', async (worker, lists, { client, queue }) => {
    const other = client.shared.queue(`${queue.name} signals`);
    await queue.addMany([{ data: 'a' }, { data: 'b' }]);
    const request = { versions: [1], keyQueue: other.name };
    const [a, b] = await worker.claim(request);
    if (a!.lists === undefined) return;
    expectEqual([a!.lists.journal.length, a!.lists.inbox.length], [0, 0], 'the lengths for a new job');
    for (const position of [0, 1]) await lists.append([a, position, `é${position}`]);
    await lists.append([b, 0, 'x'.repeat(100_000)]);
    for (const value of ['first', 'é']) await lists.post([a!.id], value);
    await other.add('signal', { key: a!.id });
    for (const job of [a, b]) await worker.settle(job, { kind: 'release', delayMs: 0 });
    const jobs = await worker.expect('a b', 'the second claim', request);
    for (const { id, lists: ends } of jobs)
      for (const list of ['journal', 'inbox'] as const) {
        const records = await lists.records(id, list);
        const { length, last = records.at(-1) } = ends![list];
        expectThat(length === records.length && last === records.at(-1), `the end of the ${list} is wrong`);
      }
    expectEqual(jobs[0]!.lists!.isWithoutKeyJobs, false, 'isWithoutKeyJobs with a job of that key');
  }),

  listCase('a release stores the record that it carries', async (worker, lists, { queue }) => {
    await queue.add('a');
    const [job] = await worker.claim({ versions: [1] });
    await lists.append([job, 0, 0]);
    const release = (journal: number, record: string) =>
      worker.settle(job, { kind: 'release', delayMs: 0, follows: { journal }, record });
    const accepted = [await release(2, '"gap"'), await release(1, '"é"'), await release(2, '"late"')];
    expectEqual(accepted, [false, true, false], 'the accepted settlements');
    expectEqual(await lists.read(job!.id, 'journal'), [0, 'é'], 'the journal');
    const [again] = await worker.claim({ versions: [1] });
    expectEqual(await lists.append([again, 2, 2]), [0], 'the next record');
  }),

  listCase('an announced result is one that has been stored', async (worker, _, { queue, subject, until }) => {
    const stop = new AbortController();
    const endings = worker.store.endings?.(queue.name, stop.signal);
    if (endings === undefined) return;
    const heard: (readonly Ending[] | undefined)[] = [];
    const listening = (async () => {
      for await (const named of endings) heard.push(named ?? undefined);
    })();
    try {
      await queue.addMany(['refused', 'small', 'large'].map((data) => ({ data })));
      const [refused, small, large] = await worker.claim({ versions: [1] });
      // A store that cannot listen never yields.
      await sleep(subject.env, 100);
      if (heard.length === 0) return;
      const complete = { kind: 'complete', payloadDigest: 7, follows: { journal: 0 } } as const;
      await worker.settle(refused, { ...complete, result: '1', follows: { journal: 1 } });
      const before = heard.length;
      await worker.settle(small, { ...complete, result: JSON.stringify('é\n😀') });
      await worker.settle(large, { ...complete, result: JSON.stringify('é'.repeat(9000)) });
      const isLast = (named?: readonly Ending[]): boolean => named?.includes(large!.id) ?? true;
      await until('the announcements', async () => heard.slice(before).some(isLast));
      for (const each of heard.flat())
        if (typeof each === 'object')
          expectEqual([each.id, each.payloadDigest, JSON.parse(each.result!)], [small!.id, 7, 'é\n😀'], 'a result');
    } finally {
      stop.abort();
      await listening.catch(() => {});
    }
  }),

  listCase('a claim is not drained while another would find a job', async (worker, lists, { queue }) => {
    await queue.addMany([{ data: 'a' }, { data: 'b' }]);
    const request = worker.request({ limit: 1 });
    const first = await worker.store.exchange(queue.name, [], request);
    const { id } = first.jobs[0]!;
    await lists.post([id], 1);
    const release = { id, claimId: request.claimId, kind: 'release', delayMs: HOUR_MS, inboxSeen: 0 } as const;
    const second = await worker.store.exchange(queue.name, [release], worker.request());
    expectThat(first.isDrained !== true, 'a full claim is drained');
    expectThat(
      second.isDrained !== true || second.jobs.length === 2,
      'a claim has overlooked the job that it released',
    );
  }),

  listCase('a settlement must follow the journal and the inbox', async (worker, lists, { queue }) => {
    await queue.add('a');
    const [job] = await worker.claim();
    await lists.append([job, 0, 0]);
    await lists.post([job!.id], 1);
    const accepted = [
      await worker.settle(job, { ...COMPLETE, follows: { journal: 2 } }),
      await worker.settle(job, { kind: 'release', delayMs: HOUR_MS, follows: { journal: 2 } }),
      await worker.settle(job, { ...COMPLETE, follows: { journal: 1, inbox: 0 } }),
      await worker.settle(job, { ...COMPLETE, follows: { journal: 1, inbox: 1 } }),
    ];
    expectEqual(accepted, [false, false, false, true], 'the accepted settlements');
  }),
];

const inboxCases: readonly EngineCase[] = [
  listCase('an inbox refuses signals once it is full or closed', async (worker, lists, { queue }) => {
    await queue.addMany([{ data: 'a' }, { data: 'b' }]);
    const [a, b] = await worker.claim();
    const ids = [a!.id, b!.id];
    const signal = (more: Partial<InboxSignals>) => lists.post(ids, 1, { signals: { ...SIGNAL, ...more } });
    await lists.post([a!.id], 1, { signals: SIGNAL });
    expectEqual(await signal({ countMax: 1 }), ['full', 'stored'], 'signals at the limit of their number');
    expectEqual(await signal({ sizeMaxBytes: 19 }), ['full', 'full'], 'signals beyond the limit of their size');
    expectEqual(await signal({ sizeMaxBytes: 20 }), ['stored', 'stored'], 'signals at that limit');
    expectEqual(await lists.append([a, 0, 0, { closesInbox: true }], [b, 0, 0]), [2, 2], 'the closing write');
    expectEqual(await signal({}), ['ended', 'stored'], 'signals afterwards');
    expectEqual(await lists.post([a!.id], 1), ['stored'], 'another message to a closed inbox');
    await worker.settle(b);
    expectEqual(await signal({ isLate: true }), ['stored', 'stored'], 'late signals');
    expectEqual((await queue.get(b!.id))?.state, 'completed', 'a finished job after a late signal');
  }),

  listCase('a locked job delays no write to another job', async (worker, lists, { client, queue, subject }) => {
    if (client.transaction === undefined || lists.store.appendWithin === undefined) return;
    await queue.add('locked');
    const [locked] = await worker.claim();
    const { id, claimId } = locked!;
    await lists.post([id], 0);
    const [message] = await lists.records(id, 'inbox');
    for (const position of [0, 1])
      await client.transaction(async (tx) => {
        const lastRead = position === 0 ? undefined : { position: 0, record: message! };
        await lists.store.appendWithin!(tx, queue.name, { id, claimId, position, record: '0', lastRead }, HOUR_MS);
        // These ids are next to that of the locked job in any index, so a lock on a gap would block them.
        const offset = BigInt(2 - position) << 32n;
        const ids = [-offset, offset].map((each) => (BigInt(`0x${id}`) + each).toString(16).padStart(24, '0'));
        await worker.store.add(
          queue.name,
          ids.map((each) => ({ ...newJob(subject.env, 'null', {}), id: each })),
        );
        const [before, after] = await worker.claim();
        expectEqual(await lists.append([before, 0, 0], [after, 0, 0]), [0, 0], 'the records of the other jobs');
        const writes = [id, ...ids].map((each) => ({ id: each, record: '1', isUrgent: false }));
        expectEqual(await lists.store.post(queue.name, writes), ['locked', 'stored', 'stored'], 'the messages');
      });
    expectEqual(await lists.read(id, 'inbox'), [0], 'the inbox of the locked job');
  }),
];

const runCases: readonly EngineCase[] = [
  workflowCase('an id is refused with another input', async ({ client, queue }) => {
    const payouts = client.shared.workflow(queue.name, async (_, input: object) => input);
    await payouts.start('1', { to: 'ann', at: new Date(5) });
    await payouts.start('1', { at: new Date(5), to: 'ann' });
    await expectCode(() => payouts.start('1', { to: 'ann', at: new Date(6) }), 'mismatch', 'another input');
    const racing = await Promise.all([1, 2].map((n) => outcomeOf(payouts.start('2', { n, pad: 'x'.repeat(70_000) }))));
    expectEqual(racing.toSorted(), ['mismatch', 'resolved'], 'two concurrent starts');
    if (client.transaction === undefined || client.shared.backend.queues!.completeWithin === undefined) return;
    await client.transaction(async (tx) => {
      await payouts.start('3', {}, { tx });
      await payouts.start('3', {}, { tx });
      await expectCode(() => payouts.start('1', {}, { tx }), 'mismatch', 'another input in a transaction');
      if (hasOneWriter(client))
        await expectCode(async () => client.shared.within(tx).start(payouts, '1', {}), 'mismatch', 'within()');
    });
  }),

  workflowCase('every acknowledged signal is received or stays listed', async ({ client: { shared }, queue }) => {
    const digests = shared.workflow(queue.name, async (wf) => {
      await wf.receive('first');
      await wf.receive('item');
    });
    digests.work(QUICK);
    await digests.start('1');
    for (const name of ['item', 'item', 'first']) await digests.signal('1', name, 0, { dedupeKey: 'same' });
    let acknowledged = 0;
    while (acknowledged < 500 && (await outcomeOf(digests.signal('1', 'item'))) === 'resolved') acknowledged++;
    await digests.result('1');
    expectEqual((await digests.get('1'))?.signals.length, acknowledged, 'the listed signals');
    expectEqual(await outcomeOf(digests.signal('1', 'item')), 'run-finished', 'a signal to the finished run');
    expectEqual(await outcomeOf(digests.signal('1', 'item', 0, { dedupeKey: 'same' })), 'resolved', 'a repeat');
  }),

  workflowCase('a run refuses signals while it is compensated', async ({ client: { shared }, queue }) => {
    let outcome: string | undefined;
    const compensate = async (): Promise<void> => {
      outcome = await outcomeOf(shared.admin.workflow(queue.name).signal('1', 'late'));
    };
    const failing = shared.workflow(queue.name, async (wf) => {
      await wf.step('reserve', () => {}, { compensate });
      throw new Error('not paid');
    });
    failing.work(QUICK);
    await failing.start('1');
    expectEqual([await outcomeOf(failing.result('1')), outcome], ['run-failed', 'run-finished'], 'the outcomes');
  }),

  workflowCase('a run can receive all the signals that its limits admit', async ({ client: { shared }, queue }) => {
    const collect = shared.workflow(
      queue.name,
      async (wf) => {
        let count = 0;
        while (await wf.receive('page', { timeoutMs: 0 })) count++;
        return count;
      },
      { sizeMaxBytes: 100_000 },
    );
    await collect.start('1');
    const senders = [collect, shared.admin.workflow(queue.name)];
    const outcomes = await Promise.all(
      senders.flatMap((each) => [1, 2, 3, 4].map(() => outcomeOf(each.signal('1', 'page', 'x'.repeat(9000))))),
    );
    // The requests of two senders may arrive in any order.
    expectEqual(outcomes.toSorted(), [...Array(5).fill('resolved'), ...Array(3).fill('too-large')], 'the signals');
    collect.work(QUICK);
    expectEqual(await collect.result('1'), 5, 'the received signals');
  }),

  workflowCase('committed signals come before a timeout and before later signals', async ({ client, queue, until }) => {
    const { shared } = client;
    if (client.transaction === undefined || shared.backend.queues!.completeWithin === undefined) return;
    const orders = shared.workflow(queue.name, async (wf) => [
      await wf.receive('payment', { timeoutMs: 0 }),
      await wf.receive('payment', { timeoutMs: 0 }),
    ]);
    const relays = shared.queue(`workflow-signals/${queue.name}`);
    await relays.pause();
    for (const id of ['alone', 'first']) {
      await orders.start(id);
      await client.transaction((tx) => orders.signal(id, 'payment', 'tx', { tx }));
    }
    const sentAt = shared.backend.now && (await shared.backend.now());
    await until('time to pass', async () => sentAt === undefined || (await shared.backend.now!()) > sentAt + 5);
    await orders.signal('first', 'payment', 'plain');
    orders.work(QUICK);
    expectEqual(await orders.result('alone'), ['tx', undefined], 'the run with one signal');
    expectEqual(await orders.result('first'), ['tx', 'plain'], 'the run with two');
    await client.transaction((tx) => orders.signal('alone', 'payment', 'late', { tx }));
    await relays.resume();
    await until('the relays to finish', async () => {
      const { waiting, running, dead } = await relays.counts();
      return waiting + running === 0 && dead === 1;
    });
    const refused = (await relays.list('dead')).jobs.map(({ errorDetails }) => errorDetails?.fields?.['reason']);
    expectEqual(refused, ['run-finished'], 'the signal that was committed after the end');
  }),

  workflowCase("a committed signal has the server's time, and keeps to the limits", async ({ subject, ...world }) => {
    const { shared, transaction } = world.client;
    if (transaction === undefined || shared.backend.queues!.completeWithin === undefined) return;
    const { name } = world.queue;
    const pages = shared.workflow(
      name,
      async (wf) => {
        await wf.receive('page');
        return (await wf.receive<string>('page', { timeoutMs: 0 }))?.[0];
      },
      { sizeMaxBytes: 100_000 },
    );
    await pages.start('1');
    await pages.signal('1', 'page', 'a'.repeat(45_000));
    expectEqual(await outcomeOf(pages.signal('1', 'page', 'x'.repeat(9000))), 'too-large', 'a plain signal');
    const ahead = await openClient(subject, { wallAheadMs: hasOneWriter(world.client) ? 0 : HOUR_MS });
    try {
      const sender = ahead.shared.workflow(name, async () => {});
      for (const page of ['x'.repeat(9000), 'b'])
        await ahead.transaction!((tx) => sender.signal('1', 'page', page, { tx }));
    } finally {
      await ahead.close();
    }
    await sleep(subject.env, 5);
    pages.work(QUICK);
    expectEqual(await pages.result('1'), 'b', 'the second signal');
    const dead = async () => (await shared.queue(`workflow-signals/${name}`).list('dead')).jobs;
    await world.until('the dead letter of the large signal', async () => (await dead()).length === 1);
  }),

  workflowCase('cancel() ends a stuck run, or names terminate()', async ({ client: { shared }, queue, until }) => {
    let stepName = 'reserve';
    let undone = 0;
    const orders = shared.workflow(queue.name, async (wf) => {
      await wf.step(stepName, () => {}, { compensate: () => undone++ });
      await wf.receive('never');
    });
    const stateIs = (state: string) => async () => (await orders.get('1'))?.state === state;
    const first = orders.work(QUICK);
    await orders.start('1');
    await until('the run to wait', stateIs('waiting'));
    await first.stop();
    stepName = 'renamed';
    orders.work(QUICK);
    await orders.signal('1', 'wake');
    await until('the run to be stuck', stateIs('stuck'));
    const refusal = await orders.cancel('1').catch((error: unknown) => error);
    const isNamed =
      refusal instanceof EngineError && refusal.reason === 'run-stuck' && refusal.message.includes('terminate()');
    expectThat(isNamed, `cancel() of a run that cannot be replayed gave ${refusal}`);
    stepName = 'reserve';
    expectEqual(await orders.cancel('1'), true, 'cancel() of a run that can be replayed');
    await until('the run to be cancelled', stateIs('cancelled'));
    expectEqual(undone, 1, 'the compensations');
  }),
];

export const workflowStorageCases: readonly EngineCase[] = [...failoverCases, ...inboxCases, ...runCases];
