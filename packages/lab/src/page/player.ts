/** The time of the page: which run is looked at, at which instant, and how fast it goes by. What is to be seen comes from the worker. */

import { type Signal, signal } from '@preact/signals';
import type { Intervention } from '@quorate/scenarios/core';
import { formatLink, type LabLink } from '../link/lab-link.ts';
import { Recording } from '../record/recording.ts';
import { type Sentence, Story } from '../record/story.ts';
import { type FromWorker, STEP_MS, type ToWorker } from '../worker/protocol.ts';
import { Minimiser } from './minimiser.ts';

/** Simulated milliseconds per millisecond. */
export const SPEEDS = [0.02, 0.05, 0.15, 0.5, 1, 4] as const;
/** So much is computed ahead of what is shown, in real milliseconds. */
const AHEAD_MS = 600;
/** What is seen of a run at its beginning. */
const SPAN_MS = 10_000;
/** So far the run goes on at once to find the next event. */
const SEEK_MS = 1000;
/** Between two pictures of a run that hurries to its end. */
const HURRY_MS = 250;

/** What somebody who acted in the past has made undone. */
export interface Forgotten {
  readonly acts: readonly Intervention[];
  /** All that had been done, and from where on it differs. */
  readonly interventions: readonly Intervention[];
  readonly atMs: number;
  /** How long there was no leader after the first of these acts. */
  readonly leaderlessMs: number | undefined;
  /** What had been made undone before that. */
  readonly before: Forgotten | undefined;
}

export class Player {
  readonly link: Signal<LabLink>;
  readonly nowMs: Signal<number>;
  readonly isPlaying: Signal<boolean> = signal(false);
  readonly speed: Signal<number> = signal(0.15);
  readonly problem: Signal<string | undefined> = signal(undefined);
  /** Counts what has been added to the recording: whoever draws from it reads this first. */
  readonly version: Signal<number> = signal(0);
  readonly forgotten: Signal<Forgotten | undefined> = signal(undefined);
  readonly minimiser: Minimiser = new Minimiser();
  readonly #worker: Worker;
  /** The furthest instant that has been looked at, or at which something was done. */
  readonly #reachedMs: Signal<number> = signal(0);
  #recording: Recording = new Recording();
  #story: Story;
  #run = 0;
  #requestedMs = 0;
  #wantsEnd = false;
  #wantsNext = false;
  #drawnAtMs = 0;

