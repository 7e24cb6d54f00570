/** A simulated machine: a host name, a disk and a clock that outlive its processes, and at most one process. */
import type { Env, LogFields } from '@quorate/env';
import { DriftingClock } from '../clock/index.ts';
import { type CrashVariant, SimDisk, type Volume } from '../disk/index.ts';
import type { Engine } from '../engine/engine.ts';
import type { WorldObservation } from '../engine/observation.ts';
import { EventCode, type SimEvent } from '../engine/sim-event.ts';
import type { SimNetwork } from '../net/index.ts';
import type { NetStack } from '../net/stack.ts';
import type { LogLevel } from './process-parts.ts';
import { SimProcess } from './sim-process.ts';
import type { WorldOptions } from './world.ts';

/**
 * The program of a process. If its result (or resolved value) is disposable, `stop()` disposes it. If it throws or
 * rejects, the process dies.
 */
export type Main = (env: Env) => unknown;

/** The part of the world that a node uses. */
export interface NodeHost {
  readonly engine: Engine;
  readonly net: SimNetwork;
  readonly options: WorldOptions;
  mark(name: string): void;
  processFailed(node: SimNode, error: unknown): void;
}

/** A simulated machine. Obtain one with `world.node(name)`. */
export class SimNode {
  readonly id: number;
  readonly name: string;
  readonly disk: SimDisk;
  readonly clock: DriftingClock;
  readonly stack: NetStack;
  readonly #host: NodeHost;
  #main: Main | undefined;
  #process: SimProcess | undefined;
  #result: Promise<unknown> | undefined;
  #incarnation = 0;
  /** The network isolation that applies while the machine is suspended. */
  #unplugged: Disposable | undefined;
  readonly #endListeners: ((by: 'itself' | 'others') => void)[] = [];

  constructor(host: NodeHost, name: string) {
    const { engine, net, options } = host;
    this.#host = host;
    this.name = name;
    this.id = engine.register(name);
    this.clock = new DriftingClock(engine);
    this.disk = new SimDisk({ ...options.disk, seed: engine.seedOf(`disk ${name}`) });
    this.stack = net.attach(this.id, name);
  }

  get isRunning(): boolean {
    return this.#process?.isAlive === true;
  }

  get isPaused(): boolean {
    return this.#process?.isPaused === true;
  }

  /** The environment of the running process. Throws if there is none. */
  get env(): Env {
    return this.#running().env;
  }

  /** Number of times that a process has been started on this machine. */
  get incarnation(): number {
    return this.#incarnation;
  }

