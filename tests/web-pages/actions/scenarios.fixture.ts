/** For each action of the dashboard: the data that it needs, and how to see its effect in the store. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Params } from '@quorate/dashboard/internal';
import { errorGroupOf } from '@quorate/engines/internal';
import { actorAdmin, defineActor, startActors } from 'quorate/actors';
import type { Coordinator, QueueJobInfo, WorkflowRunInfo } from 'quorate/engines';
import { memory } from 'quorate/engines/memory';
import { createNodeEnv } from 'quorate/env/node';
import { Instant, WallTime } from 'quorate/patterns/base';
import { expect, onTestFinished } from 'vitest';
import { fail, HOUR_MS } from '../features/scenario.fixture.ts';

export interface Setup {
  /** The backend, if the scenario needs another one than it was given. */
  readonly shared?: Coordinator;
  /** The view whose table has the items. Its rows, its selection or the whole table may have the button. */
  readonly list?: Params;
  /** The view of one item, if it has the button. */
  readonly page?: Params;
  /** The id of that item, and of the row whose button is clicked. */
  readonly item: string;
  /** A value for every filter of the list. Each must leave out some rows, and keep several. */
  readonly filters?: Params;
  /** What the operator enters, by the name of the field. */
  readonly input?: Params;
  /** What the preview says, unless it counts the items. `changed` must check the same. */
  readonly promise?: string;
  /** Returns the ids of the items whose stored state shows the effect. */
  changed(): Promise<readonly string[]>;
}

/** Gets a backend of its own. */
export type Scenario = (shared: Coordinator) => Promise<Setup>;

export const SOON = { timeout: 30_000, interval: 10 };

/** The items are added in this order. Those in the middle match every filter, and `early` or `late` does not. */
const BATCHES = [['early'], ['acme-1', 'acme-2', 'acme-3'], ['late']];
const IDS = BATCHES.flat();
const ITEM = 'acme-2';

const keyOf = (id: string): string => (id.startsWith('acme') ? 'acme' : `acme-eu-${id}`);
const inputOf = (id: string): string => (id.startsWith('acme') ? 'parcel' : 'letter');
const errorOf = (input: unknown, retryable: boolean): Error =>
  Object.assign(new Error(`no ${input}`), { retryable, retryAfterMs: HOUR_MS });

async function idsWhere(ids: readonly string[], test: (id: string) => Promise<boolean>): Promise<string[]> {
  const results = await Promise.all(ids.map(test));
  return ids.filter((_, at) => results[at]);
}

const onlyIf = (test: () => Promise<boolean>) => () => idsWhere([ITEM], test);

/** Adds the items batch by batch, and returns the filters that select them by time or by error. */
async function inBatches(add: (ids: readonly string[]) => Promise<unknown>): Promise<Params> {
  const times: string[] = [];
  for (const ids of BATCHES) {
    await add(ids);
    await sleep(5);
    times.push(new Date().toISOString());
    await sleep(5);
  }
  const [since, until] = times as [string, string];
  const error = errorGroupOf({ name: 'Error', message: 'no parcel' }).id;
  return { since, until, finishedSince: since, finishedUntil: until, error, key: 'acme', search: 'parcel' };
}

const jobs =
  (state: 'dead' | 'delayed', isChanged: (job: QueueJobInfo | undefined) => boolean): Scenario =>
  async (shared) => {
    const queue = shared.queue('mail');
    const filters = await inBatches(async (ids) => {
      await queue.addMany(ids.map((id) => ({ id, data: inputOf(id), key: keyOf(id), keyConcurrentMax: 3 })));
      const handle = ({ data }: { data: unknown }) => Promise.reject(errorOf(data, state === 'delayed'));
      await using _ = queue.work(handle, { retryDelayMs: () => HOUR_MS });
      await expect.poll(async () => (await queue.get(ids.at(-1)!))?.state, SOON).toBe(state);
    });
    return {
      list: { queue: 'mail', state },
      page: { queue: 'mail', job: ITEM },
      item: ITEM,
      filters,
      changed: () => idsWhere(IDS, async (id) => isChanged(await queue.get(id))),
    };
  };

