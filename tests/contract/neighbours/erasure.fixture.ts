/** One entry for each kind of work that can be deleted. Each spreads a marked value, and then deletes the work. */

import type { Coordinator } from '@quorate/engines';
import { actorAdmin, defineActor, startActors } from 'quorate/actors';
import { expect } from 'vitest';

export const MARKER = 'ann@example.com';

export interface Application {
  readonly shared: Coordinator;
  /** Commits a signal for the run `id` of the workflow `name`. */
  signalInTransaction(name: string, id: string): Promise<unknown>;
}

const until = (read: () => Promise<unknown>): Promise<void> => expect.poll(read, { timeout: 30_000 }).toBeTruthy();
const hasDeadLetter = (shared: Coordinator, queue: string): Promise<void> =>
  until(async () => (await shared.admin.queue(queue).counts()).dead);
const fail = (): never => {
  throw Object.assign(new Error('declined'), { retryable: false });
};

async function finishedRun(shared: Coordinator) {
  const workflow = shared.workflow('runs', async () => {});
  const worker = workflow.work();
  await workflow.start('id');
  await workflow.result('id');
  return { workflow, worker };
}

async function refusedJobOfTrigger(shared: Coordinator) {
  const [queue, stream] = [shared.queue('jobs'), shared.stream('events')];
  await queue.add(null, { id: 'id' });
  queue.on(stream, () => ({ id: 'id', data: MARKER }), { from: 'earliest' });
  await stream.append([{ key: 'key', body: null }]);
  await hasDeadLetter(shared, 'quorate/actions/jobs');
  return queue;
}

/** Each stores `MARKER`, and returns the call that must erase it. */
export const ERASURES: Record<string, (application: Application) => Promise<() => Promise<unknown>>> = {
  async 'a job, with its result and log'({ shared }) {
    const queue = shared.queue('jobs');
    queue.work((job) => job.log(MARKER) ?? MARKER);
    await queue.result(await queue.add(MARKER, { id: 'id' }));
    return () => queue.delete('id');
  },
  async 'a queue, with its schedules and refused jobs'({ shared }) {
    const queue = await refusedJobOfTrigger(shared);
    await queue.schedules.put('daily', { everyMs: 86_400_000, input: MARKER });
    return () => queue.deleteAll();
  },
  async 'a run, with its child, reply and output'({ shared }) {
    const child = shared.workflow('children', (wf, input: string) => wf.step('emit', ({ emit }) => emit(input)));
    const workflow = shared.workflow('runs', async (wf, input: string) => {
      await (await wf.request('ask')).reply(input);
      await wf.child('child', child, input);
    });
    for (const each of [child, workflow]) each.work();
    await workflow.start('id', MARKER);
    await workflow.request('id', 'ask', MARKER, { dedupeKey: 'key' });
    await workflow.result('id');
    return () => workflow.delete('id');
  },
  async "a run's late signal"({ shared, signalInTransaction }) {
    const { workflow } = await finishedRun(shared);
    await signalInTransaction('runs', 'id');
    await hasDeadLetter(shared, 'workflow-signals/runs');
    return () => workflow.delete('id');
  },
  async 'a late signal that no worker has seen'({ shared, signalInTransaction }) {
    const { workflow, worker } = await finishedRun(shared);
    await worker.stop();
    await signalInTransaction('runs', 'id');
    return () => workflow.delete('id');
  },
  async 'a signal for a run that does not exist'({ shared, signalInTransaction }) {
    const { workflow } = await finishedRun(shared);
    await signalInTransaction('runs', 'other');
    await hasDeadLetter(shared, 'workflow-signals/runs');
    return () => workflow.delete('other');
  },
  async "a trigger's refused signal"({ shared }) {
    const [{ workflow }, stream] = [await finishedRun(shared), shared.stream('events')];
    workflow.on(stream, () => ({ signal: 'id', name: 'address', value: MARKER }), { from: 'earliest' });
    await stream.append([{ key: 'key', body: null }]);
    await hasDeadLetter(shared, 'quorate/actions/workflow/runs');
    return () => workflow.delete('id');
  },
  async 'a stream, with its dead letters'({ shared }) {
    const stream = shared.stream('events');
    await stream.append([{ key: 'key', body: MARKER }]);
    const consumer = stream.consume('group', fail, { whenPoisoned: 'skip' });
    await until(async () => (await Array.fromAsync(stream.deadLetters('group').read())).length);
    await consumer.stop();
    return () => stream.delete();
  },
  async 'a result of once()'({ shared }) {
    await shared.once('key', () => MARKER);
    return () => shared.clearOnce('key');
  },
  async 'a cached value'({ shared }) {
    const cache = shared.cache('cache', () => MARKER, { freshMs: 60_000 });
    await cache.get('key');
    return () => cache.invalidate('key');
  },
  async 'an actor, with its alarm'({ shared }) {
    const box = defineActor('box', {
      state: () => ({ value: '' }),
      calls: {
        put(self, value: string) {
          self.state.value = value;
          self.alarm('never', { delayMs: 86_400_000, argument: value });
        },
      },
      alarms: { never(_self, _argument: string) {} },
    });
    await (await startActors(shared, { box }, { shards: 2, tls: false })).box('one').put(MARKER);
    return () => actorAdmin(shared).delete('box', 'one');
  },
};
