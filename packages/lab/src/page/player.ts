/**
 * Playback state of the Raft simulation: the run, the current time and the speed. A worker computes the observations.
 */

import { type Signal, signal } from '@preact/signals';
import type { Intervention } from '@quorate/scenarios/core';
import { formatLink, type LabLink } from '../link/lab-link.ts';
import { EventLog, type LogLine } from '../record/event-log.ts';
import { Recording } from '../record/recording.ts';
import { type FromWorker, STEP_MS, type ToWorker } from '../worker/protocol.ts';
import { Minimiser } from './minimiser.ts';

/** Playback speeds, in simulated milliseconds per real millisecond. */
export const SPEEDS = [0.02, 0.05, 0.15, 0.5, 1, 4] as const;
/** How far the worker computes ahead of playback, in real milliseconds. */
const AHEAD_MS = 600;
/** The initial length of the timeline. */
const SPAN_MS = 10_000;
/** How much simulated time is computed at a time while searching for the next event. */
const SEEK_MS = 1000;
/** The interval between redraws while the run is fast-forwarded to its end. */
const HURRY_MS = 250;

/** The later actions that were discarded by an action in the past. */
export interface Discarded {
  readonly acts: readonly Intervention[];
  /** The full list of interventions before the change, and the time from which the new list differs. */
  readonly interventions: readonly Intervention[];
  readonly atMs: number;
  /** How long the cluster had no leader after the first discarded action. */
  readonly leaderlessMs: number | undefined;
  /** The previous entry of the undo stack. */
  readonly before: Discarded | undefined;
}

export class Player {
  readonly link: Signal<LabLink>;
  readonly nowMs: Signal<number>;
  readonly isPlaying: Signal<boolean> = signal(false);
  readonly speed: Signal<number> = signal(0.15);
  readonly problem: Signal<string | undefined> = signal(undefined);
  /** Incremented whenever the recording changes. Components read it to subscribe to the recording. */
  readonly version: Signal<number> = signal(0);
  readonly discarded: Signal<Discarded | undefined> = signal(undefined);
  readonly minimiser: Minimiser = new Minimiser();
  readonly #worker: Worker;
  /** The latest time that has been shown or has an intervention. */
  readonly #reachedMs: Signal<number> = signal(0);
  #recording: Recording = new Recording();
  #eventLog: EventLog;
  #run = 0;
  #requestedMs = 0;
  #wantsEnd = false;
  #wantsNext = false;
  #drawnAtMs = 0;

