/**
 * One run of a program on a node, with its state and its `Env`. A paused process (SIGSTOP) queues its events and
 * handles them in a burst when resumed. So does a suspended one, but its timers fire late because their clock was
 * stopped. A dead process never runs another callback.
 */
import type { Env } from '@quorate/env';
import { ProcessClock, ProcessLoop, ProcessTimers, TimerEvent } from '../clock/process-clock.ts';
import type { DiskMount, DiskOperation } from '../disk/index.ts';
import { hashBytes } from '../engine/digest.ts';
import type { Engine } from '../engine/engine.ts';
import { EventCode, SimEvent } from '../engine/sim-event.ts';
import type { NetProcess } from '../net/process.ts';
import type { SeededStream } from '../random/index.ts';
import { ProcessLog, ProcessRandom } from './process-parts.ts';
import { ProcessTurn } from './process-turn.ts';
import type { SimNode } from './sim-node.ts';

/** Maximum events queued for a paused process. TCP windows and socket buffers keep the real number far lower. */
const QUEUED_MAX = 1_000_000;
/** The longest time that the Node.js `Env` takes to notice overdue timers after a suspend. */
const OVERDUE_MS_MAX = 100;

export class SimProcess implements NetProcess {
  readonly engine: Engine;
  readonly nodeId: number;
  readonly incarnation: number;
  readonly env: Env;
  readonly mount: DiskMount;
  readonly loop: ProcessLoop;
  readonly #turn: ProcessTurn;
  #state: 'running' | 'paused' | 'ended' = 'running';
  #queued: SimEvent[] = [];
  /** Number of queued events already replayed. */
  #done = 0;
  #replayed: SimEvent | undefined;
  #pausedAtMs = 0;
  /** Timers that became due while the machine was suspended. */
  #overdue: TimerEvent[] = [];
  #isAsleep = false;

  constructor(engine: Engine, node: SimNode, incarnation: number) {
    this.engine = engine;
    this.nodeId = node.id;
    this.incarnation = incarnation;
    const random = new ProcessRandom(engine.seedOf(`process ${node.name} ${incarnation}`));
    const zeroMs = (random.stream('monotonic zero') as SeededStream).between(1, 1_000_000);
    const clock = new ProcessClock(node.clock, zeroMs);
    this.loop = new ProcessLoop(clock);
    this.#turn = new ProcessTurn(this);
    this.mount = node.disk.mount(`${node.name} (life ${incarnation})`, {
      schedule: (operation, delayUs) => this.#scheduleDisk(operation, delayUs),
    });
    this.env = {
      clock,
      timers: new ProcessTimers(engine, this, clock, node.clock),
      tasks: this.#turn,
      loop: this.loop,
      random,
      net: node.stack.netOf(this),
      disk: this.mount,
      log: new ProcessLog(node),
    };
  }

  get isAlive(): boolean {
    return this.#state !== 'ended';
  }

  get isPaused(): boolean {
    return this.#state === 'paused';
  }

  admit(event: SimEvent): boolean {
    if (this.#state === 'running' && (this.#queued.length === 0 || event === this.#replayed)) {
      this.engine.current = this;
      return true;
    }
    if (this.#state !== 'ended') this.#enqueue(event);
    return false;
  }

  flushAtEnd(target: { flush(): void }): void {
    this.#turn.flushAtEnd(target);
  }

  pause(): void {
    if (this.#state !== 'running') return;
    this.#state = 'paused';
    this.#pausedAtMs = this.env.clock.monotonic();
  }

  /** Pauses the process as part of a machine suspend. */
  suspend(): void {
    if (this.#state !== 'running') return;
    this.pause();
    this.#isAsleep = true;
  }

  resume(): void {
    if (this.#state !== 'paused') return;
    this.#state = 'running';
    this.loop.observe(this.env.clock.monotonic() - this.#pausedAtMs);
    this.#isAsleep = false;
    this.#rearm();
    if (this.#queued.length > 0) this.engine.queue.schedule(new ReplayEvent(this), 0);
  }

  /**
   * Reschedules the timers that became due during a suspend. As in Node.js, they fire together after the time that the
   * first one had left when the machine was suspended, but after `OVERDUE_MS_MAX` at the latest.
   */
  #rearm(): void {
    const [first] = this.#overdue;
    if (first === undefined) return;
    const waitMs = Math.min(OVERDUE_MS_MAX, Math.max(0, first.when - this.#pausedAtMs));
    const { engine } = this;
    for (const timer of this.#overdue) engine.queue.schedule(timer, engine.align(engine.nowUs + waitMs * 1000));
    this.#overdue = [];
  }

  end(): void {
    this.#state = 'ended';
    this.#queued = [];
    this.#overdue = [];
  }

  /** Fires the oldest queued event, and schedules the replay of the next one. */
  replayOne(): void {
    if (this.#state !== 'running') return;
    const event = this.#queued[this.#done];
    if (event === undefined) return;
    this.#replayed = event;
    event.fire();
    this.#replayed = undefined;
    this.#done += 1;
    if (this.#done >= this.#queued.length) {
      this.#queued = [];
      this.#done = 0;
    } else this.engine.queue.schedule(new ReplayEvent(this), 0);
  }

  #enqueue(event: SimEvent): void {
    if (this.#isAsleep && event instanceof TimerEvent) {
      this.#overdue.push(event);
      return;
    }
    if (this.#queued.length >= QUEUED_MAX)
      throw new RangeError(`more than ${QUEUED_MAX} events are queued for a paused process`);
    this.#queued.push(event);
  }

  #scheduleDisk(operation: DiskOperation, delayUs: number): void {
    const { engine } = this;
    if (operation.chunks !== undefined) for (const chunk of operation.chunks) engine.digest.fold(hashBytes(chunk));
    engine.queue.schedule(new DiskEvent(this, operation), engine.align(engine.nowUs + delayUs));
  }
}

class DiskEvent extends SimEvent {
  readonly #process: SimProcess;
  readonly #operation: DiskOperation;
  readonly #askedAtUs: number;

  constructor(process: SimProcess, operation: DiskOperation) {
    super(EventCode.disk, process.nodeId);
    this.#process = process;
    this.#operation = operation;
    this.#askedAtUs = process.engine.nowUs;
  }

  override fire(): void {
    if (!this.#process.admit(this)) return;
    const { engine } = this.#process;
    if (engine.observe !== undefined) {
      const { kind: operation, path, sizeBytes } = this.#operation;
      const node = engine.nameOf(this.nodeId)!;
      const tookMs = (engine.nowUs - this.#askedAtUs) / 1000;
      engine.observe({ kind: 'disk', atMs: engine.nowUs / 1000, node, operation, path, sizeBytes, tookMs });
    }
    this.#operation.perform();
  }

  override describe(): string {
    const { kind, path, sizeBytes } = this.#operation;
    return `${kind} ${path}${sizeBytes > 0 ? `, ${sizeBytes} bytes` : ''}`;
  }
}

class ReplayEvent extends SimEvent {
  readonly #process: SimProcess;

  constructor(process: SimProcess) {
    super(EventCode.process, process.nodeId);
    this.#process = process;
  }

  override fire(): void {
    this.#process.replayOne();
  }

  override describe(): string {
    return 'replay of an event queued during a pause';
  }
}
