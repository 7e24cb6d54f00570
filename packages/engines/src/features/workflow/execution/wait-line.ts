/**
 * The steps that one limit has refused in this process. They keep their durable delays, so losing a line is harmless.
 */
import type { WorkflowCallId } from '@quorate/patterns/transactions';
import type { RunStore } from '../storage/run-store.ts';

/** A longer line does not remember further steps. */
const LENGTH_MAX = 100_000;

export interface WaitingStep {
  /** Identifies its run and its call. */
  readonly key: string;
  readonly store: RunStore;
  readonly jobId: string;
  readonly call: WorkflowCallId;
  /** When it was first refused, by any worker. */
  readonly sinceMs: number;
  /** When it tries again by itself, possibly on another worker. */
  readonly untilMs: number;
  /** How often its run was not waiting when it was to be woken. */
  readonly misses?: number;
}

export class WaitLine {
  /** The longest-waiting step first. */
  #steps: WaitingStep[] = [];
  readonly #byKey = new Map<string, WaitingStep>();

  get length(): number {
    return this.#steps.length;
  }

  /** Returns the number of steps that have waited since `sinceMs` or longer. */
  countAhead(sinceMs: number): number {
    let low = 0;
    let high = this.#steps.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#steps[middle]!.sinceMs <= sinceMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  add(step: WaitingStep): void {
    if (this.length >= LENGTH_MAX || this.#byKey.has(step.key)) return;
    this.#steps.splice(this.countAhead(step.sinceMs), 0, step);
    this.#byKey.set(step.key, step);
  }

  delete(key: string): void {
    const step = this.#byKey.get(key);
    if (step === undefined) return;
    this.#byKey.delete(key);
    this.#steps.splice(this.#steps.indexOf(step, this.countAhead(step.sinceMs - 1)), 1);
  }

  /** Removes and returns the longest-waiting step. */
  shift(): WaitingStep | undefined {
    const step = this.#steps.shift();
    if (step !== undefined) this.#byKey.delete(step.key);
    return step;
  }

  /** Forgets the steps whose delay has ended. */
  sweep(nowMs: number): void {
    for (const { key, untilMs } of this.#steps) if (untilMs <= nowMs) this.#byKey.delete(key);
    if (this.#byKey.size < this.length) this.#steps = this.#steps.filter(({ key }) => this.#byKey.has(key));
  }
}
