/** Playback state of the CRDT simulation: the run, the current time and the speed. A worker computes the frames. */
import { type Signal, signal } from '@preact/signals';
import { type DataLink, formatDataLink, onStep } from './link.ts';
import type { FromDataWorker, ToDataWorker } from './protocol.ts';
import type { Act } from './run/acts.ts';
import { type Frame, type LogLine, STEP_MS } from './run/frame.ts';

/** Playback speeds, in simulated milliseconds per real millisecond. */
export const SPEEDS = [0.25, 1, 4, 15] as const;
/** How far the worker computes ahead of playback, in real milliseconds. */
const AHEAD_MS = 1500;
const SPAN_MS = 30_000;

export class DataPlayer {
  readonly link: Signal<DataLink>;
  readonly nowMs: Signal<number>;
  readonly isPlaying: Signal<boolean> = signal(false);
  readonly speed: Signal<number> = signal(1);
  readonly problem: Signal<string | undefined> = signal(undefined);
  /** The simulated time up to which frames have been computed. */
  readonly untilMs: Signal<number> = signal(0);
  readonly #worker: Worker;
  #frames: readonly Frame[] = [];
  #events: readonly LogLine[] = [];
  /** The digest after each step. */
  readonly #digests: string[] = [];
  #run = 0;
  #requestedMs = 0;

  constructor(worker: Worker, link: DataLink) {
    this.#worker = worker;
    this.link = signal(link);
    this.nowMs = signal(link.atMs);
    worker.addEventListener('message', ({ data }: MessageEvent<FromDataWorker>) => this.#handle(data));
    worker.addEventListener('error', ({ message }) => {
      this.problem.value = `The simulation could not be started: ${message}`;
    });
    this.open(link);
  }

  /** The time to draw: the current time, or the latest computed one while the worker catches up. */
  get shownMs(): number {
    return Math.min(this.nowMs.value, this.untilMs.value);
  }

  get isComputing(): boolean {
    return this.nowMs.value > this.untilMs.value;
  }

  /** The current time, rounded down to a step. Digests and actions exist only at steps. */
  get stepMs(): number {
    return Math.floor(this.nowMs.value / STEP_MS) * STEP_MS;
  }

  /** The digest at `stepMs`. Undefined while it is being computed, and before the first step. */
  get digest(): string | undefined {
    return this.isComputing ? undefined : this.#digests[this.stepMs / STEP_MS - 1];
  }

  /** The frame to draw. Undefined until the worker has sent one. */
  get frame(): Frame | undefined {
    return this.frameAt(this.shownMs);
  }

  frameAt(atMs: number): Frame | undefined {
    void this.untilMs.value;
    return this.#frames.findLast((frame) => frame.atMs <= atMs) ?? this.#frames[0];
  }

  /** Returns the frame at `fromMs` and all later ones up to `untilMs`. */
  between(fromMs: number, untilMs: number): readonly Frame[] {
    const first = this.frameAt(fromMs);
    const later = this.#frames.filter(({ atMs }) => atMs > fromMs && atMs <= untilMs);
    return first === undefined ? later : [first, ...later];
  }

  /** The events up to the time that is drawn. */
  get events(): readonly LogLine[] {
    const { shownMs } = this;
    return this.#events.filter(({ atMs }) => atMs <= shownMs);
  }

  /** The length of the time slider. It doubles whenever playback reaches its end. */
  get spanMs(): number {
    const { acts, atMs } = this.link.value;
    let spanMs = SPAN_MS;
    while (spanMs <= Math.max(this.nowMs.value, atMs, acts.at(-1)?.atMs ?? 0)) spanMs *= 2;
    return spanMs;
  }

  /** Replaces the current run. */
  open(link: DataLink): void {
    this.nowMs.value = link.atMs;
    this.#begin(link, 0);
  }

  /** Adds actions at the current time, and discards any later ones. */
  act(...given: readonly Omit<Act, 'atMs'>[]): void {
    const atMs = this.stepMs;
    const earlier = this.link.value.acts.filter((each) => each.atMs <= atMs);
    // Advance two steps, so that the effect is visible while paused and in a copied link.
    this.nowMs.value = atMs + 2 * STEP_MS;
    this.change([...earlier, ...given.map((each) => ({ ...each, atMs }))], atMs);
  }

  /** Reruns the same seed with different actions. The run must be unchanged before `fromMs`. */
  change(acts: readonly Act[], fromMs: number): void {
    this.#begin({ ...this.link.value, acts }, fromMs);
  }

  seek(atMs: number): void {
    this.isPlaying.value = false;
    this.nowMs.value = Math.max(0, onStep(atMs));
    this.#request();
  }

  /** Advances playback by `realMs` of real time. */
  passed(realMs: number): void {
    if (!this.isPlaying.value) return;
    const wantedMs = this.nowMs.value + Math.min(realMs, 100) * this.speed.value;
    // Do not run ahead of the worker.
    this.nowMs.value = Math.max(this.nowMs.value, Math.min(wantedMs, this.untilMs.value));
    this.#request();
  }

  /** The URL fragment that reproduces this run at the current time. */
  get hash(): string {
    return `#${formatDataLink({ ...this.link.value, atMs: this.stepMs })}`;
  }

  #begin(link: DataLink, knownMs: number): void {
    const until = Math.min(knownMs, this.untilMs.value);
    this.#frames = this.#frames.filter(({ atMs }) => atMs <= until);
    this.#events = this.#events.filter(({ atMs }) => atMs < until);
    this.problem.value = undefined;
    this.#run += 1;
    this.#requestedMs = 0;
    this.link.value = link;
    this.untilMs.value = until;
    this.#post({ kind: 'begin', run: this.#run, link, knownMs: until });
    this.#request();
  }

  #request(): void {
    const untilMs = Math.ceil((this.nowMs.value + AHEAD_MS * this.speed.value) / 500) * 500;
    if (untilMs <= this.#requestedMs) return;
    this.#requestedMs = untilMs;
    this.#post({ kind: 'advance', untilMs });
  }

  #post(message: ToDataWorker): void {
    this.#worker.postMessage(message);
  }

  #handle(message: FromDataWorker): void {
    if (message.run !== this.#run) return;
    if ('error' in message) {
      this.problem.value = `The simulation has stopped: ${message.error}`;
      return;
    }
    this.#frames = [...this.#frames, ...message.frames];
    this.#events = [...this.#events, ...message.events];
    const first = message.untilMs / STEP_MS - message.digests.length;
    for (const [place, digest] of message.digests.entries()) this.#digests[first + place] = digest;
    this.untilMs.value = message.untilMs;
  }
}
