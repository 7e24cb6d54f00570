/** The rule that a transaction whose process has paused delays only its own work. */
import type { Coordinator } from '../../coordinator.ts';
import { randomId } from '../../runtime/random-id.ts';
import { expectEqual } from '../expect.ts';
import {
  type EngineCase,
  type EngineClient,
  type EngineSubject,
  hasOneWriter,
  waitUntil,
  withClients,
} from '../subject.ts';

/** Enough names to fall into any gap that a transaction has locked in a small index. */
const OTHERS = Array.from({ length: 12 }, (_, n) => `other ${n}`);

/** The features that all clients of a case share. */
function featuresOf(shared: Coordinator<unknown>, name: string) {
  return {
    queue: shared.queue<string>(name),
    otherQueue: shared.queue<string>(`other ${name}`),
    stream: shared.stream<string>(name, { partitions: 4 }),
    accounts: shared.stream<string>(`accounts ${name}`, { versioned: true }),
    outbox: shared.outbox<string>(name),
    workflow: shared.workflow(`runs ${name}`, async (wf, input: string) => {
      if (input === 'restarts') return wf.restart('');
      await wf.transaction('book', () => {});
      await wf.step('report', ({ emit }) => emit('booked'));
      return wf.receive('approval');
    }),
  };
}

interface World extends ReturnType<typeof featuresOf> {
  readonly shared: Coordinator<unknown>;
  readonly name: string;
  readonly ttlMs: number;
}

/** Each of these begins one transaction, which stalls just before its commit. */
const STALLS: Readonly<Record<string, (world: World) => unknown>> = {
  async 'job.transaction()'({ queue, ttlMs }) {
    await queue.add('stalls', { id: 'completing', key: 'completing' });
    queue.work((job) => job.transaction(() => {}), { ttlMs });
  },
  async 'wf.transaction()'({ workflow, ttlMs }) {
    await workflow.start('booking', '');
    workflow.work({ concurrentMax: 1, ttlMs });
  },
  async 'batch.transaction()'({ stream, ttlMs }) {
    await stream.append([{ key: 'stalls', body: '' }]);
    stream.consumeBatches('group', (_events, batch) => batch.transaction(() => {}), { from: 'earliest', ttlMs });
  },
  'once()': ({ shared }) => shared.once('stalled', () => {}),
  async 'guard()'({ shared, name, ttlMs }) {
    const held = await shared.lock(name, { ttlMs }).acquire();
    await shared.transaction((tx) => held.guard(tx));
  },
  'add(), append() and send()': ({ shared, queue, stream, accounts, outbox }) =>
    shared.transaction(async (tx) => {
      await queue.add('stalls', { id: 'adding', key: 'adding', tx });
      await queue.add('stalls', { dedupeKey: 'adding', tx });
      await stream.append([{ key: 'appending', body: '' }], { tx });
      await accounts.append([{ key: 'appending', body: '' }], { expectedVersion: 0, tx });
      await outbox.send(tx, { key: 'sending', body: '' });
    }),
  async 'a repeated add() or start()'({ shared, otherQueue, workflow }) {
    await otherQueue.add('', { id: 'repeated', delayMs: 3_600_000 });
    await otherQueue.add('', { dedupeKey: 'repeated', delayMs: 3_600_000 });
    await workflow.start('repeated', '', { delayMs: 3_600_000 });
    await shared.transaction(async (tx) => {
      await otherQueue.add('', { id: 'repeated', tx });
      await otherQueue.add('', { dedupeKey: 'repeated', tx });
      await workflow.start('repeated', '', { tx });
    });
  },
  'start() and signal()': ({ shared, workflow }) =>
    shared.transaction(async (tx) => {
      await workflow.start('starting', '', { tags: ['tag'], tx });
      await workflow.signal('starting', 'approval', '', { tx });
    }),
};

type Until = (what: string, condition: () => boolean | Promise<boolean>) => Promise<void>;

