/** The rule that a full backend refuses only new work, so that it can be drained. */
import { sleep } from '../runtime/async/time.ts';
import { randomId } from '../runtime/random-id.ts';
import { expectEqual, expectThat } from './expect.ts';
import { type EngineCase, type EngineClient, type EngineSubject, waitUntil, withClients } from './subject.ts';

/** Too large for the room that is left in a page. */
const LARGE = 'x'.repeat(20_000);
const NUMBERS = Array.from({ length: 20 }, (_, n) => n);

/** One feature's work, which was stored while there was room. */
interface Backlog {
  /** Rejects on a full backend. */
  addMore(): Promise<unknown>;
  /** Works the backlog off, and deletes what an operator would. */
  drain(): Promise<void>;
  /** Whether background work that had to wait has continued. */
  resumed?(): boolean;
}

type Feature = (subject: EngineSubject, client: EngineClient, name: string) => Promise<Backlog | undefined>;

const queues: Feature = async (subject, { shared }, name) => {
  if (shared.backend.queues === undefined) return undefined;
  const queue = shared.queue<number | string, string>(name);
  await queue.addMany(NUMBERS.map((data) => ({ data, key: `key ${data % 3}` })));
  const later = await queue.add(LARGE, { delayMs: 3_600_000 });
  await queue.add(LARGE, { delayMs: 3_600_000 });
  return {
    addMore: () => queue.add(LARGE),
    async drain() {
      const limit = { max: 1000, windowMs: 1000 };
      const worker = queue.work(
        async (job) => {
          if (job.data === 0 && job.attempt === 1) throw new Error('try again');
          if (job.data === 1) throw Object.assign(new Error('give up'), { retryable: false });
          await shared.lock(`${name} ${job.data}`).run(() => {});
          return shared.backend.syncTransactions ? job.transaction(() => LARGE) : LARGE;
        },
        { concurrentMax: 5, queueRateLimit: limit, keyRateLimit: limit, retryDelayMs: () => 1, whenPoisoned: 'skip' },
      );
      await waitUntil(subject, 'the jobs to complete', async () => (await queue.counts()).completed === 19);
      await worker.stop();
      await queue.pause();
      expectEqual(await queue.cancel(later), true, 'cancel()');
      await queue.cancelAll();
      await queue.deleteAll();
      expectThat(
        Object.values(await queue.counts()).every((count) => !count),
        'deleteAll() left jobs',
      );
      await queue.resume();
    },
  };
};

const workflows: Feature = async (subject, { shared }, name) => {
  if (shared.backend.queues === undefined) return undefined;
  const workflow = shared.workflow(name, async (wf, input: string) => {
    if (input === '') return wf.restart(LARGE);
    await wf.step('first', ({ emit }) => emit(LARGE));
    wf.progress(1);
    await (await wf.request('status')).reply(LARGE);
    if (shared.backend.syncTransactions) await wf.transaction('book', () => LARGE);
    await wf.sleep('pause', 10);
    return wf.receive('approval');
  });
  for (const id of ['approved', 'cancelled', 'terminated']) await workflow.start(id, '');
  return {
    addMore: () => workflow.start(randomId(subject.env), LARGE),
    async drain() {
      const worker = workflow.work({ pollMs: 50 });
      const has = (id: string, state: string): Promise<void> =>
        waitUntil(subject, `the run to be ${state}`, async () => (await workflow.get(id))?.state === state);
      expectThat((await workflow.request('approved', 'status', '')) === LARGE, 'the reply to a request');
      await workflow.signal('approved', 'approval', LARGE);
      await has('approved', 'completed');
      let chunks = 0;
      for await (const _ of workflow.output('approved')) chunks++;
      expectEqual(chunks, 1, 'chunks of output');
      await workflow.cancel('cancelled');
      await workflow.terminate('terminated');
      await has('cancelled', 'cancelled');
      await has('terminated', 'terminated');
      expectEqual(await workflow.delete('approved'), true, 'delete()');
      await worker.stop();
    },
  };
};

/** A schedule that is due adds new work, so it waits. That must hold up neither the worker nor the operator. */
const schedules: Feature = async (subject, { shared }, name) => {
  if (shared.backend.queues === undefined) return undefined;
  const queue = shared.queue<string>(name);
  for (const id of ['kept', 'deleted']) await queue.schedules.put(id, { everyMs: 1000, input: LARGE });
  await queue.add('stored');
  const handled: string[] = [];
  return {
    addMore: () => queue.add(`more ${LARGE}`),
    async drain() {
      await sleep(subject.env, 1000);
      queue.work(({ data }) => void handled.push(data), { pollMs: 50 });
      await waitUntil(subject, 'the stored job', () => handled.includes('stored'));
      await queue.schedules.pause('deleted');
      await queue.schedules.delete('deleted');
    },
    resumed: () => handled.includes(LARGE),
  };
};

