/** Quorate's code for each row, with default settings except for the workers' leases. */
import { Redis } from 'ioredis';
import pg from 'pg';
import type { Coordinator, QueueWorkOptions } from 'quorate/engines';
import { IN_FLIGHT, STEPS } from '../backends/system.ts';
import { importFrom } from '../checkout.ts';
import { type Address, postgresConfig } from '../queue/address.ts';
import { batchOf, eventOf, PAYLOAD, type RowName, type Subject, type Workload } from './rows.ts';

type Shared = Coordinator<unknown>;

/** The clock of a counted process may be too slow to renew a lease. */
const LEASE = { ttlMs: 3_600_000 };
const ACTORS = 100;
const CRON_JOBS = 10;

const stopping = (worker: AsyncDisposable) => (): PromiseLike<void> => worker[Symbol.asyncDispose]();

const acquiring = (lock: { acquire(): Promise<{ release(): Promise<void> }> }): Workload => ({
  call: async () => (await lock.acquire()).release(),
});

function singleJobs(shared: Shared): Workload {
  const queue = shared.queue('jobs');
  return { call: (number) => queue.add({ number }) };
}

function jobBatches(shared: Shared, options?: QueueWorkOptions): Workload {
  const queue = shared.queue('jobs');
  return {
    call: (index) => queue.addMany(batchOf(index, (number) => ({ data: { number } }))),
    work: async (onHandled) => stopping(queue.work(async () => onHandled(), { ...LEASE, ...options })),
  };
}

function singleEvents(shared: Shared): Workload {
  const stream = shared.stream('events');
  return {
    call: (index) => stream.append([eventOf(index)]),
    work: async (onHandled) => stopping(stream.consumeBatches('group', (events) => events.forEach(onHandled), LEASE)),
  };
}

function runs(shared: Shared): Required<Omit<Workload, 'close'>> {
  let onRun = (): void => {};
  const workflow = shared.workflow('steps', async (wf, _: string) => {
    for (let n = 0; n < STEPS; n++) await wf.step(`step ${n}`, () => n);
    onRun();
  });
  return {
    call: (index) => workflow.start(`run-${index}`, PAYLOAD),
    collect: (index) => workflow.result(`run-${index}`),
    async work(onHandled) {
      onRun = onHandled;
      return stopping(workflow.work({ ...LEASE, concurrentMax: IN_FLIGHT }));
    },
  };
}

function awaitedRuns(shared: Shared): Workload {
  const { call, collect, work } = runs(shared);
  return { call: (index) => call(index).then(() => collect(index)), work };
}

async function requests(shared: Shared): Promise<Workload> {
  const workflow = shared.workflow('replies', async (wf) => {
    for (;;) await (await wf.request<number, number>('question')).reply(1);
  });
  await workflow.start('run');
  return {
    call: (index) => workflow.request('run', 'question', index),
    work: async () => stopping(workflow.work()),
  };
}

function outbox(shared: Shared, isBulk: boolean): Workload {
  const messages = shared.outbox('messages');
  const send = (tx: unknown, number: number) => messages.send(tx, { key: `${number % 100}`, body: { number } });
  const sendBatch = async (tx: unknown, call: number): Promise<void> => {
    for (const number of batchOf(call, (index) => index)) await send(tx, number);
  };
  return {
    call: (index) => shared.transaction<unknown>((tx) => (isBulk ? sendBatch : send)(tx, index)),
    async work(onHandled) {
      const stop = new AbortController();
      const relaying = messages.relay(onHandled, { ...LEASE, signal: stop.signal });
      return () => {
        stop.abort();
        return relaying;
      };
    },
  };
}

async function actors(shared: Shared, { checkout }: Subject): Promise<Workload> {
  const { defineActor, startActors } = await importFrom(checkout, 'quorate/actors');
  const counter = defineActor('counter', { state: () => ({ count: 0 }), calls: { add: (self) => ++self.state.count } });
  const client = await startActors(shared, { counter }, { clientOnly: true });
  return {
    call: (index) => client.counter(`k${index % ACTORS}`).add(),
    work: async () => stopping(await startActors(shared, { counter })),
  };
}

function cache(shared: Shared, keyOf: (index: number) => string): Workload {
  const values = shared.cache('values', async () => PAYLOAD, { freshMs: 3_600_000 });
  return { call: (index) => values.get(keyOf(index)) };
}