/** Work that none of the stalled transactions concerns, mostly in the same queue, stream, workflow and outbox. */
const PROBES: Readonly<Record<string, (world: World, until: Until) => Promise<unknown>>> = {
  async jobs({ queue, otherQueue }, until) {
    for (const each of [queue, otherQueue]) {
      for (const id of OTHERS) {
        await each.add(id, { id, key: id });
        await each.add(id, { dedupeKey: id });
      }
      const worker = each.work(() => {}, { concurrentMax: 4, pollMs: 50 });
      // The server may end the stalled transaction meanwhile, and its job then completes here too.
      const isDone = async (): Promise<boolean> =>
        (await each.list('completed')).jobs.filter(({ data }) => data !== 'stalls').length === 2 * OTHERS.length;
      await until('other jobs', isDone);
      await worker.stop();
      const { completed } = await each.counts();
      expectEqual(await each.purge('completed'), completed, 'purged jobs');
    }
  },
  async runs({ workflow }) {
    for (const id of OTHERS) await workflow.start(id, 'restarts', { tags: ['tag'] });
    workflow.work({ concurrentMax: 4, pollMs: 50 });
    // This one may wait, but not hold up the signals that are sent with it.
    workflow.signal('booking', 'approval', '').catch(() => {});
    await Promise.all(OTHERS.map((id) => workflow.signal(id, 'approval', id)));
    expectEqual(await Promise.all(OTHERS.map((id) => workflow.result(id))), OTHERS, 'results of other runs');
    for (const id of OTHERS) expectEqual(await workflow.delete(id), true, 'delete()');
  },
  async 'versions and schedules'({ shared, name, accounts }, until) {
    for (const key of OTHERS) await accounts.append([{ key, body: '' }], { expectedVersion: 0 });
    const queue = shared.queue(`scheduled ${name}`);
    await queue.schedules.put('often', { everyMs: 1000 });
    queue.work(() => {}, { pollMs: 50 });
    await until('a scheduled job', async () => (await queue.counts()).completed > 0);
  },
  async events({ stream, ttlMs }, until) {
    await stream.append(OTHERS.map((key) => ({ key, body: '' })));
    const partitions = new Set<number>();
    let handled = 0;
    const options = { from: 'earliest', pollMs: 50, ttlMs } as const;
    stream.consume('other group', () => void handled++, options);
    stream.consume('group', ({ partition }) => void partitions.add(partition), options);
    await until('another group', () => handled >= OTHERS.length + 1);
    await until('the other partitions of the group', () => partitions.size >= 3);
  },
  async messages({ shared, outbox }, until) {
    for (const key of OTHERS) await shared.transaction((tx) => outbox.send(tx, { key, body: '' }));
    let delivered = 0;
    outbox.relay(() => void delivered++, { pollMs: 50 }).catch(() => {});
    await until('other messages', () => delivered >= OTHERS.length);
  },
  async 'keys and locks'({ shared, name }) {
    for (const other of OTHERS) {
      await shared.once(`stalled ${other}`, () => {});
      await shared.lock(`${name} ${other}`).run((held) => shared.transaction((tx) => held.guard(tx)));
    }
  },
};

/** Fails the case if `work` takes as long as a lock wait would. */
async function expectDone(subject: EngineSubject, what: string, work: Promise<unknown>): Promise<void> {
  let isSettled = false;
  const settled = work.finally(() => {
    isSettled = true;
  });
  settled.catch(() => {});
  await waitUntil(subject, what, () => isSettled);
  await settled;
}

/** Resolves when the client's next transaction has done its work. It then waits for `resumed`, and rolls back. */
function stallBeforeCommit({ shared }: EngineClient, resumed: Promise<void>): Promise<void> {
  const transactions = shared.backend.transactions!;
  const run = transactions.run.bind(transactions);
  return new Promise((stalled) => {
    transactions.run = (work, ...rest) =>
      run(
        async (...parameters) => {
          await work(...parameters);
          stalled();
          await resumed;
          throw new Error('the stalled process has ended');
        },
        ...rest,
      );
  });
}

export const stalledTransactionCase: EngineCase = {
  name: 'stalled transactions of every feature delay only their own work',
  alone: true,
  async run(subject) {
    let applies = false;
    await withClients(subject, 1, async (client) => {
      const needed = ['transactions', 'guard', 'workflows', 'streams', 'outboxes'] as const;
      applies = !hasOneWriter(client) && needed.every((each) => client.shared.capabilities.includes(each));
    });
    if (!applies) return;
    const name = `stalled ${randomId(subject.env)}`;
    const worldOf = ({ shared }: EngineClient): World => ({
      ...featuresOf(shared, name),
      shared,
      name,
      ttlMs: subject.ttlMs,
    });
    const count = Object.keys(STALLS).length + Object.keys(PROBES).length;
    await withClients(subject, count, async (...clients) => {
      const unused = [...clients];
      const { promise: resumed, resolve: resume } = Promise.withResolvers<void>();
      try {
        for (const [what, begin] of Object.entries(STALLS)) {
          const client = unused.pop()!;
          const stalled = stallBeforeCommit(client, resumed);
          const failed = Promise.resolve(begin(worldOf(client))).then(() => stalled);
          await expectDone(subject, `${what} to reach its commit`, Promise.race([stalled, failed]));
          client.link.set('hold');
        }
        const until: Until = (what, condition) => waitUntil(subject, what, condition);
        await Promise.all(
          Object.entries(PROBES).map(([what, probe]) =>
            expectDone(subject, `other ${what}`, probe(worldOf(unused.pop()!), until)),
          ),
        );
      } finally {
        for (const { link } of clients) link.set('pass');
        resume();
        await Promise.all(clients.map(({ shared }) => shared.close({ timeoutMs: 0 })));
      }
    });
  },
};
