/** One entry for each feature that runs the application's code. */
import type { Capability, Coordinator, Step } from '@quorate/engines';
import { idempotency } from '@quorate/engines';
import { services } from '@quorate/services';
import { cell, cellControl, memoryCellStore } from '@quorate/services/cells';
import { Hono } from 'hono';
import { defineActor, startActors } from 'quorate/actors';

/** The checks in rules.fixture.ts. */
export type CheckName =
  | 'context'
  | 'around'
  | 'aroundFails'
  | 'errors'
  | 'hidesStack'
  | 'outcomes'
  | 'conflicts'
  | 'hotReload'
  | 'retries'
  | 'drains'
  | 'finishes'
  | 'aborts'
  | 'connections'
  | 'retriesLeavePool'
  | 'fairness'
  | 'yields'
  | 'crashes'
  | 'fakeTimers';

export type Handler = (input: string, signal?: AbortSignal) => unknown;

export interface Application {
  readonly shared: Coordinator;
  /** The name of the lock, queue or similar. */
  readonly name: string;
  readonly handle: Handler;
  until(condition: () => unknown): Promise<void>;
}

export interface Started {
  /** Makes `handle` run with `input`. Without `stored`, it settles with the outcome. */
  submit(input: string): Promise<unknown>;
  /** Reads the outcome through another instance: undefined while there is none, `done`, or the `errorDetails`. */
  stored?(observer: Coordinator, input: string): Promise<unknown>;
}

export interface Feature {
  readonly name: string;
  readonly capability?: Capability;
  start(application: Application): Promise<Started>;
  /** The checks that do not apply, each with the reason. */
  readonly except: { readonly [check in CheckName]?: string };
}

/** The lease of every feature. */
export const TTL_MS = 1500;

const ttlMs = TTL_MS;
const retries = { attemptsMax: 6, retryDelayMs: () => 10 };

/** For a callback that runs on behalf of a call that the application awaits. */
const AWAITED = {
  retries: 'The caller receives the error, and decides.',
  crashes: 'Nothing runs it again after a crash.',
  drains: 'Calls keep working during the grace periods, because running work makes them.',
  finishes: 'The grace period of the job or request that makes the call covers it.',
};

/** For a feature that declares no code under its name. */
const UNDECLARED = {
  conflicts: 'Each call brings its own callback.',
  hotReload: 'There is no declaration to replace.',
};

/** For a callback that is no background handler. */
const UNWRAPPED = {
  around: 'It runs in the async context of its caller or its declaration, and stores no work.',
  aroundFails: 'The option around does not wrap it.',
};

const EXCLUSIVE = {
  ...AWAITED,
  ...UNDECLARED,
  ...UNWRAPPED,
  outcomes: 'The caller receives the result, and nothing records it.',
};

/** For a listener, which Quorate neither awaits nor repeats. */
const LISTENER = {
  ...UNWRAPPED,
  outcomes: 'Its result is ignored.',
  conflicts: 'Every listener receives every change.',
  hotReload: UNDECLARED.hotReload,
  errors: 'Its exception becomes an unhandled rejection, unchanged.',
  hidesStack: 'It has no caller.',
  retries: 'The next change calls it again.',
  crashes: 'Nothing runs it again after a crash.',
  drains: 'Running work needs current values during the grace periods.',
  finishes: 'Quorate does not await it.',
  aborts: 'It has no signal, and holds nothing.',
  connections: 'It holds no lease, and commits nothing.',
  yields: 'Changes are coalesced, so there is no burst of calls.',
};

const ACTOR = {
  retries: 'Actors keep their documented retries: a call is never repeated after an error, and an alarm always is.',
  crashes: 'Attempts are not counted, so nothing is dead-lettered.',
};

/** Submits one input at a time, each in its own caller's async context. */
function oneByOne(submit: Started['submit']): Started['submit'] {
  let last: Promise<unknown> = Promise.resolve();
  return (input) => {
    last = last.catch(() => {}).then(() => submit(input));
    return last;
  };
}

/** A cron job takes no input, so its instances share the current one by the job's name. */
const cronInputs = new Map<string, string>();

function cronJobs(): Feature {
  return {
    name: 'cron jobs',
    except: {},
    async start({ shared, name, handle, until }) {
      let wasCalled = (): void => {};
      const options = { cron: '0 0 29 2 *', ttlMs, ...retries };
      const job = await shared.cron(name, options, ({ signal }) => {
        const input = cronInputs.get(name)!;
        wasCalled();
        return handle(input, signal);
      });
      const submit = async (input: string): Promise<void> => {
        const called = new Promise<void>((resolve) => (wasCalled = resolve));
        cronInputs.set(name, input);
        await until(() => job.runNow());
        await called;
      };
      return {
        submit: oneByOne(submit),
        async stored(observer) {
          const [run] = (await observer.cronJobs()).find((each) => each.name === name)!.runs;
          return run?.outcome === 'failed' ? run.errorDetails : run?.outcome === 'done' ? 'done' : undefined;
        },
      };
    },
  };
}