const WORKLOADS: Record<RowName, (shared: Shared, subject: Subject) => Workload | Promise<Workload>> = {
  add: singleJobs,
  'add-alone': singleJobs,
  'add-many': (shared) => jobBatches(shared),
  drain: (shared) => jobBatches(shared),
  'drain-delete': (shared) => jobBatches(shared, { keepMs: 0 }),
  append: singleEvents,
  consume(shared) {
    const stream = shared.stream('events');
    return {
      call: (index) => stream.append(batchOf(index, eventOf)),
      work: async (onHandled) => stopping(stream.consume('group', async () => onHandled(), LEASE)),
    };
  },
  event: singleEvents,
  run: awaitedRuns,
  'run-batch': runs,
  'run-alone': awaitedRuns,
  request: requests,
  trigger(shared) {
    const stream = shared.stream('events');
    const jobOf = (onHandled: () => void) => (event: { readonly key: string }) => {
      onHandled();
      return { data: event.key };
    };
    return {
      call: (index) => stream.append(batchOf(index, eventOf)),
      work: async (onHandled) =>
        stopping(shared.queue('jobs').on(stream, jobOf(onHandled), { ...LEASE, from: 'earliest' })),
    };
  },
  async cron(shared) {
    let ran = Promise.withResolvers<void>();
    const declare = (_: unknown, index: number) =>
      shared.cron(`job-${index}`, { cron: '0 0 1 1 *' }, () => ran.resolve());
    // A job refuses another run until it has recorded the last, so several jobs alternate.
    const jobs = await Promise.all(Array.from({ length: CRON_JOBS }, declare));
    return {
      async call(index) {
        ran = Promise.withResolvers();
        while (!(await jobs[index % CRON_JOBS]!.runNow()));
        await ran.promise;
      },
    };
  },
  schedule(shared) {
    const { schedules } = shared.workflow('reports', async (_wf, _tenant: number) => {});
    return { call: (index) => schedules.put(`tenant-${index}`, { cron: '0 7 * * *', input: index }) };
  },
  'outbox-send': (shared) => outbox(shared, false),
  'outbox-relay': (shared) => outbox(shared, true),
  saga(shared) {
    const steps = ['reserve', 'pay', 'ship'].map((name) => ({ name, run: () => name, compensate: () => {} }));
    const sagas = shared.sagas('orders', steps);
    return { call: (index) => sagas.run(`order-${index}`, PAYLOAD) };
  },
  once: (shared) => ({ call: (index) => shared.once(`key-${index}`, () => index) }),
  limit(shared) {
    const limit = shared.limit('limit', { perSecond: 1_000_000 });
    return { call: () => limit.acquire() };
  },
  lock: (shared) => acquiring(shared.lock('lock')),
  semaphore: (shared) => acquiring(shared.semaphore('semaphore', { size: 10 })),
  'read-lock': (shared) => acquiring(shared.readWriteLock('lock').read),
  actor: actors,
  kv(shared) {
    const kv = shared.kv();
    return {
      call: (index) =>
        kv.transaction(async (tx) => {
          const key = ['counts', index % 100];
          tx.set(key, ((await tx.get<number>(key)).value ?? 0) + 1);
        }),
    };
  },
  'cache-hit': (shared) => cache(shared, () => 'key'),
  'cache-miss': (shared) => cache(shared, (index) => `key-${index}`),
  async settings(shared) {
    const settings = await shared.settings('settings', { number: 0 });
    return { call: (number) => settings.set({ number }) };
  },
  async ids(shared) {
    const ids = await shared.ids('ids');
    return { call: async () => ids.next() };
  },
  register: (shared) => ({
    call: async (number) => (await shared.register('service', { number }))[Symbol.asyncDispose](),
  }),
};

/** The drivers are always those of this checkout, in which `requests.ts` counts. */
async function connect({ backend, checkout }: Subject, address: Address): Promise<[Shared, disconnect: () => unknown]> {
  if (backend === 'postgres') {
    const { postgres } = await importFrom(checkout, 'quorate/engines/postgres');
    const pool = new pg.Pool(postgresConfig(address));
    return [postgres(pool) as Shared, () => pool.end()];
  }
  const { redis } = await importFrom(checkout, 'quorate/engines/redis');
  const client = new Redis(address.port, '127.0.0.1');
  const subscriber = client.duplicate();
  return [redis(client, { subscriber }) as Shared, () => Promise.all([client.quit(), subscriber.quit()])];
}

export async function openQuorate(subject: Subject, address: Address): Promise<Workload> {
  const [shared, disconnect] = await connect(subject, address);
  await shared.prepare();
  return { ...(await WORKLOADS[subject.row](shared, subject)), close: () => shared.close().then(disconnect) };
}