const runs =
  (state: 'failed' | 'waiting', isChanged: (run: WorkflowRunInfo | undefined) => boolean, input?: Params): Scenario =>
  async (shared) => {
    const workflow = shared.workflow('orders', async (wf, what: string) => {
      try {
        await wf.step('pay', () => Promise.reject(errorOf(what, state === 'waiting')));
      } catch (error) {
        // This step makes a redrive ask for a choice.
        await wf.step('apologise', () => {});
        throw error;
      }
    });
    const filters = await inBatches(async (ids) => {
      // A run that waits would hold its key.
      const options = (id: string) => ({ key: keyOf(id), keyConcurrentMax: 3, tags: [keyOf(id)] });
      for (const id of ids) await workflow.start(id, inputOf(id), options(id));
      await using _ = workflow.work();
      for (const id of ids) await expect.poll(async () => (await workflow.get(id))?.state, SOON).toBe(state);
    });
    return {
      list: { workflow: 'orders', state },
      page: { workflow: 'orders', run: ITEM },
      item: ITEM,
      filters: { ...filters, tag: 'acme', id: 'acme' },
      ...(input && { input }),
      changed: () => idsWhere(IDS, async (id) => isChanged(await workflow.get(id))),
    };
  };

const queuePause =
  (isPaused: boolean): Scenario =>
  async (shared) => {
    const queue = shared.queue(ITEM);
    await queue.add('parcel');
    if (!isPaused) await queue.pause();
    const changed = onlyIf(async () => (await queue.counts()).isPaused === isPaused);
    return { list: {}, page: { queue: ITEM }, item: ITEM, changed };
  };

const schedule =
  (isPaused: boolean, isChanged: (shared: Coordinator) => Promise<boolean>, promise?: string): Scenario =>
  async (shared) => {
    const { schedules } = shared.queue('reports');
    await schedules.put(ITEM, { cron: '0 0 1 1 *' });
    if (isPaused) await schedules.pause(ITEM);
    const [list, changed] = [{ queue: 'reports' }, onlyIf(() => isChanged(shared))];
    return { list, page: { ...list, schedule: ITEM }, item: ITEM, changed, ...(promise && { promise }) };
  };

const scheduleOf = (shared: Coordinator) => shared.queue('reports').schedules.get(ITEM);

const cron =
  (isPaused: boolean, isChanged: (job: { isPaused: boolean; runs: number }) => boolean, promise?: string): Scenario =>
  async (shared) => {
    const job = await shared.cron(ITEM, { cron: '0 0 1 1 *' }, () => {});
    if (isPaused) await job.pause();
    const changed = onlyIf(async () => {
      const [status] = await shared.cronJobs();
      return isChanged({ isPaused: status!.isPaused === true, runs: status!.runs.length });
    });
    return { list: {}, page: { job: ITEM }, item: ITEM, changed, ...(promise && { promise }) };
  };

const deadMessages =
  (isDelivered: boolean): Scenario =>
  async (shared) => {
    const outbox = shared.outbox('webhooks');
    await outbox.send(undefined as never, ...IDS.map((id) => ({ key: id, body: inputOf(id) })));
    const relay = new AbortController();
    const relaying = outbox.relay(fail, { attemptsMax: 1, signal: relay.signal });
    await expect.poll(() => outbox.deadLetters(), SOON).toHaveLength(IDS.length);
    relay.abort();
    await relaying;
    const letters = await outbox.deadLetters();
    return {
      list: { outbox: 'webhooks' },
      page: { outbox: 'webhooks', position: String(letters[1]!.position) },
      item: letters[1]!.id,
      filters: { search: 'parcel' },
      async changed() {
        const left = new Set((await outbox.deadLetters()).map(({ id }) => id));
        const gone = letters.map(({ id }) => id).filter((id) => !left.has(id));
        const [{ waiting = 0 } = {}] = await shared.outboxes();
        return waiting === (isDelivered ? gone.length : 0) ? gone : [];
      },
    };
  };

const GROUP = { stream: 'events', group: 'mail' };

/** Returns a stream whose group has stopped in two partitions, and the ids of their rows. */
async function stoppedGroup(shared: Coordinator) {
  const stream = shared.stream('events', { partitions: 4 });
  await stream.append(['ann', 'bob', 'chen', 'dara'].map((key) => ({ key, body: key })));
  const partitions = new Set((await stream.browse()).events.map(({ partition }) => partition));
  await using _ = stream.consume('mail', fail, { attemptsMax: 1 });
  await expect.poll(() => stream.groups(), SOON).toMatchObject([{ stopped: partitions.size }]);
  const rowIds = async () =>
    (await stream.blocked('mail')).map(({ partition, event }) => `${partition} ${event!.position}`);
  const before = await rowIds();
  const changed = async (): Promise<string[]> => {
    const left = await rowIds();
    return before.filter((id) => !left.includes(id));
  };
  return { stream, setup: { list: GROUP, item: before[0]!, changed } };
}

