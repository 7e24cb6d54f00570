/** The main paths from a call in one process to an idle worker in another, and their round trips in sequence. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Coordinator } from '@quorate/engines';
import { CountingProxy } from '../../servers/counting-proxy.fixture.ts';
import type { StallServer } from '../crashes/stalls.fixture.ts';

/** Enough for the pools to open their connections, and for the drivers to prepare their statements. */
const WARM_UPS = 4;
const TRIES_MAX = 12;
/** The delay of a hop at first. It grows with each try, until even a slow machine is quick beside it. */
const HOP_MS = 8;
const HOP_STEP_MS = 5;
/** After this time and ten hops, a worker has finished the requests that follow a handler. */
const IDLE_MS = 170;

interface Scene {
  readonly caller: Coordinator<unknown>;
  readonly worker: Coordinator<unknown>;
  readonly name: string;
  /** Ends the count at the worker. */
  arrive(): void;
}

interface Trip {
  /** What precedes a call and is not counted. */
  before?(id: string): Promise<unknown>;
  call(id: string): Promise<unknown>;
}

export interface TripPath {
  /** Whether the count ends when the call resolves. */
  readonly endsAtCaller?: boolean;
  /** How many of its hand-overs wait for a poll, on a server without notifications. */
  readonly polls: number;
  declare(scene: Scene): Trip;
}

const PAYLOAD = 'x'.repeat(100);

export const TRIP_PATHS = {
  /** From `add()` to the handler. */
  add: {
    polls: 1,
    declare({ caller, worker, name, arrive }) {
      worker.queue(name).work(arrive);
      const queue = caller.queue(name);
      return { call: () => queue.add(PAYLOAD) };
    },
  },
  /** From `append()` to the handler. */
  append: {
    polls: 1,
    declare({ caller, worker, name, arrive }) {
      worker.stream(name).consume('group', arrive, { from: 'earliest' });
      const stream = caller.stream(name);
      return { call: () => stream.append([{ key: 'key', body: PAYLOAD }]) };
    },
  },
  /** From `signal()` to the next step. */
  signal: {
    polls: 1,
    declare({ caller, worker, name, arrive }) {
      const declare = (shared: Coordinator<unknown>) =>
        shared.workflow(name, async (wf) => {
          await wf.receive('go');
          await wf.step('next', arrive);
        });
      declare(worker).work();
      const workflow = declare(caller);
      return {
        async before(id) {
          await workflow.start(id);
          while ((await workflow.get(id))!.state !== 'waiting') await sleep(20);
        },
        call: (id) => workflow.signal(id, 'go', PAYLOAD),
      };
    },
  },
  /** From `start()` to the result of ten steps. */
  run: {
    endsAtCaller: true,
    polls: 2,
    declare({ caller, worker, name }) {
      const declare = (shared: Coordinator<unknown>) =>
        shared.workflow<string, string>(name, async (wf, input) => {
          for (let step = 0; step < 10; step++) await wf.step(`step ${step}`, () => input);
          return input;
        });
      declare(worker).work();
      const workflow = declare(caller);
      return { call: (id) => workflow.start(id, PAYLOAD).then(() => workflow.result(id)) };
    },
  },
} satisfies Record<string, TripPath>;

let scenes = 0;

/** Returns the lowest count of several tries. It stops early at `expected`. */
export async function countRoundTrips(
  server: StallServer & { readonly isPolled?: boolean; readonly hopMs?: number },
  path: TripPath,
  expected: number,
): Promise<number> {
  using proxy = new CountingProxy(server.address());
  await using stack = new AsyncDisposableStack();
  const start = async () => {
    const party = await proxy.addProcess();
    const { shared, close } = await server.open(party.port);
    stack.defer(async () => void (await shared.close().finally(close)));
    await shared.prepare();
    return { party, shared };
  };
  const [caller, worker] = [await start(), await start()];
  let arrival = Promise.withResolvers<number>();
  const arrive = (): void => arrival.resolve(worker.party.hops);
  const trip = path.declare({ caller: caller.shared, worker: worker.shared, name: `trips-${++scenes}`, arrive });
  let lowest = Number.POSITIVE_INFINITY;
  for (let n = -WARM_UPS; n < TRIES_MAX && lowest > expected; n++) {
    await trip.before?.(`${n}`);
    const hopMs = (server.hopMs ?? HOP_MS) + n * HOP_STEP_MS;
    if (n >= 0) await sleep(IDLE_MS + 10 * hopMs).then(() => proxy.countFrom(caller.party, hopMs));
    arrival = Promise.withResolvers();
    await trip.call(`${n}`);
    const hops = path.endsAtCaller ? caller.party.hops : await arrival.promise;
    // No chain of hops leads to the request of a poll. It counts as if it had followed the write's response.
    if (n >= 0) lowest = Math.min(lowest, hops / 2 + (server.isPolled ? path.polls : 0));
  }
  return lowest;
}