  constructor(worker: Worker, link: LabLink) {
    this.#worker = worker;
    this.link = signal(link);
    this.nowMs = signal(link.atMs);
    this.#story = new Story(namesOf(link));
    worker.addEventListener('message', ({ data }: MessageEvent<FromWorker>) => this.#hear(data));
    worker.addEventListener('error', ({ message }) => {
      this.problem.value = `The simulation could not be started: ${message}`;
    });
    this.open(link);
  }

  get recording(): Recording {
    return this.#recording;
  }

  get sentences(): readonly Sentence[] {
    return this.#story.sentences;
  }

  /** Why nothing new can be written at the instant that is shown. */
  get obstacle(): string | undefined {
    void this.version.value;
    const { sentences, shownMs } = this;
    const last = sentences.findLast(({ atMs, isMajority }) => isMajority !== undefined && atMs <= shownMs);
    return last?.isMajority === false ? last.text : undefined;
  }

  /** How long no majority had a leader, until the first that was elected between these instants. */
  leaderlessMs(fromMs: number, toMs: number): number | undefined {
    return this.sentences.find(({ atMs, leaderlessMs }) => leaderlessMs !== undefined && atMs > fromMs && atMs <= toMs)
      ?.leaderlessMs;
  }

  get names(): readonly string[] {
    return namesOf(this.link.value);
  }

  /** As far as can be looked at: the end of the run once it is known. */
  get endMs(): number {
    return this.#recording.isOver ? this.#recording.untilMs : this.link.value.seconds * 1000;
  }

  /** So much of the run is seen at once: its first ten seconds, and twice as much each time that somebody has come to the end of it. */
  get spanMs(): number {
    if (this.#recording.isOver) return this.endMs;
    let spanMs = SPAN_MS;
    while (spanMs < this.#reachedMs.value) spanMs *= 2;
    return Math.min(spanMs, this.endMs);
  }

  /** Whoever has dragged time to the edge of what is seen sees more from there on. */
  letGo(): void {
    if (this.nowMs.value >= this.spanMs) this.#reachedMs.value = this.nowMs.value + STEP_MS;
  }

  /** The worker has not come so far yet. */
  get isComputing(): boolean {
    return !this.#recording.isOver && this.nowMs.value > this.#recording.untilMs;
  }

  /** The instant that can be drawn: on the way to one that is still computed, the last that is known. */
  get shownMs(): number {
    return this.isComputing ? this.#recording.untilMs : this.nowMs.value;
  }

  /** Another run, from its beginning. */
  open(link: LabLink): void {
    this.link.value = link;
    this.nowMs.value = link.atMs;
    this.#reachedMs.value = Math.max(link.atMs, ...link.interventions.map(({ atMs }) => atMs));
    this.#begin(new Recording());
  }

  /** Does that now. What was done after this instant is forgotten: from here the run goes another way. */
  intervene(kind: Intervention['kind'], node: string): void {
    const atMs = this.#settled();
    const { interventions } = this.link.value;
    const earlier = interventions.filter((each) => each.atMs <= atMs);
    const acts = interventions.slice(earlier.length);
    const leaderlessMs = this.leaderlessMs(acts[0]?.atMs ?? 0, Number.POSITIVE_INFINITY);
    const before = this.forgotten.value;
    this.change([...earlier, { atMs, kind, node }], atMs);
    if (acts.length > 0) this.forgotten.value = { acts, interventions, atMs, leaderlessMs, before };
    // It is to be seen, also by those who stand still.
    if (!this.isPlaying.value) this.lookAt(atMs + STEP_MS);
  }

  /** Takes back the last act in the past, and offers to take back the one before it. */
  undo(): void {
    const forgotten = this.forgotten.value;
    if (forgotten === undefined) return;
    this.change(forgotten.interventions, forgotten.atMs);
    this.forgotten.value = forgotten.before;
  }

  /** The same seed with another list, that differs from `fromMs` on. */
  change(interventions: readonly Intervention[], fromMs: number): void {
    this.link.value = { ...this.link.value, interventions };
    this.#begin(this.#recording.until(fromMs));
  }

  /** The same seed without these of the faults that it draws. All that happens depends on the whole list: it is run from its beginning, and judged again. */
  leaveOut(without: readonly number[]): void {
    this.open({ ...this.link.value, without, atMs: 0 });
    this.lookAtEnd();
  }

  /** Shows that instant, and stands still. */
  lookAt(atMs: number): void {
    this.isPlaying.value = false;
    this.#wantsNext = false;
    // A promise breaks between two steps: at the one before nothing is broken yet, and at the next all is repaired.
    const isExact = atMs === this.#recording.broken?.atMs;
    this.nowMs.value = isExact ? atMs : Math.min(this.endMs, Math.max(0, Math.round(atMs / STEP_MS) * STEP_MS));
    this.#request();
  }

  /** Shows what was told last before this instant. */
  toPrevious(): void {
    const isBefore = ({ atMs }: Sentence): boolean => stepAfter(atMs) < this.nowMs.value;
    this.lookAt(stepAfter(this.sentences.findLast(isBefore)?.atMs ?? 0));
  }

  /** Shows what is told next. Until there is something, the run goes on. */
  toNext(): void {
    const next = this.sentences.find(({ atMs }) => stepAfter(atMs) > this.nowMs.value);
    if (next !== undefined || this.#recording.isOver) {
      this.lookAt(next === undefined ? this.endMs : stepAfter(next.atMs));
      return;
    }
    this.isPlaying.value = false;
    this.#wantsNext = true;
    this.#post({ kind: 'advance', untilMs: this.#recording.untilMs + SEEK_MS });
  }

  /** Lets the run come to its end, and shows what was found: the first broken promise, or else how all went well. */
  lookAtEnd(): void {
    this.isPlaying.value = false;
    this.#wantsEnd = true;
    this.#post({ kind: 'advance', untilMs: Number.POSITIVE_INFINITY });
    this.#showEnd();
  }

  play(): void {
    if (this.nowMs.value >= this.endMs) this.nowMs.value = 0;
    this.#wantsNext = false;
    this.isPlaying.value = true;
  }

  pause(): void {
    this.isPlaying.value = false;
    this.#settled();
  }

  /** So much real time has gone by. */
  passed(realMs: number): void {
    if (!this.isPlaying.value) return;
    const wantedMs = this.nowMs.value + Math.min(realMs, 100) * this.speed.value;
    // Where nothing is known yet, time waits.
    this.nowMs.value = Math.max(this.nowMs.value, Math.min(wantedMs, this.#recording.untilMs));
    if (this.nowMs.value >= this.endMs) this.isPlaying.value = false;
    this.#request();
  }

  /** What an address must say to show this instant of this run. */
  hash(): string {
    return `#${formatLink({ ...this.link.value, atMs: this.stepMs })}`;
  }

  /** The instant of the last step: a digest and a place to intervene are there. */
  get stepMs(): number {
    return Math.floor(this.nowMs.value / STEP_MS + 1e-6) * STEP_MS;
  }

  #settled(): number {
    this.nowMs.value = this.stepMs;
    return this.nowMs.value;
  }

  #showEnd(): void {
    if (!this.#wantsEnd || !this.#recording.isOver) return;
    this.#wantsEnd = false;
    this.lookAt(stepAfter(this.#recording.broken?.atMs ?? this.endMs));
  }

  /** Begins the run again. What is known of it need not be sent again. */
  #begin(known: Recording): void {
    this.minimiser.stop();
    this.#run += 1;
    this.#requestedMs = 0;
    this.#wantsEnd = false;
    this.#wantsNext = false;
    this.forgotten.value = undefined;
    this.#recording = known;
    this.#story = new Story(this.names);
    for (const observation of known.all) this.#story.hear(observation);
    this.problem.value = undefined;
    this.version.value += 1;
    this.#post({
      kind: 'begin',
      run: this.#run,
      link: this.link.value,
      known: known.all.length,
      knownMs: known.untilMs,
    });
    this.#request();
  }

  #request(): void {
    this.#reachedMs.value = Math.max(this.#reachedMs.value, this.nowMs.value);
    const untilMs = Math.ceil((this.nowMs.value + AHEAD_MS * this.speed.value) / 100) * 100;
    if (untilMs <= this.#requestedMs) return;
    this.#requestedMs = untilMs;
    this.#post({ kind: 'advance', untilMs });
  }

  #post(message: ToWorker): void {
    this.#worker.postMessage(message);
  }

  #hear(message: FromWorker): void {
    if (message.run !== this.#run) return;
    if ('error' in message) {
      this.problem.value = `The simulation has stopped: ${message.error}`;
      return;
    }
    const known = this.#recording.untilMs;
    this.#recording.add(
      message.observations,
      message.steps.filter(({ atMs }) => atMs > known),
    );
    for (const observation of message.observations) this.#story.hear(observation);
    this.#recording.isOver = message.isOver;
    if (this.#wantsNext) this.toNext();
    // On the way to the end nobody looks closely, and drawing would hold it up.
    const hurries = this.#wantsEnd && !message.isOver && performance.now() - this.#drawnAtMs < HURRY_MS;
    this.#showEnd();
    if (hurries) return;
    this.#drawnAtMs = performance.now();
    this.version.value += 1;
  }
}

/** The first step at which that is to be seen. */
const stepAfter = (atMs: number): number => Math.ceil(atMs / STEP_MS) * STEP_MS;

export function namesOf({ nodes }: LabLink): string[] {
  return Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
}
