/** Stored data in many states for each feature, on which the checks call its methods. No worker runs on it. */
import type { Capability, Coordinator, Job, Outbox, Queue, Sagas, Settings, Stream, Workflow } from '@quorate/engines';
import type { Trial } from '../trial.fixture.ts';

export interface Scene<T> {
  readonly capability?: Capability;
  /** Returns the object whose methods are called. */
  open(shared: Coordinator, name: string): T | Promise<T>;
  /** Stores data that contains `name`. The instance is closed afterwards. */
  seed(target: T, name: string, shared: Coordinator, trial: Trial): Promise<unknown>;
  /** Returns all that an application can see of the data, apart from what changes with time. */
  observe(shared: Coordinator, name: string): Promise<unknown>;
}

const DAY_MS = 86_400_000;
export const YEARLY = { cron: '0 0 29 2 *' };
const FAST = { pollMs: 20 };

export function fail(): never {
  throw Object.assign(new Error('declined'), { retryable: false });
}

async function schedulesOf({ schedules }: Pick<Queue, 'schedules'>): Promise<unknown> {
  return (await schedules.list()).schedules.map(({ id, input, isPaused }) => ({ id, input, isPaused }));
}

export const QUEUE: Scene<Queue> = {
  capability: 'queues',
  open: (shared, name) => shared.queue(name),
  async seed(queue, name) {
    await queue.addMany(['done', 'dead', 'dead too'].map((id) => ({ id, key: id, data: name })));
    await queue.work(({ id }) => (id === 'done' ? name : fail()), FAST).stopWhenEmpty();
    await queue.addMany([
      { id: 'waiting', key: 'k', data: name },
      { id: 'delayed', data: name, delayMs: DAY_MS },
    ]);
    for (const id of ['yearly', 'paused']) await queue.schedules.put(id, { ...YEARLY, input: name });
    await queue.schedules.pause('paused');
  },
  async observe(shared, name) {
    const queue = shared.queue(name);
    const states = ['waiting', 'delayed', 'completed', 'cancelled', 'dead'] as const;
    const pages = await Promise.all(states.map((state) => queue.list(state)));
    const jobs = pages.map((page) => page.jobs.map(({ id, data, priority, runAt }) => ({ id, data, priority, runAt })));
    return [jobs, (await queue.counts()).isPaused, await schedulesOf(queue)];
  },
};

export const PAUSED_QUEUE: Scene<Queue> = { ...QUEUE, seed: (queue) => queue.pause() };

export const WORKFLOW: Scene<Workflow<unknown, unknown>> = {
  capability: 'workflows',
  open: (shared, name) =>
    shared.workflow<unknown, unknown>(
      name,
      async (wf, input) => {
        await wf.step('first', () => input);
        if (wf.id.startsWith('stuck')) await wf.step('second', fail);
        return wf.id.startsWith('open') ? wf.receive('approval') : input;
      },
      { whenFailed: 'stuck' },
    ),
  async seed(workflow, name, _shared, trial) {
    const states = { done: 'completed', stuck: 'stuck', 'stuck too': 'stuck', open: 'waiting', 'open too': 'waiting' };
    await Promise.all(Object.keys(states).map((id) => workflow.start(id, name, { tags: ['all'] })));
    workflow.work(FAST);
    for (const [id, state] of Object.entries(states))
      await trial.until(`the run ${id}`, async () => (await workflow.get(id))?.state === state);
  },
  async observe(shared, name) {
    const workflow = shared.admin.workflow(name);
    const { runs } = await workflow.find();
    const details = await Promise.all(runs.map(({ id }) => workflow.get(id)));
    return details
      .map((run) => [run?.id, run?.state, run?.input, run?.steps.length, run?.signals.length, run?.cancelledAt])
      .sort();
  },
};

