/**
 * A distributed system simulated in one thread and in virtual time, with any number of nodes, a network, disks and
 * clocks. One 64-bit seed determines everything, so equal seeds give an equal `digest`.
 *
 * @example
 * const world = new World({ seed: 42n });
 * world.node('a').start(async (env) => env.net.listen({ host: 'a', port: 1 }, accept));
 * world.node('b').start((env) => env.net.connect({ host: 'a', port: 1 }, handler));
 * await world.run({ forMs: 1000 });
 */
import type { LogFields } from '@quorate/env';
import type { SimDiskOptions } from '../disk/index.ts';
import type { DrainStrategy } from '../engine/drain.ts';
import { Engine } from '../engine/engine.ts';
import type { WorldObservation } from '../engine/observation.ts';
import { EventCode } from '../engine/sim-event.ts';
import type { Trace, TraceMode } from '../engine/trace.ts';
import { type NetworkOptions, SimNetwork } from '../net/index.ts';
import { formatSeed, parseSeed, type SeededStream, type SeedInput } from '../random/index.ts';
import type { LogLevel } from './process-parts.ts';
import { Runner, type RunOptions, type RunResult } from './runner.ts';
import { type NodeHost, SimNode } from './sim-node.ts';

export interface LogLine {
  readonly timeMs: number;
  readonly node: string;
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields | undefined;
}

export type ErrorPolicy = 'fail' | 'exit';

export interface WorldOptions {
  readonly seed: SeedInput;
  /** Events that reach a node within this many milliseconds form one event loop iteration. Default 0.05. */
  readonly turnMs?: number;
  readonly net?: NetworkOptions;
  readonly disk?: Pick<SimDiskOptions, 'capacityBytes' | 'latency'>;
  /** Records a readable trace. Default off. `{ last: 200 }` is cheap enough for long runs. */
  readonly trace?: TraceMode;
  /** Replaces the host's clocks, timers and randomness with stubs that throw during a run. Default true. */
  readonly guard?: boolean;
  /** How promises are drained between events. Default: the fastest method available. */
  readonly drain?: DrainStrategy;
  /** What to do when a process throws: `fail` (default) ends the run with the error, `exit` ends only the process. */
  readonly onProcessError?: ErrorPolicy | ((failure: ProcessFailure) => ErrorPolicy);
  readonly onLog?: (line: LogLine) => void;
  /** Receives observations as plain data. It must not modify the world. */
  readonly onObservation?: ((observation: WorldObservation) => void) | undefined;
}

/** A run failed. The message includes the seed and time needed to reproduce it. */
export class SimulationError extends Error {
  override readonly name = 'SimulationError';
}

export interface ProcessFailure {
  readonly node: string;
  readonly timeMs: number;
  readonly error: unknown;
}

/** Maximum number of entries in `failures`. */
const FAILURES_MAX = 1000;

/** A deterministic simulation of machines, network, disks and clocks, driven by one seed. */
export class World implements NodeHost {
  readonly engine: Engine;
  readonly net: SimNetwork;
  readonly options: WorldOptions;
  /** Hit counts of coverage marks. Every log message also counts as a mark named by its text. */
  readonly marks: Map<string, number> = new Map();
  /** Processes that died of an error. */
  readonly failures: ProcessFailure[] = [];
  readonly #nodes = new Map<string, SimNode>();
  readonly #runner: Runner;

  constructor(options: WorldOptions) {
    this.options = options;
    const turnUs = Math.max(1, Math.round((options.turnMs ?? 0.05) * 1000));
    this.engine = new Engine({
      seed: parseSeed(options.seed),
      turnUs,
      trace: options.trace ?? 'off',
      observe: options.onObservation,
    });
    this.net = new SimNetwork(this.engine, options.net);
    this.#runner = new Runner(this.engine, {
      guard: options.guard ?? true,
      drain: options.drain,
      onError: (error) => this.#eventFailed(error),
    });
  }

  /** The seed as hex text. */
  get seed(): string {
    return formatSeed(this.engine.seed);
  }

  /** Virtual time since the start of the world. */
  get nowMs(): number {
    return this.engine.nowUs / 1000;
  }

  /** A hash of everything that has happened so far, as 16 hex digits. */
  get digest(): string {
    return this.engine.digest.hex();
  }

  get trace(): Trace {
    return this.engine.trace;
  }

  /** Number of events processed so far. */
  get events(): number {
    return this.#runner.events;
  }

  get nodes(): readonly SimNode[] {
    return [...this.#nodes.values()];
  }

  /** Returns the named node, creating it on first use. The name is also its host name. */
  node(name: string): SimNode {
    return this.#nodes.getOrInsertComputed(name, () => new SimNode(this, name));
  }

  /** Returns a random stream for the scenario's own use. */
  stream(name: string): SeededStream {
    return this.engine.stream(`scenario ${name}`);
  }

  /** Schedules `action` at virtual time `timeMs`, as an event that belongs to no node. */
  at(timeMs: number, label: string, action: () => void): Disposable {
    const event = this.engine.act(timeMs * 1000 - this.engine.nowUs, EventCode.control, -1, label, action);
    return { [Symbol.dispose]: () => this.engine.queue.cancel(event) };
  }

  /** Counts a coverage mark, which shows that a code path was reached. */
  mark(name: string): void {
    this.marks.set(name, (this.marks.get(name) ?? 0) + 1);
  }

  /** Processes events until one of the conditions in `options` is met. */
  run(options: RunOptions): Promise<RunResult> {
    return this.#runner.run(options);
  }

  /**
   * Runs until `promise` settles and returns its result. Rejects if that takes more than `withinMs` of virtual time.
   */
  async settle<T>(promise: Promise<T>, withinMs = 60_000): Promise<T> {
    let settled = false;
    const finish = (): void => {
      settled = true;
    };
    promise.then(finish, finish);
    const { reason } = await this.run({ until: () => settled, forMs: withinMs });
    if (settled) return promise;
    throw new SimulationError(
      `a promise had not settled when the run ended (${reason}) at ${this.nowMs} ms, seed ${this.seed}: allow more than ${withinMs} ms, or find out what it is waiting for`,
    );
  }

  processFailed(node: SimNode, error: unknown): void {
    const failure: ProcessFailure = { node: node.name, timeMs: this.nowMs, error };
    if (this.failures.length < FAILURES_MAX) this.failures.push(failure);
    const { onProcessError = 'fail' } = this.options;
    if ((typeof onProcessError === 'function' ? onProcessError(failure) : onProcessError) === 'exit') return;
    const message = error instanceof Error ? error.message : String(error);
    this.#runner.fail(
      new SimulationError(`${node.name} died at ${this.nowMs} ms, seed ${this.seed}: ${message}`, { cause: error }),
    );
  }

  /** Handles an exception from an event: it kills the owning process, or fails the run if there is none. */
  #eventFailed(error: unknown): void {
    const node = this.nodes.find((candidate) => candidate.owns(this.engine.current));
    if (node !== undefined) node.failed(this.engine.current, error);
    else this.#runner.fail(error);
  }
}
