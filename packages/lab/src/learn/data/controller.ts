import { type Signal, signal } from '@preact/signals';
import { DataPlayer } from '../../data/player.ts';
import type { Act } from '../../data/run/acts.ts';
import type { Result } from '../experiment.ts';
import { type DataExperiment, SEED } from './data-experiment.ts';

let shared: DataPlayer | undefined;

/** Opens a run in the player that all data experiments share. This replaces the previous run. */
function playerFor({ nodes, copies, beginsMs }: DataExperiment): DataPlayer {
  const link = { seed: SEED, nodes, copies, acts: [], atMs: beginsMs };
  if (shared === undefined) shared = new DataPlayer(new Worker('data-worker.js', { type: 'module' }), link);
  else shared.open(link);
  return shared;
}

/** Drives a data experiment: applies the chosen actions, controls playback and computes the result. */
export class DataController {
  readonly player: DataPlayer;
  /** The index of the chosen option. */
  readonly option: Signal<number | undefined> = signal(undefined);
  /** True once playback has reached the end. */
  readonly #isSeen: Signal<boolean> = signal(false);
  readonly #experiment: DataExperiment;
  #acts: readonly Act[] = [];
  #waits = false;

  constructor(experiment: DataExperiment) {
    this.#experiment = experiment;
    this.player = playerFor(experiment);
  }

  /** Starts the animation loop, and returns a function that stops it. */
  open(): () => void {
    let lastMs = performance.now();
    let next = 0;
    const frame = (nowMs: number): void => {
      this.#begin();
      this.player.passed(nowMs - lastMs);
      lastMs = nowMs;
      this.#arrive();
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
  get result(): Result | undefined {
    const { beginsMs, endsMs } = this.#experiment;
    if (!this.#isSeen.value || this.isModified) return undefined;
    return this.#experiment.read(this.player.between(beginsMs, endsMs));
  }

  /** True if the user has added an action, so that the run no longer matches the question. */
  get isModified(): boolean {
    return !this.#waits && this.player.link.value.acts !== this.#acts;
  }

  /** The latest event since the experiment began. */
  get caption(): string | undefined {
    const last = this.player.events.at(-1);
    return last !== undefined && last.atMs >= this.#experiment.beginsMs ? last.text : undefined;
  }

  /** Applies the chosen option's actions, as soon as the state at `beginsMs` is known. */
  #begin(): void {
    const { player } = this;
    const { beginsMs, endsMs, options } = this.#experiment;
    if (!this.#waits || player.untilMs.value < beginsMs) return;
    this.#waits = false;
    this.#acts = options[this.option.value!]!.act(player.frameAt(beginsMs)!);
    player.nowMs.value = beginsMs;
    player.change(this.#acts, beginsMs);
    if (matchMedia('(prefers-reduced-motion: reduce)').matches) player.seek(endsMs);
    else player.isPlaying.value = true;
  }

  /** Pauses once, at the end of the experiment. The user can play on from there. */
  #arrive(): void {
    const { player } = this;
    const isOver = player.nowMs.value >= this.#experiment.endsMs && !player.isComputing;
    if (this.#isSeen.value || this.option.value === undefined || this.#waits || !isOver) return;
    this.#isSeen.value = true;
    player.isPlaying.value = false;
  }
}
