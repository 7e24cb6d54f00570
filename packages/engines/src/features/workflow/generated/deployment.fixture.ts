/** The simulated system on which a program runs: a store, a client and worker processes. */
import type { Env } from '@quorate/env';
import type { SeededStream } from '@quorate/sim/random';
import { type SimNode, World } from '@quorate/sim/world';
import { MemoryBackend } from '../../../backends/memory/index.ts';
import { Coordinator } from '../../../coordinator.ts';
import type { JobReopening, JournalWrite } from '../../../ports/journal-store.ts';
import type { QueueSettlement } from '../../../ports/queue-store.ts';
import { sleep } from '../../../runtime/async/time.ts';
import type { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { Stream } from '../../stream/stream.ts';
import { queueOf, type RunData } from '../storage/format/run.ts';
import { ForgetfulQueues } from './forgetful-queues.fixture.ts';
import { define, type GeneratedWorkflow } from './interpreter.fixture.ts';
import { QUOTA } from './model-limits.fixture.ts';
import { type Choice, generationId, ROOT_ID, RunLog, STREAM, WORKFLOW } from './observation.fixture.ts';
import type { Block, Input, Program } from './program.fixture.ts';

export const POLL_MS = 1000;
export const TTL_MS = 3000;
const QUEUE = queueOf(WORKFLOW);
const STREAMS: readonly unknown[] = ['wakeups', 'endings', 'outputs'];
/**
 * A run that writes in a loop would keep virtual time from advancing. Its workers are cut off, so it never finishes.
 */
const EVENTS_MAX = 1000;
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

export interface Restarted {
  readonly atMs: number;
  readonly worker: number;
  /** The position of the first record of the new generation. */
  readonly journalFrom: number;
}

export interface Worker {
  readonly number: number;
  readonly node: SimNode;
  readonly options: WorkerOptions;
  shared?: Coordinator;
  isAlive: boolean;
}

export class Deployment {
  readonly world: World;
  readonly dice: SeededStream;
  readonly server: SimNode;
  readonly store: ForgetfulQueues;
  /** Its requests take no time, so an input happens exactly when it is sent. */
  readonly client: GeneratedWorkflow;
  /** The stream as the client sees it. No failover loses its events. */
  readonly stream: Stream<string>;
  /** By job id, the last worker that has finished the job or made it a dead letter. */
  readonly finishers: Map<string, number> = new Map();
  /** By job: the completions that the store has rejected, because a message had arrived just before them. */
  readonly overtaken: Map<string, number> = new Map();
  /** The jobs whose inboxes have been closed. */
  readonly #ending = new Set<string>();
  /** By the number of the generation that each has begun. */
  readonly restarts: Map<number, Restarted> = new Map();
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
  readonly #eventName: string | undefined;
  #workers = 0;
  /** No failover loses these first writes, which have started or redriven the run. */
  #safeWrites = 1;
  #isRedriven = false;

  constructor(program: Program, seed: number) {
    this.world = new World({ seed: BigInt(seed), turnMs: 0, guard: false });
    this.dice = this.world.stream('faults');
    this.server = this.world.node('server');
    this.server.start(() => {});
    const { env } = this.server;
    this.#epochMs = env.clock.wall();
    this.#bodies = new Map([program.body, ...program.restarts].map((body, index) => [generationId(index), body]));
    this.#backend = new MemoryBackend(env);
    this.store = new ForgetfulQueues(env.clock, QUEUE);
    this.#eventName = program.eventName;
    const shared = this.#connect(env, undefined);
    this.stream = shared.stream(STREAM, { partitions: 1 });
    this.client = this.#define(shared, env, undefined);
  }

  isEvent(input: Input): boolean {
    return input.kind === 'signal' && input.name === this.#eventName;
  }

  /** Converts a time of the engine to one of the simulation. */
  sinceStart(wallMs: number): number {
    return wallMs - this.#epochMs;
  }

  /** Returns when a run was last redriven, or given its present payload in place of that of a lost history, or 0. */
  replacedMs(jobId: string): number {
    const isReplacement = ({ method, parameters }: Write): boolean => {
      const { id, before, data } = parameters[1] as JobReopening;
      return method === 'reopen' && id === jobId && before !== data && data === this.store.payload(jobId);
    };
    return this.events.findLast(({ event }) => typeof event !== 'string' && isReplacement(event))?.atMs ?? 0;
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

  /** Continues the failed run. Its logs begin again. Returns the choice that it has had to make, if any. */
  async redrive(afterUndone: Choice = 'keep'): Promise<Choice> {
    this.#isRedriven = true;
    this.#logs.clear();
    this.finishers.clear();
    this.overtaken.clear();
    this.#ending.clear();
    let choice: Choice;
    const decide = (next: Choice) => (error: EngineError) => {
      if (error.reason !== 'redrive-undecided') throw error;
      choice = next;
      return this.client.redrive(ROOT_ID, { afterUndone: next });
    };
    const isRedriven = await this.client.redrive(ROOT_ID).catch(decide(afterUndone)).catch(decide('repeat'));
    if (!isRedriven) throw new Error('redrive() has ignored a failed run');
    this.#safeWrites = this.store.writes;
    return choice;
  }

  rollBackTo(kept: number): void {
    const writes = Math.max(kept, this.#safeWrites);
    this.note(`a failover loses the last ${this.store.writes - writes} writes`);
    this.store.rollBackTo(writes);
    for (const listener of this.rollbackListeners) listener();
  }

  #define(shared: Coordinator, env: Env, worker: Worker | undefined): GeneratedWorkflow {
    return define(shared, {
      env,
      worker: worker?.number ?? 0,
      quota: shared.limit('quota', QUOTA),
      events:
        this.#eventName === undefined
          ? undefined
          : { name: this.#eventName, stream: shared.stream(STREAM, { partitions: 1 }) },
      bodies: this.#bodies,
      logOf: (runId) => this.logOf(runId),
      isRepaired: () => this.#isRedriven,
      nowMs: () => this.world.nowMs,
    });
  }

  #connect(env: Env, worker: Worker | undefined): Coordinator {
    const { name, guarantees, leases, records, logs, meters, streams } = this.#backend;
    const queues = new Proxy(this.store, {
      get: (store, method) => {
        const member = Reflect.get(store, method) as unknown;
        if (typeof member !== 'function') return member;
        if (STREAMS.includes(method)) return member.bind(store);
        return (...parameters: unknown[]) =>
          this.#request(env, { method: String(method), parameters, worker }, () => member.apply(store, parameters));
      },
    });
    const backend = { name, guarantees, leases, records, logs, meters, streams, queues };
    return new Coordinator<never>(backend, env, undefined, { onWarning() {} });
  }

  async #request(env: Env, request: Write, call: () => Promise<unknown>): Promise<unknown> {
    const { worker } = request;
    const latencyMaxMs = worker?.options.latencyMaxMs ?? 0;
    const isDead = (): boolean => worker?.isAlive === false;
    if (isDead() || (worker !== undefined && this.events.length > EVENTS_MAX)) return NEVER();
    // The server's timer lets a request arrive although its sender has crashed or is paused.
    if (latencyMaxMs > 0) await sleep(this.server.env, this.dice.between(1, latencyMaxMs));
    const writes = this.store.writes;
    const response = call();
    // A refusal reaches the sender only after the latency.
    response.catch(() => {});
    if (this.store.writes > writes) this.#written(request);
    if (latencyMaxMs > 0 && !isDead()) await sleep(env, this.dice.between(1, latencyMaxMs));
    const value = await response;
    return isDead() ? NEVER() : value;
  }

  #settled(settlement: QueueSettlement, { number: worker }: Worker): void {
    const { id, kind } = settlement;
    if (kind === 'release' && settlement.follows === undefined && this.#ending.has(id))
      this.overtaken.set(id, (this.overtaken.get(id) ?? 0) + 1);
    if (kind === 'complete' || kind === 'fail') this.finishers.set(id, worker);
    const restart = kind === 'release' ? settlement.restart : undefined;
    if (restart === undefined || restart.data !== this.store.payload(id)) return;
    const { count } = (JSON.parse(restart.data) as RunData).restart!;
    this.restarts.set(count, { atMs: this.world.nowMs, worker, journalFrom: restart.journalFrom });
  }

  #written(write: Write): void {
    this.note(write);
    if (write.method === 'exchange')
      for (const settlement of write.parameters[1] as QueueSettlement[]) this.#settled(settlement, write.worker!);
    if (write.method === 'append')
      for (const { id, closesInbox } of write.parameters[1] as JournalWrite[]) if (closesInbox) this.#ending.add(id);
    if (write.method === 'cancel') for (const id of write.parameters[1] as string[]) this.finishers.delete(id);
    for (const listener of this.writeListeners) listener(write);
  }
}
