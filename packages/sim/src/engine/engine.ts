import { deriveSeed, formatSeed, type Seed, SeededStream } from '../random/index.ts';
import { Digest } from './digest.ts';
import { EventQueue } from './event-queue.ts';
import type { WorldObservation } from './observation.ts';
import { ActionEvent, type EventCode } from './sim-event.ts';
import { Trace, type TraceEntry, type TraceMode } from './trace.ts';

export interface EngineOptions {
  readonly seed: Seed;
  readonly turnUs: number;
  readonly trace: TraceMode;
  readonly observe?: ((observation: WorldObservation) => void) | undefined;
}

/** The state shared by all parts of a world: time, event order, randomness, digest and trace. */
export class Engine {
  readonly seed: Seed;
  readonly queue: EventQueue = new EventQueue();
  readonly digest: Digest = new Digest();
  readonly trace: Trace;
  /**
   * The length of a turn (one event loop iteration) in microseconds. Events are delivered at multiples of it, so that
   * events close in time are handled together.
   */
  readonly turnUs: number;
  /** The observer's callback, or undefined if there is none. Check for it before building an observation. */
  readonly observe: ((observation: WorldObservation) => void) | undefined;
  /** The process whose code is running. It is set when an event is admitted and cleared after its promises drain. */
  current: object | undefined;
  readonly #afterEvent: (() => void)[] = [];
  readonly #names: string[] = [];

  constructor(options: EngineOptions) {
    this.seed = options.seed;
    this.turnUs = options.turnUs;
    this.trace = new Trace(options.trace);
    this.observe = options.observe;
    this.digest.foldText(formatSeed(options.seed));
  }

  get nowUs(): number {
    return this.queue.nowUs;
  }

  stream(label: string): SeededStream {
    return new SeededStream(this.seed, label);
  }

  seedOf(label: string): Seed {
    return deriveSeed(this.seed, label);
  }

  /** Rounds a time up to the next turn boundary. */
  align(atUs: number): number {
    return Math.ceil(atUs / this.turnUs) * this.turnUs;
  }

  register(name: string): number {
    this.#names.push(name);
    return this.#names.length - 1;
  }

  nameOf(nodeId: number): string | undefined {
    return this.#names[nodeId];
  }

  act(delayUs: number, code: EventCode, nodeId: number, label: string, action: () => void): ActionEvent {
    const event = new ActionEvent(code, nodeId, label, action);
    this.queue.schedule(event, this.queue.nowUs + delayUs);
    return event;
  }

  /** Runs `action` after the current event and its promise callbacks have finished. */
  afterEvent(action: () => void): void {
    this.#afterEvent.push(action);
  }

  runAfterEvent(): void {
    this.current = undefined;
    if (this.#afterEvent.length === 0) return;
    for (const action of this.#afterEvent.splice(0)) action();
  }

  /** Records an external action, such as a fault, in the digest and trace. Changing `text` changes the digest. */
  record(nodeId: number, text: string): void {
    this.digest.foldText(text);
    this.note('fault', nodeId, text);
  }

  /** Adds a trace entry. If building the text is expensive, check `trace.enabled` first. */
  note(kind: TraceEntry['kind'], nodeId: number, text: string): void {
    this.trace.add({ timeMs: this.queue.nowUs / 1000, node: this.nameOf(nodeId), kind, text });
  }
}
