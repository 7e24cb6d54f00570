/**
 * The same workflows in each library. All use one PostgreSQL with `synchronous_commit` on, and ten connections.
 * The peers are loaded on demand, so the types below describe only what is used here.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { postgres } from 'quorate/engines/postgres';
import { launchDbos, loadDbos, type Run } from './dbos.ts';
import { type EventLoads, eventLoads } from './events.ts';
import { type Emission, type Emitted, emitTimes } from './output.ts';
import { type TurnCosts, turnCosts } from './restarts.ts';
import { ScheduleLoads } from './schedules.ts';

export const STEPS = 10;
export const IN_FLIGHT = 200;

export interface Engine {
  /** Each of these starts a run, and resolves when it has finished. */
  steps(id: string): Promise<unknown>;
  children(id: string, count: number): Promise<unknown>;
  /** Its run waits for a signal, and then calls `onSignal` in a step. */
  listen(id: string): Promise<unknown>;
  signal(id: string): Promise<unknown>;
  /** Starts a run that emits times. Resolves with a function that waits for its result. */
  emit?(id: string, emission: Emission): Promise<() => Promise<Emitted>>;
  read?(id: string): AsyncIterable<number>;
  /** Starts a run that sleeps for a day. */
  sleep?(id: string): Promise<unknown>;
  /** The number of runs that are not yet asleep. */
  awake?(): Promise<number>;
  /** Starts the worker of a workflow with stored schedules. */
  schedules?(): ScheduleLoads;
  events?(isWorker: boolean): EventLoads;
  turnCosts?(restarts: number): Promise<TurnCosts>;
}

export interface Contender {
  readonly name: string;
  open(url: string, isWorker: boolean, onSignal: () => void): Promise<Engine>;
}

const numbers = (count: number): number[] => [...Array(count).keys()];

/** Its runs start directly in the calling process, which is faster than through one of its queues. */
const dbos: Contender = {
  name: 'DBOS',
  async open(url, isWorker, onSignal) {
    const DBOS = loadDbos();
    const stepping = (count: number) => async (): Promise<void> => {
      for (const n of numbers(count)) await DBOS.runStep(async () => n, { name: `step ${n}` });
    };
    const steps = DBOS.registerWorkflow<unknown>(stepping(STEPS), { name: 'steps' });
    const child = DBOS.registerWorkflow<unknown>(stepping(1), { name: 'child' });
    const fanOut = async (count: number): Promise<unknown> => {
      const handles = await Promise.all(numbers(count).map((n) => DBOS.startWorkflow(child)(n)));
      return Promise.all(handles.map((handle) => handle.getResult()));
    };
    const parent = DBOS.registerWorkflow(fanOut, { name: 'parent' });
    const waiting = async (): Promise<void> => {
      await DBOS.recv('go', 60);
      await DBOS.runStep(async () => onSignal(), { name: 'next' });
    };
    const listener = DBOS.registerWorkflow<unknown>(waiting, { name: 'listener' });
    const emitting = (emission: Emission): Promise<unknown> =>
      DBOS.runStep(() => emitTimes(emission, (atMs) => DBOS.writeStream('times', atMs)), { name: 'emit' });
    const emitter = DBOS.registerWorkflow(emitting, { name: 'emitter' });
    await launchDbos(DBOS, url, isWorker);
    const run = async <Input>(workflow: Run<Input>, workflowID: string, input: Input): Promise<unknown> =>
      (await DBOS.startWorkflow(workflow, { workflowID })(input)).getResult();
    return {
      steps: (id) => run(steps, id, null),
      children: (id, count) => run(parent, id, count),
      listen: (id) => run(listener, id, null),
      signal: (id) => DBOS.send(id, 1, 'go'),
      async emit(workflowID, emission) {
        const handle = await DBOS.startWorkflow(emitter, { workflowID })(emission);
        return () => handle.getResult() as Promise<Emitted>;
      },
      read: (id) => DBOS.readStream(id, 'times'),
    };
  },
};

interface OpenStep {
  run(config: { name: string }, step: () => unknown): Promise<unknown>;
  runWorkflow(spec: object, input: unknown, options: { name: string }): Promise<unknown>;
  waitForSignal(options: { signal: string }): Promise<unknown>;
}

