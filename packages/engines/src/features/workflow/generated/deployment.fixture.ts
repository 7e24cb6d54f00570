/** The simulated system on which a program runs: a store, a client and worker processes. */
import type { Env } from '@quorate/env';
import type { SeededStream } from '@quorate/sim/random';
import { type SimNode, World } from '@quorate/sim/world';
import { MemoryBackend } from '../../../backends/memory/index.ts';
import { Coordinator } from '../../../coordinator.ts';
import type { QueueSettlement } from '../../../ports/queue-store.ts';
import { sleep } from '../../../runtime/async/time.ts';
import { queueOf } from '../storage/format.ts';
import { ForgetfulQueues } from './forgetful-queues.fixture.ts';
import { define, type GeneratedWorkflow } from './interpreter.fixture.ts';
import { ROOT_ID, RunLog, WORKFLOW } from './observation.fixture.ts';
import type { Block, Program } from './program.fixture.ts';

export const POLL_MS = 1000;
export const TTL_MS = 3000;
const QUEUE = queueOf(WORKFLOW);
const STREAMS: readonly unknown[] = ['wakeups', 'endings', 'outputs'];
const NEVER = (): Promise<never> => new Promise(() => {});

export interface WorkerOptions {
  /** The longest delay of a request, and of a response. */
  readonly latencyMaxMs: number;
  readonly concurrentMax: number;
}

/** A call that has changed the store. */
export interface Write {
  readonly method: string;
  readonly parameters: readonly unknown[];
  /** Undefined for the client. */
  readonly worker: Worker | undefined;
}

export interface Worker {
  readonly number: number;
  readonly node: SimNode;
  readonly options: WorkerOptions;
  shared?: Coordinator;
  isAlive: boolean;
  /** Set if not even its requests in flight arrive. */
  isDisconnected?: true;
}

export class Deployment {
  readonly world: World;
  readonly dice: SeededStream;
  readonly server: SimNode;
  readonly store: ForgetfulQueues;
  /** Its requests take no time, so an input happens exactly when it is sent. */
  readonly client: GeneratedWorkflow;
  /** By job id, the last worker that has finished the job or made it a dead letter. */
  readonly finishers: Map<string, number> = new Map();
  /** The writes and faults, for the report of a disagreement. */
  readonly events: { readonly atMs: number; readonly event: Write | string }[] = [];
  readonly writeListeners: ((write: Write) => void)[] = [];
  readonly rollbackListeners: (() => void)[] = [];
  /** The number of faults that have begun, and whose effect is yet to come. */
  pendingFaults = 0;
  readonly #backend: MemoryBackend;
  readonly #logs = new Map<string, RunLog>();
  readonly #bodies: Map<string, Block>;
  readonly #epochMs: number;
  #workers = 0;

  constructor(program: Program, seed: number) {
    this.world = new World({ seed: BigInt(seed), turnMs: 0, guard: false });
    this.dice = this.world.stream('faults');
    this.server = this.world.node('server');
    this.server.start(() => {});
    const { env } = this.server;
    this.#epochMs = env.clock.wall();
    this.#bodies = new Map([[ROOT_ID, program.body]]);
    this.#backend = new MemoryBackend(env);
    this.store = new ForgetfulQueues(env.clock, QUEUE);
    this.client = this.#define(this.#connect(env, undefined), env, undefined);
  }

  /** Whether any function has called a child so far. */
  get hasChildren(): boolean {
    return this.#bodies.size > 1;
  }

  /** Converts a time of the engine to one of the simulation. */
  sinceStart(wallMs: number): number {
    return wallMs - this.#epochMs;
  }

  logOf(runId: string): RunLog {
    const log = this.#logs.get(runId) ?? new RunLog();
    this.#logs.set(runId, log);
    return log;
  }

  note(event: Write | string): void {
    this.events.push({ atMs: this.world.nowMs, event });
  }

  after(delayMs: number, action: () => void): void {
    this.world.at(this.world.nowMs + delayMs, 'fault', action);
  }

  /** @param node A machine that runs no process. By default a new one. */
  startWorker(options: WorkerOptions, node: SimNode = this.world.node(`worker${this.#workers}`)): Worker {
    const worker: Worker = { number: ++this.#workers, node, options, isAlive: true };
    node.start((env) => {
      worker.shared = this.#connect(env, worker);
      const { concurrentMax } = options;
      this.#define(worker.shared, env, worker).work({ ttlMs: TTL_MS, pollMs: POLL_MS, concurrentMax });
    });
    return worker;
  }

  /** From now on the worker gets no response, and nothing that it does has an effect. */
  crash(worker: Worker): void {
    this.note(`worker ${worker.number} crashes`);
    worker.isAlive = false;
    worker.node.kill();
  }

  /** Releases all claims, which saves the time until they expire. */
  releaseClaims(): void {
    const claimed = this.store.jobs.filter(({ claim }) => claim !== undefined);
    void this.store.exchange(
      QUEUE,
      claimed.map(({ id, claim }) => ({ id, claimId: claim!, kind: 'release', delayMs: 0 })),
    );
  }

  rollBackTo(writes: number): void {
    this.note(`a failover loses the last ${this.store.writes - writes} writes`);
    this.store.rollBackTo(writes);
    for (const listener of this.rollbackListeners) listener();
  }

  #define(shared: Coordinator, env: Env, worker: Worker | undefined): GeneratedWorkflow {
    return define(shared, {
      env,
      worker: worker?.number ?? 0,
      bodies: this.#bodies,
      logOf: (runId) => this.logOf(runId),
      nowMs: () => this.world.nowMs,
    });
  }

  #connect(env: Env, worker: Worker | undefined): Coordinator {
    const { name, guarantees, leases, records, logs } = this.#backend;
    const queues = new Proxy(this.store, {
      get: (store, method) => {
        const member = Reflect.get(store, method) as unknown;
        if (typeof member !== 'function') return member;
        if (STREAMS.includes(method)) return member.bind(store);
        return (...parameters: unknown[]) =>
          this.#request(env, { method: String(method), parameters, worker }, () => member.apply(store, parameters));
      },
    });
    const backend = { name, guarantees, leases, records, logs, queues };
    return new Coordinator<never>(backend, env, undefined, { onWarning() {} });
  }

  async #request(env: Env, request: Write, call: () => Promise<unknown>): Promise<unknown> {
    const { worker } = request;
    const latencyMaxMs = worker?.options.latencyMaxMs ?? 0;
    const isDead = (): boolean => worker?.isAlive === false;
    if (isDead()) return NEVER();
    // The server's timer lets a request arrive although its sender has crashed or is paused.
    if (latencyMaxMs > 0) await sleep(this.server.env, this.dice.between(1, latencyMaxMs));
    if (worker?.isDisconnected) return NEVER();
    const writes = this.store.writes;
    const response = call();
    if (this.store.writes > writes) this.#written(request);
    if (latencyMaxMs > 0 && !isDead()) await sleep(env, this.dice.between(1, latencyMaxMs));
    const value = await response;
    return isDead() ? NEVER() : value;
  }

  #written(write: Write): void {
    this.note(write);
    if (write.method === 'exchange')
      for (const { id, kind } of write.parameters[1] as QueueSettlement[])
        if (kind === 'complete' || kind === 'fail') this.finishers.set(id, write.worker!.number);
    if (write.method === 'cancel') for (const id of write.parameters[1] as string[]) this.finishers.delete(id);
    for (const listener of this.writeListeners) listener(write);
  }
}