  constructor(worker: Worker, link: LabLink) {
    this.#worker = worker;
    this.link = signal(link);
    this.nowMs = signal(link.atMs);
    this.#eventLog = new EventLog(namesOf(link));
    worker.addEventListener('message', ({ data }: MessageEvent<FromWorker>) => this.#handle(data));
    worker.addEventListener('error', ({ message }) => {
      this.problem.value = `The simulation could not be started: ${message}`;
    });
    this.open(link);
  }

  get recording(): Recording {
    return this.#recording;
  }

  get lines(): readonly LogLine[] {
    return this.#eventLog.lines;
  }

  /** Why writes are unavailable at the displayed time, or undefined if there is a quorum. */
  get quorumProblem(): string | undefined {
    void this.version.value;
    const { lines, shownMs } = this;
    const last = lines.findLast(({ atMs, isMajority }) => isMajority !== undefined && atMs <= shownMs);
    return last?.isMajority === false ? last.text : undefined;
  }

  /** Returns how long the cluster had been without a leader at the first election between these times. */
  leaderlessMs(fromMs: number, toMs: number): number | undefined {
    return this.lines.find(({ atMs, leaderlessMs }) => leaderlessMs !== undefined && atMs > fromMs && atMs <= toMs)
      ?.leaderlessMs;
  }

  get names(): readonly string[] {
    return namesOf(this.link.value);
  }

  /** The latest time that can be shown: the planned duration, or the actual end once the run is over. */
  get endMs(): number {
    return this.#recording.isOver ? this.#recording.untilMs : this.link.value.seconds * 1000;
  }

  /** The length of the timeline: ten seconds at first, doubling whenever its end is reached. */
  get spanMs(): number {
    if (this.#recording.isOver) return this.endMs;
    let spanMs = SPAN_MS;
    while (spanMs < this.#reachedMs.value) spanMs *= 2;
    return Math.min(spanMs, this.endMs);
  }

  /** Call when the slider is released. Extends the timeline if the slider is at its end. */
  releaseSlider(): void {
    if (this.nowMs.value >= this.spanMs) this.#reachedMs.value = this.nowMs.value + STEP_MS;
  }

  /** True while the worker has not reached the current time. */
  get isComputing(): boolean {
    return !this.#recording.isOver && this.nowMs.value > this.#recording.untilMs;
  }

  /** The time to draw: the current time, or the latest computed one while the worker catches up. */
  get shownMs(): number {
    return this.isComputing ? this.#recording.untilMs : this.nowMs.value;
  }

  /** Replaces the current run. */
  open(link: LabLink): void {
    this.link.value = link;
    this.nowMs.value = link.atMs;
    this.#reachedMs.value = Math.max(link.atMs, ...link.interventions.map(({ atMs }) => atMs));
    this.#begin(new Recording());
  }

  /** Whether the current time is before the end of the faults, after which the simulation ignores interventions. */
  get acceptsInterventions(): boolean {
    void this.version.value;
    const healed = this.#recording.all.findLast(({ kind }) => kind === 'healed');
    const plannedMs = this.link.value.rule === undefined ? this.link.value.seconds * 1000 : this.endMs;
    return this.stepMs < (healed?.atMs ?? plannedMs);
  }

  /** Adds an intervention at the current time, and discards any later ones. */
  intervene(kind: Intervention['kind'], node: string): void {
    if (!this.acceptsInterventions) return;
    const atMs = this.#settled();
    const { interventions } = this.link.value;
    const earlier = interventions.filter((each) => each.atMs <= atMs);
    const acts = interventions.slice(earlier.length);
    const leaderlessMs = this.leaderlessMs(acts[0]?.atMs ?? 0, Number.POSITIVE_INFINITY);
    const before = this.discarded.value;
    this.change([...earlier, { atMs, kind, node }], atMs);
    if (acts.length > 0) this.discarded.value = { acts, interventions, atMs, leaderlessMs, before };
    // Advance one step, so that the effect is visible while paused.
    if (!this.isPlaying.value) this.seek(atMs + STEP_MS);
  }

  /** Undoes the last action in the past, and restores the actions that it discarded. */
  undo(): void {
    const discarded = this.discarded.value;
    if (discarded === undefined) return;
    this.change(discarded.interventions, discarded.atMs);
    this.discarded.value = discarded.before;
  }

  /** Reruns the same seed with different interventions. The run must be unchanged before `fromMs`. */
  change(interventions: readonly Intervention[], fromMs: number): void {
    this.link.value = { ...this.link.value, interventions };
    this.#begin(this.#recording.until(fromMs));
  }

  /**
   * Reruns the same seed without these random faults. It starts from the beginning, because the whole run depends on
   * the list of faults.
   */
  skipFaults(without: readonly number[]): void {
    this.open({ ...this.link.value, without, atMs: 0 });
    this.seekToEnd();
  }

  /** Pauses and seeks to `atMs`. */
  seek(atMs: number): void {
    this.isPlaying.value = false;
    this.#wantsNext = false;
    // Do not round the time of a violation, because the violation may not be visible at either neighbouring step.
    const isExact = atMs === this.#recording.broken?.atMs;
    this.nowMs.value = isExact ? atMs : Math.min(this.endMs, Math.max(0, Math.round(atMs / STEP_MS) * STEP_MS));
    this.#request();
  }

  /** Seeks to the previous event. */
  toPrevious(): void {
    const isBefore = ({ atMs }: LogLine): boolean => stepAfter(atMs) < this.nowMs.value;
    this.seek(stepAfter(this.lines.findLast(isBefore)?.atMs ?? 0));
  }

  /** Seeks to the next event, computing more of the run if necessary. */
  toNext(): void {
    const next = this.lines.find(({ atMs }) => stepAfter(atMs) > this.nowMs.value);
    if (next !== undefined || this.#recording.isOver) {
      this.seek(next === undefined ? this.endMs : stepAfter(next.atMs));
      return;
    }
    this.isPlaying.value = false;
    this.#wantsNext = true;
    this.#post({ kind: 'advance', untilMs: this.#recording.untilMs + SEEK_MS });
  }

  /** Runs to the end, then seeks to the first violation or, if there is none, to the end. */
  seekToEnd(): void {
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

  /** Advances playback by `realMs` of real time. */
  passed(realMs: number): void {
    if (!this.isPlaying.value) return;
    const wantedMs = this.nowMs.value + Math.min(realMs, 100) * this.speed.value;
    // Do not run ahead of the worker.
    this.nowMs.value = Math.max(this.nowMs.value, Math.min(wantedMs, this.#recording.untilMs));
    if (this.nowMs.value >= this.endMs) this.isPlaying.value = false;
    this.#request();
  }

  /** Returns the URL fragment that reproduces this run at the current time. */
  hash(): string {
    return `#${formatLink({ ...this.link.value, atMs: this.stepMs })}`;
  }

  /** The current time, rounded down to a step. Digests and interventions exist only at steps. */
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
    this.seek(stepAfter(this.#recording.broken?.atMs ?? this.endMs));
  }

  /** Restarts the run in the worker, which does not resend the observations in `known`. */
  #begin(known: Recording): void {
    this.minimiser.stop();
    this.#run += 1;
    this.#requestedMs = 0;
    this.#wantsEnd = false;
    this.#wantsNext = false;
    this.discarded.value = undefined;
    this.#recording = known;
    this.#eventLog = new EventLog(this.names);
    for (const observation of known.all) this.#eventLog.handle(observation);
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

  #handle(message: FromWorker): void {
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
    for (const observation of message.observations) this.#eventLog.handle(observation);
    this.#recording.isOver = message.isOver;
    // A link may have any time.
    if (message.isOver) this.nowMs.value = Math.min(this.nowMs.value, this.endMs);
    if (this.#wantsNext) this.toNext();
    // Redraw less often while fast-forwarding, because drawing would slow the run down.
    const hurries = this.#wantsEnd && !message.isOver && performance.now() - this.#drawnAtMs < HURRY_MS;
    this.#showEnd();
    if (hurries) return;
    this.#drawnAtMs = performance.now();
    this.version.value += 1;
  }
}

/** Rounds up to the first step at which an event is visible. */
const stepAfter = (atMs: number): number => Math.ceil(atMs / STEP_MS) * STEP_MS;

export function namesOf({ nodes }: LabLink): string[] {
  return Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
}
