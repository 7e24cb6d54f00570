/** The context reaches every callback. The check `around` covers each feature's main handler, and this file the others. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Coordinator } from '@quorate/engines';
import { sandbox } from '@quorate/engines/testing';
import { defineActor, startActors } from 'quorate/actors';
import { expect, test } from 'vitest';

/** Each starts a feature, and returns a function that makes it call `see` with the given ID. */
type Feature = (shared: Coordinator, see: (id: string) => void) => Promise<(id: string) => Promise<unknown>>;

const fail = (): never => {
  throw Object.assign(new Error('declined'), { retryable: false });
};
const appendTo = (shared: Coordinator) => (key: string) => shared.stream('stream').append([{ key, body: null }]);
const EARLIEST = { from: 'earliest' } as const;

function startBoxes(shared: Coordinator, see: (id: string) => void) {
  const box = defineActor('box', {
    state: () => ({}),
    calls: {
      see: (_self, id: string) => see(id),
      pass(self, id: string): void {
        self.send(box, 'other').see(id);
      },
    },
    reads: { read: (_self, id: string) => see(id) },
  });
  return startActors(shared, { box }, { shards: 2, tls: false });
}

const FEATURES: Record<string, Feature> = {
  async "an actor's read"(shared, see) {
    const actors = await startBoxes(shared, see);
    return (id) => actors.box('one').read(id);
  },
  async "a subscription to an actor's read"(shared, see) {
    const actors = await startBoxes(shared, see);
    return (id) => actors.box('one').read.subscribe(id).next();
  },
  async "an actor's message"(shared, see) {
    const actors = await startBoxes(shared, see);
    return (id) => actors.box('one').pass(id);
  },
  async "a queue's trigger, and its job"(shared, see) {
    const queue = shared.queue<string>('queue');
    queue.on(shared.stream('stream'), ({ key }) => see(key) ?? { data: key }, EARLIEST);
    queue.work(({ data }) => see(data));
    return appendTo(shared);
  },
  async "a workflow's trigger, and its run"(shared, see) {
    const workflow = shared.workflow('workflow', async (wf) => see(wf.id));
    workflow.on(shared.stream('stream'), ({ key }) => see(key) ?? { start: key }, EARLIEST);
    workflow.work();
    return appendTo(shared);
  },
  async 'the job of a schedule'(shared, see) {
    const queue = shared.queue<string>('queue');
    queue.work(({ data }) => see(data));
    return (input) => queue.schedules.put(input, { everyMs: 5000, input });
  },
  async 'the run of a schedule'(shared, see) {
    const workflow = shared.workflow('workflow', async (_wf, id: string) => see(id));
    workflow.work();
    return (input) => workflow.schedules.put(input, { everyMs: 5000, input });
  },
  async 'a run from startWith'(shared, see) {
    const workflow = shared.workflow('workflow', async (wf, _input: null) => wf.receive('go').then(() => see(wf.id)));
    workflow.work();
    return (id) => workflow.signal(id, 'go', 1, { startWith: null });
  },
  async "a run's child"(shared, see) {
    const child = shared.workflow('child', async (wf, id: string) => wf.step('step', () => see(id)));
    const parent = shared.workflow('parent', (wf) => wf.child('child', child, wf.id));
    for (const each of [child, parent]) each.work();
    return (id) => parent.start(id);
  },
  async "a run's compensation"(shared, see) {
    const workflow = shared.workflow('workflow', async (wf) => {
      await wf.step('step', () => {}, { compensate: () => see(wf.id) });
      await wf.step('fail', fail);
    });
    workflow.work();
    return (id) => workflow.start(id);
  },
  async "a saga's compensation"(shared, see) {
    const sagas = shared.sagas<string>('sagas', [
      { name: 'step', run() {}, compensate: ({ input }) => see(input) },
      { name: 'fail', run: fail, compensate() {} },
    ]);
    return (id) => sagas.run(id, id);
  },
};

function withTenants() {
  const tenant = new AsyncLocalStorage<unknown>();
  const box = sandbox({ ioMaxMs: 0 });
  const shared = box.instance({
    context: () => ({ tenant: tenant.getStore() }),
    around: ({ context }, next) => tenant.run(context['tenant'], next),
    onWarning() {},
  });
  return { tenant, box, shared, [Symbol.asyncDispose]: () => box.close() };
}

test.each(Object.entries(FEATURES))('%s has the context of its own caller', async (_name, start) => {
  await using application = withTenants();
  const { tenant, box, shared } = application;
  const seen = new Set<string>();
  const submit = await box.result(start(shared, (id) => void seen.add(`${id}: ${tenant.getStore()}`)));
  await box.result(Promise.all(['ann', 'bob'].map((id) => tenant.run(id, submit, id))));
  await box.advance(10_000);
  expect(seen).toEqual(new Set(['ann: ann', 'bob: bob']));
});

test('subscribers of one read each get the values for their own context', async () => {
  await using application = withTenants();
  const { tenant, box, shared } = application;
  const counter = defineActor('counter', {
    state: () => ({ count: 0 }),
    calls: { add: (self) => void self.state.count++ },
    reads: { view: (self) => `${tenant.getStore()} sees ${self.state.count}` },
  });
  const one = (await box.result(startActors(shared, { counter }, { shards: 2, tls: false }))).counter('one');
  const feeds = ['ann', 'bob'].map((name) => tenant.run(name, () => one.view.subscribe()));
  const next = () => Promise.all(feeds.map(async (feed) => (await feed.next()).value));
  expect(await box.result(next())).toEqual(['ann sees 0', 'bob sees 0']);
  expect((await box.result(Promise.all([next(), one.add()])))[0]).toEqual(['ann sees 1', 'bob sees 1']);
});