const streams: Feature = async (subject, { shared }, name) => {
  if (shared.backend.streams === undefined) return undefined;
  const stream = shared.stream<number | string>(name, { partitions: 2, versioned: true });
  await stream.append(NUMBERS.map((body) => ({ key: `key ${body}`, body })));
  return {
    addMore: () => stream.append([{ key: 'more', body: LARGE }]),
    async drain() {
      const consumer = stream.consume('new group', () => {}, { from: 'earliest', pollMs: 50 });
      await waitUntil(subject, 'the group to catch up', async () => (await stream.groups())[0]?.position === 20);
      await consumer.stop();
      await stream.seek('new group', 'earliest');
      await stream.removeGroup('new group');
      expectEqual(await stream.delete(), true, 'delete()');
    },
  };
};

const outboxes: Feature = async (subject, { shared, transaction }, name) => {
  if (shared.backend.outboxes === undefined || transaction === undefined) return undefined;
  const outbox = shared.outbox<number | string>(name);
  await transaction(async (tx) => {
    for (const body of NUMBERS) await outbox.send(tx, { key: 'key', body });
  });
  return {
    addMore: () => transaction(async (tx) => void (await outbox.send(tx, { key: 'key', body: LARGE }))),
    async drain() {
      const stop = new AbortController();
      const relaying = outbox.relay(() => {}, { signal: stop.signal });
      const isEmpty = async (): Promise<boolean> => (await shared.outboxes()).every((each) => each.name !== name);
      await waitUntil(subject, 'the outbox to be empty', isEmpty);
      stop.abort();
      await relaying;
    },
  };
};

/** A saga and a call of `once()` that are running when the backend fills up. */
const calls: Feature = async (subject, { shared }, name) => {
  let begun = 0;
  let mayFinish = false;
  const slowly = async (): Promise<string> => {
    begun++;
    while (!mayFinish) await sleep(subject.env, 20);
    return LARGE;
  };
  const sagas = shared.sagas(name, [
    { name: 'first', run: slowly, compensate() {} },
    { name: 'second', run: (_scope, { once }) => once(() => LARGE) },
  ]);
  const running = Promise.all([sagas.run('order', 1), shared.once(name, slowly, { keepMs: 60_000 })]);
  running.catch(() => {});
  await waitUntil(subject, 'the calls to begin', () => begun === 2);
  return {
    addMore: () => shared.backend.records.put(`${name} ${randomId(subject.env)}`, new Uint8Array(20_000), 0n),
    async drain() {
      mayFinish = true;
      const [saga, result] = await running;
      expectEqual([saga.kind, result === LARGE], ['completed', true], 'the results of the saga and of once()');
      expectEqual(await shared.clearOnce(name), true, 'clearOnce()');
    },
  };
};

const caches: Feature = async (subject, { shared }, name) => {
  let source = 'old';
  const cache = shared.cache(name, () => source, { freshMs: 60_000, staleMs: 60_000 });
  await cache.get('key');
  return {
    addMore: () => shared.once(randomId(subject.env), () => LARGE),
    async drain() {
      source = 'new';
      await cache.invalidate('key');
      expectEqual(await cache.get('key'), 'new', 'the value after invalidate()');
    },
  };
};

const actors: Feature = async (_subject, { shared }, name) => {
  const store = shared.backend.actors;
  if (store === undefined) return undefined;
  const fence = { shard: 0, generation: 1 };
  let sequence = 0;
  const commit = async (key: string, value: string | undefined): Promise<void> => {
    const writes = [{ key, value, dueAt: undefined, previousDueAt: undefined }];
    expectEqual(await store.commit(name, [{ ...fence, sequence: sequence + 1, writes }]), [true], 'commit()');
    sequence++;
  };
  await store.claim(name, [fence]);
  await commit('cart', 'tea');
  return {
    addMore: () => commit('new', LARGE),
    async drain() {
      await commit('cart', 'jam');
      await commit('cart', undefined);
    },
  };
};

const fullCase = (what: string, feature: Feature): EngineCase => ({
  name: `a full backend refuses new work, drains ${what}, and recovers when there is room`,
  alone: true,
  async run(subject) {
    if (subject.fill === undefined) return;
    await withClients(subject, 1, async (client) => {
      try {
        const backlog = await feature(subject, client, `full ${randomId(subject.env)}`);
        if (backlog === undefined) return;
        const makeRoom = await subject.fill!();
        const outcome = (): Promise<string> =>
          backlog.addMore().then(
            () => 'accepted',
            (error) => error.reason ?? String(error),
          );
        try {
          expectEqual(await outcome(), 'no-space', 'new work');
          await backlog.drain();
        } finally {
          await makeRoom();
        }
        await waitUntil(subject, 'new work to be accepted', async () => (await outcome()) === 'accepted');
        await waitUntil(subject, 'background work to resume', () => backlog.resumed?.() ?? true);
      } finally {
        await client.shared.close({ timeoutMs: 0 });
      }
    });
  },
});

type Subjects = 'calls' | 'caches' | 'queues' | 'workflows' | 'schedules' | 'streams' | 'outboxes' | 'actors';

export const fullCases: Readonly<Record<Subjects, EngineCase>> = {
  calls: fullCase('its sagas and idempotent calls', calls),
  caches: fullCase('a cache', caches),
  queues: fullCase('a queue', queues),
  workflows: fullCase('a workflow', workflows),
  schedules: fullCase('a queue with schedules', schedules),
  streams: fullCase('a stream', streams),
  outboxes: fullCase('an outbox', outboxes),
  actors: fullCase('its actors', actors),
};