  /** Starts a process in a new event. Without an argument, it runs the previous program again. */
  start(main: Main | undefined = this.#main): void {
    if (this.isRunning) throw new RangeError(`${this.name} is already running: kill or stop it first`);
    if (main === undefined) throw new RangeError(`${this.name} has never been started: pass a program to start()`);
    const { engine } = this.#host;
    if (!this.stack.isUp) this.stack.powerRestored();
    this.#main = main;
    this.#incarnation += 1;
    const process = new SimProcess(engine, this, this.#incarnation);
    this.#process = process;
    this.#changed('running', `starts, life ${this.#incarnation}`);
    this.#within(process, 'main', () => {
      this.#result = Promise.resolve(main(process.env));
      this.#result.catch((error: unknown) => this.failed(process, error));
    });
  }

  /** Runs `fn` inside the running process, in a new event. The promise never settles if the process dies first. */
  call<T>(fn: (env: Env) => T | Promise<T>): Promise<T> {
    const process = this.#running();
    return new Promise<T>((resolve, reject) => {
      this.#within(process, 'call', () => {
        try {
          Promise.resolve(fn(process.env)).then(resolve, reject);
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  /** Stops the process gracefully: disposes the program's result, then ends the process. */
  async stop(): Promise<void> {
    const process = this.#running();
    const result = this.#result;
    await this.call(async () => {
      await dispose(await result);
    });
    if (this.#process === process && process.isAlive) this.#endProcess('is stopped', 'others');
  }

  /** Calls `listener` whenever a process ends: by `itself` (exit or error) or by `others` (`kill`, `crash`, `stop`). */
  onEnd(listener: (by: 'itself' | 'others') => void): void {
    this.#endListeners.push(listener);
  }

  /** Ends the process as if it had exited. Its writes remain and its sockets are closed. Call `start` to restart it. */
  exit(reason: string): void {
    this.#endProcess(`exits: ${reason}`, 'itself');
  }

  /** Simulates `kill -9`. The process ends immediately, or after the current event if it kills itself. */
  kill(): void {
    this.#endProcess('is killed', 'others');
  }

  /**
   * Simulates a power failure. `variant`, or else the seed, decides which unsynced changes survive. Peers are not
   * notified until the node starts again.
   */
  crash(variant?: CrashVariant): void {
    this.#soon(() => {
      const wasRunning = this.isRunning;
      this.#process?.end();
      this.#process = undefined;
      this.#wake();
      this.stack.powerFailed();
      const fate = this.disk.crash(variant);
      this.#changed('down', `loses power; of ${fate.outcomes.length} unsynced changes: ${fate.name}`, 'power-loss');
      if (wasRunning) this.#notifyEnded('others');
    });
  }

  /**
   * Simulates SIGSTOP until `resume` is called or `forMs` has passed. Events are queued and then delivered in a burst.
   */
  pause(forMs?: number): void {
    const process = this.#running();
    this.#soon(() => {
      if (!process.isAlive) return;
      process.pause();
      this.#changed('paused', forMs === undefined ? 'is paused' : `is paused for ${forMs} ms`);
      if (forMs === undefined) return;
      this.#host.engine.act(forMs * 1000, EventCode.control, this.id, 'pause ends', () => this.#resume(process));
    });
  }

  /**
   * Suspends the whole machine until `resume` is called or `forMs` has passed. It is unreachable, and data sent to it
   * arrives on retransmission. Its monotonic clock stops, which `Env` compensates for, and timers that became due fire
   * late.
   */
  suspend(forMs?: number): void {
    const process = this.#running();
    this.#soon(() => {
      if (!process.isAlive || process.isPaused) return;
      process.suspend();
      this.clock.fallAsleep();
      this.#unplugged = this.#host.net.unplug(this.name);
      this.#changed('asleep', forMs === undefined ? 'falls asleep' : `sleeps for ${forMs} ms`);
      if (forMs === undefined) return;
      this.#host.engine.act(forMs * 1000, EventCode.control, this.id, 'suspend ends', () => this.#resume(process));
    });
  }

  /** Resumes the process after `pause` or `suspend`. */
  resume(): void {
    this.#resume(this.#running());
  }

  /** Kills the running process, if any, and starts the same program again. */
  restart(): void {
    this.#soon(() => {
      if (this.isRunning) this.#endProcess('is killed', 'others');
      this.start();
    });
  }

  /** Erases the disk. The node must not be running. */
  wipeDisk(): void {
    if (this.isRunning) throw new RangeError(`${this.name} is running: kill it before its disk is wiped`);
    this.#note('loses its disk');
    this.disk.wipe();
  }

  /** Rolls the disk back to a snapshot from `disk.copy()`. The node must not be running. */
  putBackDisk(copy: Volume): void {
    if (this.isRunning) throw new RangeError(`${this.name} is running: kill it before its disk is replaced`);
    this.#note('gets back an older copy of its disk');
    this.disk.putBack(copy);
  }

  // The remaining methods are internal to the simulator.

  /** Ends the process because an event threw or its program rejected. */
  failed(process: object | undefined, error: unknown): void {
    if (process !== this.#process || !this.isRunning) return;
    this.#endProcess(`dies of an error: ${error instanceof Error ? error.message : String(error)}`, 'itself');
    this.#host.processFailed(this, error);
  }

  owns(process: object | undefined): boolean {
    return process !== undefined && process === this.#process;
  }

  logged(level: LogLevel, message: string, fields: LogFields | undefined): void {
    this.#host.mark(message);
    const { engine, options } = this.#host;
    options.onLog?.({ timeMs: engine.nowUs / 1000, node: this.name, level, message, fields });
    if (!engine.trace.enabled) return;
    engine.note('log', this.id, `${level} ${message}${fields === undefined ? '' : ` ${JSON.stringify(fields)}`}`);
  }

  #endProcess(how: string, by: 'itself' | 'others'): void {
    this.#soon(() => {
      const process = this.#process;
      if (process === undefined) return;
      this.#process = undefined;
      process.end();
      this.#wake();
      this.#changed('down', how);
      this.stack.processEnded(process);
      this.disk.unmount(process.mount);
      this.#notifyEnded(by);
    });
  }

  #notifyEnded(by: 'itself' | 'others'): void {
    for (const listener of this.#endListeners) listener(by);
  }

  #resume(process: SimProcess): void {
    if (!process.isPaused) return;
    this.#changed('running', 'is resumed');
    this.#wake();
    process.resume();
  }

  #wake(): void {
    this.clock.wakeUp();
    this.#unplugged?.[Symbol.dispose]();
    this.#unplugged = undefined;
  }

  #running(): SimProcess {
    if (this.#process === undefined || !this.isRunning)
      throw new RangeError(`${this.name} is not running: start it first`);
    return this.#process;
  }

  /** Runs `action` now, or after the current event if this node's code is running and so cannot be interrupted. */
  #soon(action: () => void): void {
    const { engine } = this.#host;
    if (engine.current !== undefined && engine.current === this.#process) engine.afterEvent(action);
    else action();
  }

  #within(process: SimProcess, label: string, action: () => void): void {
    const { engine } = this.#host;
    const event: SimEvent = engine.act(0, EventCode.process, this.id, label, () => {
      if (process.admit(event)) action();
    });
  }

  #changed(state: Extract<WorldObservation, { kind: 'process' }>['state'], why: string, reason?: 'power-loss'): void {
    this.#note(why);
    const { observe, nowUs } = this.#host.engine;
    observe?.({ kind: 'process', atMs: nowUs / 1000, node: this.name, state, why, ...(reason && { reason }) });
  }

  #note(text: string): void {
    this.#host.engine.record(this.id, text);
  }
}

async function dispose(resource: unknown): Promise<void> {
  if (typeof resource !== 'object' || resource === null) return;
  const { [Symbol.asyncDispose]: asynchronously, [Symbol.dispose]: directly } = resource as Partial<
    AsyncDisposable & Disposable
  >;
  if (asynchronously !== undefined) await asynchronously.call(resource as AsyncDisposable);
  else directly?.call(resource as Disposable);
}