export const QUEUES: Feature = {
  name: 'queues',
  capability: 'queues',
  except: {},
  async start({ shared, name, handle }) {
    const [queue, ids] = [shared.queue<string>(name), new Map<string, string>()];
    queue.work(({ data, signal }) => handle(data, signal), { ttlMs, ...retries });
    return {
      submit: async (input) => ids.set(input, await queue.add(input)),
      async stored(observer, input) {
        const job = ids.has(input) ? await observer.queue(name).get(ids.get(input)!) : undefined;
        return job?.state === 'dead' ? job.errorDetails : job?.state === 'completed' ? 'done' : undefined;
      },
    };
  },
};

function startWorkers({ shared, name, handle }: Application) {
  const worker = defineActor('worker', {
    state: () => ({ runs: 0 }),
    calls: {
      async run(self) {
        const result = await handle(self.id, self.signal);
        self.state.runs++;
        return result as undefined;
      },
      schedule: (self) => self.alarm('run', { delayMs: 0 }),
    },
    alarms: { run: async (self) => (await handle(self.id, self.signal)) as undefined },
  });
  return startActors(shared, { worker }, { group: name, shards: 2, ttlMs, handOverMs: 3000, tls: false });
}

export const ACTOR_CALLS: Feature = {
  name: 'actor calls',
  capability: 'actors',
  except: { ...ACTOR, drains: AWAITED.drains, aroundFails: 'The caller receives the error, and decides.' },
  async start(application) {
    const actors = await startWorkers(application);
    return { submit: (input) => actors.worker(input).run() };
  },
};

/** Resolves with the body of the response. */
const post = async (app: Hono, headers: Record<string, string>): Promise<string> =>
  (await app.request('/', { method: 'POST', headers })).text();