export const STREAM: Scene<Stream> = {
  capability: 'streams',
  open: (shared, name) => shared.stream(name, { partitions: 2 }),
  async seed(stream, name, _shared, trial) {
    await stream.append(['a', 'b', 'c', 'd', 'e', 'f'].map((key) => ({ key, body: name })));
    stream.consume('blocked', fail, FAST);
    await stream.consume('paused', () => {}, FAST).stopWhenCaughtUp();
    await stream.pause('paused');
    await trial.until('both groups', async () => (await stream.groups()).length === 2);
    await trial.until('blocked partitions', async () => (await stream.blocked('blocked')).length === 2);
  },
  async observe(shared, name) {
    const stream = shared.admin.stream(name);
    const groups = (await stream.groups()).map(({ name, lag, paused }) => ({ name, lag, paused }));
    const blocked = groups.some((group) => group.name === 'blocked') ? await stream.blocked('blocked') : [];
    const events = groups.length === 0 ? [] : (await stream.browse()).events;
    return [groups, blocked.map(({ position }) => position), events.map(({ body }) => body)];
  },
};

/** Sends in a transaction of its own, on any backend. */
export function send(shared: Coordinator, outbox: Outbox, body: unknown, key = 'k'): Promise<unknown> {
  const { syncTransactions, transactions } = shared.backend;
  const plainly = (tx?: never): Promise<void> => outbox.send(tx as never, { key, body });
  return (
    syncTransactions?.run((tx) => shared.within(tx).send(outbox, { key, body })) ??
    transactions?.run(plainly) ??
    plainly()
  );
}

export const OUTBOX: Scene<Outbox> = {
  capability: 'outboxes',
  open: (shared, name) => shared.outbox(name),
  async seed(outbox, name, shared, trial) {
    await send(shared, outbox, name);
    void outbox.relay(fail, FAST);
    await trial.until('the dead letter', async () => (await outbox.deadLetters()).length === 1);
  },
  observe: async (shared, name) => (await shared.outbox(name).deadLetters()).map(({ key, body }) => ({ key, body })),
};

const cronStatus = async (shared: Coordinator, name: string): Promise<unknown> =>
  (await shared.cronJobs())
    .filter((job) => job.name === name)
    .map(({ isPaused, nextRunAt, runs }) => [isPaused, nextRunAt, runs.length]);

/** Its target is the job's name, because a declared job would act on what the check changes. */
export const CRON: Scene<string> = {
  open: (_shared, name) => name,
  seed: (_target, name, shared) => shared.cron(name, YEARLY, () => {}),
  observe: cronStatus,
};

export const PAUSED_CRON: Scene<string> = {
  ...CRON,
  seed: async (_target, name, shared) => (await shared.cron(name, YEARLY, () => {})).pause(),
};

export const DECLARED_CRON: Scene<Job> = {
  open: (shared, name) => shared.cron(name, YEARLY, () => {}),
  seed: async () => {},
  observe: cronStatus,
};

export const PAUSED_DECLARED_CRON: Scene<Job> = { ...DECLARED_CRON, seed: (job) => job.pause() };

export const SAGAS: Scene<Sagas> = {
  open: (shared, name) =>
    shared.sagas(
      name,
      [
        { name: 'first', run: () => name, compensate: fail },
        { name: 'second', run: fail },
      ],
      { autoRecover: false },
    ),
  seed: (sagas, name) => sagas.run('stuck', name),
  observe: async (shared, name) => (await shared.openSagas(name)).map(({ id, state }) => ({ id, state })),
};

export const SETTINGS: Scene<Settings<{ value: unknown }>> = {
  open: (shared, name) => shared.settings(name, { value: null as unknown }),
  seed: (settings, name) => settings.set({ value: name }),
  async observe(shared, name) {
    await using settings = await shared.settings(name, { value: null });
    return settings.values;
  },
};

export const ONCE: Scene<string> = {
  open: (_shared, name) => name,
  seed: (_target, name, shared) => shared.once(name, () => name),
  observe: (shared, name) => shared.once(name, fail).catch(() => 'absent'),
};
