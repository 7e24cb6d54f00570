/** Quorate's code for each row, with default settings. */
import { Redis } from 'ioredis';
import pg from 'pg';
import type { Coordinator, QueueWorkOptions } from 'quorate/engines';
import { IN_FLIGHT, STEPS } from '../backends/system.ts';
import { importFrom } from '../checkout.ts';
import { type Address, postgresConfig } from '../queue/site.ts';
import { type Backend, batchOf, eventOf, PAYLOAD, type RowName, type Workload } from './rows.ts';

type Shared = Coordinator<unknown>;

const stopping = (worker: AsyncDisposable) => (): PromiseLike<void> => worker[Symbol.asyncDispose]();

function singleJobs(shared: Shared): Workload {
  const queue = shared.queue('jobs');
  return { call: (number) => queue.add({ number }) };
}

function jobBatches(shared: Shared, options?: QueueWorkOptions): Workload {
  const queue = shared.queue('jobs');
  return {
    call: (index) => queue.addMany(batchOf(index, (number) => ({ data: { number } }))),
    work: async (onHandled) => stopping(queue.work(async () => onHandled(), options)),
  };
}

function singleEvents(shared: Shared): Workload {
  const stream = shared.stream('events');
  return {
    call: (index) => stream.append([eventOf(index)]),
    work: async (onHandled) => stopping(stream.consumeBatches('group', (events) => events.forEach(onHandled))),
  };
}

function runs(shared: Shared): Workload {
  let onRun = (): void => {};
  const workflow = shared.workflow('steps', async (wf, _: string) => {
    for (let n = 0; n < STEPS; n++) await wf.step(`step ${n}`, () => n);
    onRun();
  });
  return {
    call: (index) => workflow.start(`run-${index}`, PAYLOAD).then(() => workflow.result(`run-${index}`)),
    async work(onHandled) {
      onRun = onHandled;
      return stopping(workflow.work({ concurrentMax: IN_FLIGHT }));
    },
  };
}

const WORKLOADS: Record<RowName, (shared: Shared) => Workload | Promise<Workload>> = {
  add: singleJobs,
  'add-alone': singleJobs,
  'add-many': jobBatches,
  drain: jobBatches,
  'drain-delete': (shared) => jobBatches(shared, { keepMs: 0 }),
  event: singleEvents,
  append: singleEvents,
  consume(shared) {
    const stream = shared.stream('events');
    return {
      call: (index) => stream.append(batchOf(index, eventOf)),
      work: async (onHandled) => stopping(stream.consume('group', async () => onHandled())),
    };
  },
  run: runs,
  'run-alone': runs,
  lock(shared) {
    const lock = shared.lock('lock');
    return { call: async () => (await lock.acquire()).release() };
  },
  limit(shared) {
    const limit = shared.limit('limit', { perSecond: 1_000_000 });
    return { call: () => limit.acquire() };
  },
};

/** The drivers are always those of this checkout, in which `requests.ts` counts. */
async function connect(backend: Backend, address: Address, checkout: string | undefined): Promise<Shared> {
  if (backend === 'postgres') {
    const module = await importFrom<typeof import('quorate/engines/postgres')>(checkout, 'quorate/engines/postgres');
    return module.postgres(new pg.Pool(postgresConfig(address))) as Shared;
  }
  const module = await importFrom<typeof import('quorate/engines/redis')>(checkout, 'quorate/engines/redis');
  const client = new Redis(address.port, '127.0.0.1');
  return module.redis(client, { subscriber: client.duplicate() }) as Shared;
}

export async function openQuorate(
  row: RowName,
  backend: Backend,
  address: Address,
  checkout: string | undefined,
): Promise<Workload> {
  const shared = await connect(backend, address, checkout);
  await shared.prepare();
  return WORKLOADS[row](shared);
}