const groupPause =
  (isPaused: boolean): Scenario =>
  async (shared) => {
    const { stream } = await stoppedGroup(shared);
    if (!isPaused) await stream.pause('mail');
    return { page: GROUP, item: ITEM, changed: onlyIf(async () => (await stream.groups())[0]!.paused === isPaused) };
  };

const cart = defineActor('cart', {
  state: () => 0,
  calls: {
    add: (self) => ++self.state,
    notify: (self) => void self.send(cart, 'other').refuse(),
    refuse(): void {
      throw new Error('not now');
    },
  },
});

async function actorWith(shared: Coordinator, call: 'add' | 'notify') {
  const actors = await startActors(shared, { cart }, { shards: 1, tls: false });
  onTestFinished(() => actors.close());
  await actors.cart(ITEM)[call]();
  return { view: { group: 'default', type: 'cart', id: ITEM }, read: () => actorAdmin(shared).get('cart', ITEM) };
}

/** By the id of the section and the name of the action. */
export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'queues redrive': jobs('dead', (job) => job?.state === 'waiting'),
  'queues delete': jobs('dead', (job) => job === undefined),
  'queues cancel': jobs('delayed', (job) => job?.state === 'cancelled'),
  'queues run': jobs('delayed', (job) => job?.state === 'waiting'),
  'queues delay': jobs('delayed', (job) => Number(job?.runAt) > Date.now() + 1.5 * HOUR_MS),
  'queues prioritise': jobs('delayed', (job) => job?.priority === 1000),
  'queues pause': queuePause(true),
  'queues resume': queuePause(false),
  async 'queues delete-queue'(shared) {
    const queue = shared.queue(ITEM);
    await queue.add('parcel');
    await queue.pause();
    await sleep(5);
    const changed = onlyIf(async () => !Object.values(await queue.counts()).some(Boolean));
    return { page: { queue: ITEM }, item: ITEM, promise: 'The pause ends', changed };
  },

  'workflows redrive': runs('failed', (run) => run?.state === 'queued', { afterUndone: 'repeat' }),
  'workflows rewind': runs('failed', (run) => run?.state === 'queued', { step: 'pay#1' }),
  'workflows delete': runs('failed', (run) => run === undefined),
  'workflows cancel': runs('waiting', (run) => run?.cancelledAt !== undefined),
  'workflows terminate': runs('waiting', (run) => run?.state === 'terminated'),
  async 'workflows signal'(shared) {
    const workflow = shared.workflow('returns', (wf) => wf.receive('parcel'));
    workflow.work();
    await workflow.start(ITEM);
    await expect.poll(() => workflow.counts(), SOON).toMatchObject({ waiting: 1 });
    const changed = onlyIf(async () => (await workflow.get(ITEM))?.result === 800);
    return { page: { workflow: 'returns', run: ITEM }, item: ITEM, input: { value: '800' }, changed };
  },
  async 'workflows give-up'(shared) {
    const workflow = shared.workflow('digests', async (wf, _customer: string) => wf.receive('item').then(fail));
    await workflow.signal(ITEM, 'item', 1, { startWith: 'ann' });
    await workflow.work().stopWhenEmpty();
    await workflow.signal(ITEM, 'item', 2, { startWith: 'ann' });
    const changed = onlyIf(async () => (await workflow.get(ITEM))?.state === 'queued');
    return { page: { workflow: 'digests', run: ITEM }, item: ITEM, changed };
  },
  async 'workflows resume'(shared) {
    await shared.workflow('orders', async () => {}).start('7');
    const queue = shared.queue('workflow/orders');
    await queue.pause();
    return { page: { workflow: 'orders' }, item: ITEM, changed: onlyIf(async () => !(await queue.counts()).isPaused) };
  },

  'schedules run': schedule(false, async (shared) => (await shared.queue('reports').counts()).waiting === 1),
  'schedules pause': schedule(false, async (shared) => (await scheduleOf(shared))!.isPaused),
  'schedules delete': schedule(false, async (shared) => (await scheduleOf(shared)) === undefined),
  'schedules resume': schedule(
    true,
    async (shared) => !(await scheduleOf(shared))!.isPaused && (await shared.queue('reports').counts()).waiting === 0,
    'Nothing starts now',
  ),

  'cron run': cron(false, ({ runs }) => runs === 1, 'cron job'),
  'cron pause': cron(false, ({ isPaused }) => isPaused),
  'cron resume': cron(true, ({ isPaused, runs }) => !isPaused && runs === 0, 'Nothing starts now'),

  'outboxes retry': deadMessages(true),
  'outboxes drop': deadMessages(false),

  'streams redrive': async (shared) => (await stoppedGroup(shared)).setup,
  'streams skip': async (shared) => (await stoppedGroup(shared)).setup,
  'streams pause': groupPause(true),
  'streams resume': groupPause(false),
  async 'streams seek'(shared) {
    const stream = shared.stream('events');
    await stream.append(IDS.map((body) => ({ key: 'ann', body })));
    await stream.seek('mail', 'latest');
    const changed = onlyIf(async () => (await stream.groups())[0]!.lag === 2);
    return { page: GROUP, item: ITEM, input: { to: '4' }, promise: '2 events again', changed };
  },
  async 'streams skip-missed'() {
    const node = createNodeEnv();
    let skippedMs = 0;
    const clock = {
      wall: () => WallTime.of(node.clock.wall() + skippedMs),
      monotonic: () => Instant.of(node.clock.monotonic() + skippedMs),
    };
    const shared = memory({ env: { ...node, clock }, onWarning: () => {} });
    onTestFinished(() => shared.close({ timeoutMs: 0 }));
    const stream = shared.stream('events', { partitions: 1, keepMaxMs: HOUR_MS });
    await stream.seek('mail', 'earliest');
    await stream.append([{ key: 'ann', body: 'missed' }]);
    await sleep(20);
    skippedMs = 2 * HOUR_MS;
    // An append makes retention run.
    await stream.append([{ key: 'ann', body: 'kept' }]);
    await expect.poll(() => stream.groups(), SOON).toMatchObject([{ stopped: 1 }]);
    const changed = async () => ((await stream.groups())[0]!.stopped === 0 ? ['0 undefined'] : []);
    return { shared, list: GROUP, item: '0 undefined', changed };
  },
  async 'streams delete-dead'(shared) {
    const stream = shared.stream('events', { partitions: 1 });
    await stream.append(IDS.map((body) => ({ key: 'ann', body })));
    await stream.consume('mail', fail, { attemptsMax: 1, whenPoisoned: 'skip' }).stopWhenCaughtUp();
    await sleep(5);
    const positions = async () =>
      (await stream.deadLetters('mail').browse()).events.map(({ position }) => `${position}`);
    const before = await positions();
    return {
      list: { ...GROUP, show: 'dead' },
      item: '1',
      changed: async () => before.slice((await positions()).length),
    };
  },

  async 'sagas retry'(shared) {
    let isDown = true;
    const ship = () => (isDown ? Promise.reject(new Error('no capacity')) : undefined);
    const sagas = shared.sagas('orders', [{ name: 'ship', run: ship, attemptsMax: 1 }]);
    for (const id of IDS) await sagas.run(id, {});
    isDown = false;
    const isResumed = async (id: string) => (await shared.admin.inspectSaga('orders', id))?.state !== 'stuck';
    return {
      list: {},
      page: { saga: 'orders', id: ITEM },
      item: `orders/${ITEM}`,
      filters: { search: 'acme' },
      changed: async () => (await idsWhere(IDS, isResumed)).map((id) => `orders/${id}`),
    };
  },

  async 'actors delete'(shared) {
    const { view, read } = await actorWith(shared, 'add');
    return { page: view, item: ITEM, changed: onlyIf(async () => (await read()) === undefined) };
  },
  async 'actors drop'(shared) {
    const { view, read } = await actorWith(shared, 'notify');
    await expect.poll(read, SOON).toMatchObject({ messages: [{ status: 'failing' }] });
    const { id } = (await read())!.messages[0]!;
    return { list: view, item: id, changed: async () => ((await read())?.messages.length ? [] : [id]) };
  },
};