interface OpenClient {
  implementWorkflow(
    spec: object,
    run: (call: { input: { id: string; count: number }; step: OpenStep }) => Promise<void>,
  ): void;
  runWorkflow(spec: object, input: object): Promise<unknown>;
  sendSignal(options: { signal: string }): Promise<{ workflowRunIds: string[] }>;
  newWorker(options: { concurrency: number }): { start(): Promise<void> };
}

/** Its `result()` polls once a second, so a run counts as finished when its function returns, before the last write. */
const openWorkflow: Contender = {
  name: 'OpenWorkflow',
  async open(url, isWorker, onSignal) {
    const [{ OpenWorkflow }, { BackendPostgres }] = await Promise.all(
      ['', '/postgres'].map((path) => import(`openworkflow${path}`)),
    );
    const client: OpenClient = new OpenWorkflow({ backend: await BackendPostgres.connect(url) });
    const callers = new Map<string, () => void>();
    const define = (name: string, body: (step: OpenStep, id: string, count: number) => Promise<unknown>) => {
      client.implementWorkflow({ name }, async ({ input: { id, count }, step }) => {
        await body(step, id, count);
        callers.get(id)?.();
        callers.delete(id);
      });
      return (id: string, count = STEPS): Promise<void> =>
        new Promise((resolve, reject) => {
          callers.set(id, resolve);
          client.runWorkflow({ name }, { id, count }).catch(reject);
        });
    };
    const engine: Engine = {
      steps: define('steps', async (step, _, count) => {
        for (const n of numbers(count)) await step.run({ name: `step ${n}` }, () => n);
      }),
      children: define('parent', (step, _, count) =>
        Promise.all(
          numbers(count).map((n) => step.runWorkflow({ name: 'steps' }, { id: '', count: 1 }, { name: `child ${n}` })),
        ),
      ),
      listen: define('listener', async (step, id) => {
        await step.waitForSignal({ signal: id });
        await step.run({ name: 'next' }, onSignal);
      }),
      // It drops a signal for which no run is waiting yet.
      async signal(id) {
        while ((await client.sendSignal({ signal: id })).workflowRunIds.length === 0) await sleep(5);
      },
    };
    if (isWorker) await client.newWorker({ concurrency: IN_FLIGHT }).start();
    return engine;
  },
};

const quorate: Contender = {
  name: 'Quorate',
  async open(url, isWorker, onSignal) {
    const shared = postgres(new pg.Pool({ connectionString: url, max: 10 }));
    await shared.prepare();
    const steps = shared.workflow('steps', async (wf, count: number) => {
      for (const n of numbers(count)) await wf.step(`step ${n}`, () => n);
    });
    const parent = shared.workflow('parent', (wf, count: number) =>
      Promise.all(numbers(count).map((n) => wf.child(`child ${n}`, steps, 1))),
    );
    const listener = shared.workflow('listener', async (wf) => {
      await wf.receive('go');
      await wf.step('next', onSignal);
    });
    const emitter = shared.workflow('emitter', (wf, emission: Emission) =>
      wf.step('emit', ({ emit }) => emitTimes(emission, emit)),
    );
    const sleeper = shared.workflow('sleeper', (wf) => wf.sleep('a day', 86_400_000));
    if (isWorker)
      for (const each of [steps, parent, listener, emitter, sleeper]) each.work({ concurrentMax: IN_FLIGHT });
    return {
      steps: (id) => steps.start(id, STEPS).then(() => steps.result(id)),
      children: (id, count) => parent.start(id, count).then(() => parent.result(id)),
      listen: (id) => listener.start(id).then(() => listener.result(id)),
      signal: (id) => listener.signal(id, 'go'),
      emit: (id, emission) => emitter.start(id, emission).then(() => () => emitter.result(id)),
      async *read(id) {
        for await (const { value } of emitter.output<number>(id)) if (value !== '') yield value;
      },
      sleep: (id) => sleeper.start(id),
      events: (isWorking) => eventLoads(shared, isWorking, IN_FLIGHT),
      turnCosts: (restarts) => turnCosts(shared, restarts),
      schedules: () => new ScheduleLoads(shared),
      awake: async () =>
        (await shared.workflows({ limit: 1 })).reduce((sum, { queued, running }) => sum + queued + running, 0),
    };
  },
};

export const CONTENDERS: readonly Contender[] = [dbos, openWorkflow, quorate];
