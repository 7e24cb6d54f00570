import { type Signal, signal } from '@preact/signals';
import type { Intervention } from '@quorate/scenarios/core';
import type { Player } from '../../page/player.ts';
import { ViewState } from '../../page/view-state.ts';
import {
  actsOf,
  type ClusterExperiment,
  type ClusterResult,
  linkOf,
  type Roles,
  rolesOf,
} from './cluster-experiment.ts';
import { playerFor } from './shared-player.ts';

/** Playback speeds: slow motion for the first 700 ms after a fault, then real time. */
const SLOW = 0.15;
const FAST = 1;
const SLOW_MS = 700;

/** Drives a cluster experiment: injects the chosen faults, controls playback and computes the result. */
export class ClusterController {
  readonly player: Player;
  readonly viewState: ViewState = new ViewState();
  /** The index of the chosen option. */
  readonly option: Signal<number | undefined> = signal(undefined);
  /** True once playback has reached the end. */
  readonly #isSeen: Signal<boolean> = signal(false);
  readonly #experiment: ClusterExperiment;
  /** The roles before any fault was injected. */
  #roles: Roles | undefined;
  #acts: readonly Intervention[] = [];
  #waits = false;
  #isSlow = false;
  #isAtEnd = false;
  /** The user's own interventions for which playback was last started. */
  #own: readonly Intervention[] | undefined;

  constructor(experiment: ClusterExperiment) {
    this.#experiment = experiment;
    this.player = playerFor(linkOf(experiment));
  }

  /** Starts the animation loop, and returns a function that stops it. */
  open(): () => void {
    let lastMs = performance.now();
    let next = 0;
    const frame = (nowMs: number): void => {
      this.#begin();
      this.player.passed(nowMs - lastMs);
      lastMs = nowMs;
      this.#pace();
      this.#follow();
      this.#stop();
      if (this.player.nowMs.value >= this.#experiment.endsMs) this.#arrive();
      next = requestAnimationFrame(frame);
    };
    next = requestAnimationFrame(frame);
    return () => {
      cancelAnimationFrame(next);
      this.player.isPlaying.value = false;
    };
  }

  /** Restarts the experiment with this option. */
  choose(option: number): void {
    this.option.value = option;
    this.#isSeen.value = false;
    this.#waits = true;
    this.#begin();
  }

  /** Undefined until playback has reached the end, or if the user has changed the run. */
  get result(): ClusterResult | undefined {
    const { player } = this;
    void player.version.value;
    const { beginsMs, endsMs } = this.#experiment;
    const { names, recording } = player;
    const roles = this.#roles;
    if (!this.#isSeen.value || recording.untilMs < endsMs || this.isModified || roles === undefined) return undefined;
    return this.#experiment.read({ recording, names, roles, beginsMs, endsMs });
  }

  /** True if the user has injected a fault of their own, so that the run no longer matches the question. */
  get isModified(): boolean {
    return !this.#waits && this.player.link.value.interventions !== this.#acts;
  }

  /** The latest event since the experiment began. */
  get caption(): string | undefined {
    const { player } = this;
    void player.version.value;
    const last = player.lines.findLast(({ atMs }) => atMs <= player.shownMs);
    return last !== undefined && last.atMs >= this.#experiment.beginsMs ? last.text : undefined;
  }

  /** The URL of the current moment in the Raft simulation. */
  get address(): string {
    return `./${this.player.hash()}`;
  }

  /** Injects the chosen option's faults, as soon as the recording shows which node is the leader. */
  #begin(): void {
    const { player } = this;
    const { beginsMs, endsMs } = this.#experiment;
    if (!this.#waits || player.recording.untilMs < beginsMs) return;
    this.#waits = false;
    this.#roles ??= rolesOf(this.#experiment, player.recording, player.names);
    this.#acts = actsOf(this.#experiment, this.option.value!, this.#roles);
    player.change(this.#acts, beginsMs);
    if (matchMedia('(prefers-reduced-motion: reduce)').matches) player.seek(endsMs);
    else {
      player.seek(beginsMs);
      player.speed.value = SLOW;
      this.#isSlow = true;
      player.play();
    }
  }

  /** Switches between slow motion and real time, unless the user has chosen another speed. */
  #pace(): void {
    const { isPlaying, nowMs, speed } = this.player;
    const { beginsMs, againMs = beginsMs } = this.#experiment;
    const isSlow = [beginsMs, againMs].some((ms) => nowMs.value >= ms && nowMs.value <= ms + SLOW_MS);
    if (!isPlaying.value || isSlow === this.#isSlow) return;
    this.#isSlow = isSlow;
    if (speed.value === (isSlow ? FAST : SLOW)) speed.value = isSlow ? SLOW : FAST;
  }

  /** Starts playback when the user injects a fault, so that its effect is visible. */
  #follow(): void {
    const { player } = this;
    const { interventions } = player.link.value;
    if (this.option.value === undefined || !this.isModified || interventions === this.#own) return;
    this.#own = interventions;
    player.speed.value = SLOW;
    player.play();
  }

  /** Pauses at the end of the experiment. Pressing play there replays it. */
  #stop(): void {
    const { player } = this;
    const { beginsMs, endsMs } = this.#experiment;
    if (player.isPlaying.value && player.nowMs.value >= endsMs && !this.isModified) {
      if (this.#isAtEnd) player.nowMs.value = beginsMs;
      else player.pause();
    }
    this.#isAtEnd = player.nowMs.value >= endsMs;
  }

  #arrive(): void {
    const { player } = this;
    if (this.#isSeen.value || this.option.value === undefined || this.#waits || player.isComputing) return;
    this.#isSeen.value = true;
    player.pause();
    const shownMs = this.result?.shownMs;
    if (shownMs !== undefined) player.seek(shownMs);
  }
}