export const FEATURES: readonly Feature[] = [
  {
    name: 'locks',
    except: EXCLUSIVE,
    start: async ({ shared, name, handle }) => ({
      submit: (input) => shared.lock(name, { ttlMs }).run(({ signal }) => handle(input, signal)),
    }),
  },
  {
    name: 'elections',
    except: EXCLUSIVE,
    start: async ({ shared, name, handle }) => ({
      submit: (input) => shared.election(name, { ttlMs }).run(({ signal }) => handle(input, signal)),
    }),
  },
  {
    name: 'semaphores',
    except: EXCLUSIVE,
    start: async ({ shared, name, handle }) => ({
      submit: (input) => shared.semaphore(name, { size: 2, ttlMs }).run(({ signal }) => handle(input, signal)),
    }),
  },
  cronJobs(),
  QUEUES,
  {
    name: 'once',
    except: { ...AWAITED, ...UNDECLARED, ...UNWRAPPED, aborts: 'It has no signal. close() waits for it.' },
    start: async ({ shared, name, handle }) => ({
      submit: (input) => shared.once(`${name}/${input}`, () => handle(input)),
    }),
  },
  {
    name: 'the idempotency middleware',
    except: {
      ...UNDECLARED,
      ...UNWRAPPED,
      outcomes: 'A response with an error status is the outcome to replay.',
      errors: 'It stores the response of the application, never an error.',
      retries: 'The client retries.',
      crashes: 'Only the client repeats a request.',
      drains: 'The HTTP server decides which requests it takes.',
      aborts: 'A handler has no signal.',
      yields: 'Each request arrives in an I/O callback of its own.',
    },
    async start({ shared, name, handle }) {
      const app = new Hono().onError((error, c) => c.json(error, 500)).use(idempotency(shared, { sender: () => '' }));
      app.post('/', async (c) => c.json([await handle(c.req.header('input')!)]));
      return { submit: (input) => post(app, { input, 'idempotency-key': `${name}-${input}` }) };
    },
  },
  {
    name: 'outboxes',
    capability: 'outboxes',
    except: {},
    async start({ shared, name, handle }) {
      const [outbox, sent] = [shared.outbox<string>(name), new Set<string>()];
      const { transactions } = shared.backend;
      // A refused relay has already rejected.
      await Promise.race([outbox.relay(({ body, signal }) => handle(body, signal), { ttlMs, ...retries }), undefined]);
      return {
        async submit(input) {
          const message = { key: input, body: input };
          const send = (tx?: never): Promise<void> => outbox.send(tx as never, message);
          const sending = shared.backend.syncTransactions?.run((tx) => shared.within(tx).send(outbox, message));
          await (sending ?? transactions?.run(send) ?? send());
          sent.add(input);
        },
        async stored(observer, input) {
          const wasSent = sent.has(input);
          const [letter] = await observer.outbox(name).deadLetters();
          if (letter !== undefined) return letter.errorDetails ?? letter.why;
          return wasSent && (await observer.outboxes()).every((each) => each.name !== name) ? 'done' : undefined;
        },
      };
    },
  },
  {
    name: 'streams',
    capability: 'streams',
    except: {},
    async start({ shared, name, handle }) {
      const [stream, sent] = [shared.stream<string>(name, { partitions: 256 }), new Set<string>()];
      const options = { ttlMs, ...retries, whenPoisoned: 'skip' } as const;
      stream.consume('group', ({ body, signal }) => handle(body, signal), options);
      return {
        async submit(input) {
          await stream.append([{ key: input, body: input }]);
          sent.add(input);
        },
        async stored(observer, input) {
          const wasSent = sent.has(input);
          const [group] = await observer.stream(name).groups();
          for await (const { key, failure } of observer.stream(name).deadLetters('group').read())
            if (key === input) return failure!.errorDetails;
          return wasSent && group?.lag === 0 ? 'done' : undefined;
        },
      };
    },
  },
  {
    name: 'workflows',
    capability: 'workflows',
    except: {},
    async start({ shared, name, handle }) {
      const workflow = shared.workflow<string, void>(name, async (wf, input) => {
        await wf.step('handle', async ({ signal }) => (await handle(input, signal)) as undefined, retries);
      });
      workflow.work({ ttlMs });
      return {
        submit: (input) => workflow.start(input, input),
        async stored(observer, input) {
          const run = await observer.admin.workflow(name).get(input);
          return run?.state === 'completed' ? 'done' : (run?.errorDetails ?? run?.error);
        },
      };
    },
  },
  {
    name: 'sagas',
    except: { drains: 'run() is a call that running work makes. Only recovery stops.' },
    async start({ shared, name, handle }) {
      const steps: Step<never, string>[] = [{ name: 'step', run: ({ input }, { signal }) => handle(input, signal) }];
      const define = (on: Coordinator) => on.sagas(name, steps, { ttlMs, autoRecover: false });
      const [sagas, ended] = [define(shared), new Set<string>()];
      void sagas.recover({ pollMs: 100 });
      return {
        submit: (input) => sagas.run(input, input).finally(() => ended.add(input)),
        async stored(observer, input) {
          const result = ended.has(input) ? await define(observer).run(input, input) : undefined;
          return result?.kind === 'completed' ? 'done' : result && (result.errorDetails ?? result.why);
        },
      };
    },
  },
  {
    name: 'caches',
    except: { ...AWAITED, ...UNWRAPPED, yields: 'Each load replaces a call that its caller would have made directly.' },
    async start({ shared, name, handle }) {
      const cache = shared.cache(name, async (key, { signal }) => [await handle(key, signal)], { freshMs: 60_000 });
      return { submit: (input) => cache.get(input) };
    },
  },
  {
    name: 'watches',
    except: LISTENER,
    async start({ shared, name, handle }) {
      const settings = await shared.settings(name, { input: '' }, { onChange: ({ input }) => void handle(input) });
      return { submit: oneByOne((input) => settings.set({ input })) };
    },
  },
  ACTOR_CALLS,
  {
    name: 'actor alarms',
    capability: 'actors',
    except: {
      ...ACTOR,
      errors: 'An alarm never fails for good. Its error has the same form as that of a call.',
      hidesStack: 'It has no caller.',
    },
    async start(application) {
      const actors = await startWorkers(application);
      return { submit: (input) => actors.worker(input).schedule() };
    },
  },
  {
    name: 'services',
    except: LISTENER,
    async start({ shared, name, handle }) {
      const [mesh, seen] = [services(shared, { pollMs: 100 }), new Set<string>()];
      await mesh.watch(name, {
        onChange(instances) {
          for (const input of instances.flatMap(({ tags }) => tags))
            if (seen.size < seen.add(input).size) void handle(input);
        },
      });
      let port = 3000;
      return {
        submit: (input) => mesh.register(name, { address: '127.0.0.1', port: port++, tags: [input], drainMs: 0 }),
      };
    },
  },
  {
    name: 'cells',
    except: {
      ...UNDECLARED,
      ...UNWRAPPED,
      outcomes: 'The response goes to the client.',
      errors: 'Errors of a handler go to the framework, unchanged.',
      retries: 'The router replays a request only if its first guard refused.',
      crashes: 'Only the client repeats a request.',
      drains: 'The HTTP server decides which requests it takes.',
      finishes: 'A cell has no coordinator. Its HTTP server closes first.',
      aborts: 'A handler has no signal, and holds no lease.',
      connections: "A guard runs in the application's own transaction.",
      retriesLeavePool: 'A cell never retries a query.',
      yields: 'Each request arrives in an I/O callback of its own.',
    },
    async start({ shared, name, handle }) {
      const store = memoryCellStore();
      const hooks = { copy() {}, verify: () => true, delete() {} };
      await cellControl(shared, { name, stores: { a: store }, hooks }).init(
        { a: { addresses: ['127.0.0.1:1'] } },
        { buckets: 1 },
      );
      const local = cell(store, { env: shared.context.env });
      const app = new Hono().onError((error, c) => c.json(error, 500)).use(local.middleware);
      app.post('/', async (c) => c.json([local.tenant === local.of(c).tenant && (await handle(local.tenant!))]));
      return { submit: (input) => post(app, { 'quorate-tenant': input }) };
    },
  },
];
