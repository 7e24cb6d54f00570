/** The time of the page: which run is looked at, and at which instant. What is to be seen comes from the worker. */
import { type Signal, signal } from '@preact/signals';
import { type DataLink, formatDataLink, onStep } from './link.ts';
import type { FromDataWorker, ToDataWorker } from './protocol.ts';
import type { Act } from './run/acts.ts';
import { type Frame, type Sentence, STEP_MS } from './run/frame.ts';

/** Simulated milliseconds per millisecond. */
export const SPEEDS = [0.25, 1, 4, 15] as const;
/** So much is computed ahead of what is shown, in real milliseconds. */
const AHEAD_MS = 1500;
const SPAN_MS = 30_000;

export class DataPlayer {
  readonly link: Signal<DataLink>;
  readonly nowMs: Signal<number>;
  readonly isPlaying: Signal<boolean> = signal(false);
  readonly speed: Signal<number> = signal(1);
  readonly problem: Signal<string | undefined> = signal(undefined);
  /** Until when it is known what happens. */
  readonly untilMs: Signal<number> = signal(0);
  readonly #worker: Worker;
  #frames: readonly Frame[] = [];
  #told: readonly Sentence[] = [];
  /** After the first step, the second, and so on. */
  readonly #digests: string[] = [];
  #run = 0;
  #requestedMs = 0;

  constructor(worker: Worker, link: DataLink) {
    this.#worker = worker;
    this.link = signal(link);
    this.nowMs = signal(link.atMs);
    worker.addEventListener('message', ({ data }: MessageEvent<FromDataWorker>) => this.#hear(data));
    worker.addEventListener('error', ({ message }) => {
      this.problem.value = `The simulation could not be started: ${message}`;
    });
    this.open(link);
  }

  /** The instant that can be drawn: on the way to one that is still computed, the last that is known. */
  get shownMs(): number {
    return Math.min(this.nowMs.value, this.untilMs.value);
  }

  get isComputing(): boolean {
    return this.nowMs.value > this.untilMs.value;
  }

  /** The instant of the last step: a digest and a place to act are there. */
  get stepMs(): number {
    return Math.floor(this.nowMs.value / STEP_MS) * STEP_MS;
  }

  /** Of everything up to the last step. Undefined while that is computed, and before the first step. */
  get digest(): string | undefined {
    return this.isComputing ? undefined : this.#digests[this.stepMs / STEP_MS - 1];
  }

  /** Undefined until the first one is there. */
  get frame(): Frame | undefined {
    return this.frameAt(this.shownMs);
  }

  frameAt(atMs: number): Frame | undefined {
    void this.untilMs.value;
    return this.#frames.findLast((frame) => frame.atMs <= atMs) ?? this.#frames[0];
  }

  /** How it is at the first instant, and each change until the last. */
  between(fromMs: number, untilMs: number): readonly Frame[] {
    const first = this.frameAt(fromMs);
    const later = this.#frames.filter(({ atMs }) => atMs > fromMs && atMs <= untilMs);
    return first === undefined ? later : [first, ...later];
  }

  /** What has happened until the instant that is shown. */
  get told(): readonly Sentence[] {
    const { shownMs } = this;
    return this.#told.filter(({ atMs }) => atMs <= shownMs);
  }

  /** So much of the run is seen at once. */
  get spanMs(): number {
    const { acts, atMs } = this.link.value;
    let spanMs = SPAN_MS;
    while (spanMs <= Math.max(this.nowMs.value, atMs, acts.at(-1)?.atMs ?? 0)) spanMs *= 2;
    return spanMs;
  }

  /** Another run, from its beginning. */
  open(link: DataLink): void {
    this.nowMs.value = link.atMs;
    this.#begin(link, 0);
  }

  /** Does that now. What was done after this instant is forgotten. */
  act(...given: readonly Omit<Act, 'atMs'>[]): void {
    const atMs = this.stepMs;
    const earlier = this.link.value.acts.filter((each) => each.atMs <= atMs);
    // What it does is to be seen, also by those who stand still, and by whoever opens the address.
    this.nowMs.value = atMs + 2 * STEP_MS;
    this.change([...earlier, ...given.map((each) => ({ ...each, atMs }))], atMs);
  }

  /** The same seed with another list, that differs from `fromMs` on. */
  change(acts: readonly Act[], fromMs: number): void {
    this.#begin({ ...this.link.value, acts }, fromMs);
  }

  lookAt(atMs: number): void {
    this.isPlaying.value = false;
    this.nowMs.value = Math.max(0, onStep(atMs));
    this.#request();
  }

  /** So much real time has gone by. */
  passed(realMs: number): void {
    if (!this.isPlaying.value) return;
    const wantedMs = this.nowMs.value + Math.min(realMs, 100) * this.speed.value;
    // Where nothing is known yet, time waits.
    this.nowMs.value = Math.max(this.nowMs.value, Math.min(wantedMs, this.untilMs.value));
    this.#request();
  }

  /** What an address must say to show this instant of this run. */
  get hash(): string {
    return `#${formatDataLink({ ...this.link.value, atMs: this.stepMs })}`;
  }

  #begin(link: DataLink, knownMs: number): void {
    const until = Math.min(knownMs, this.untilMs.value);
    this.#frames = this.#frames.filter(({ atMs }) => atMs <= until);
    this.#told = this.#told.filter(({ atMs }) => atMs < until);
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

  #hear(message: FromDataWorker): void {
    if (message.run !== this.#run) return;
    if ('error' in message) {
      this.problem.value = `The simulation has stopped: ${message.error}`;
      return;
    }
    this.#frames = [...this.#frames, ...message.frames];
    this.#told = [...this.#told, ...message.told];
    const first = message.untilMs / STEP_MS - message.digests.length;
    for (const [place, digest] of message.digests.entries()) this.#digests[first + place] = digest;
    this.untilMs.value = message.untilMs;
  }
}
