/**
 * Lets a run that is written as one async function be executed in steps. The run advances to the allowed time and then
 * waits. Where it pauses has no effect on the result.
 */
import type { RunOptions, World } from '@quorate/sim/world';
import type { Intervention, Interventions } from './intervention.ts';

export class RunStepper {
  readonly #world: World;
  readonly #interventions: Interventions;
  /** Pending interventions, ordered by time. */
  readonly #pending: Intervention[];
  #allowedMs = 0;
  #resume: (() => void) | undefined;
  #hasStopped: (() => void) | undefined;

  constructor(world: World, interventions: Interventions, list: readonly Intervention[]) {
    this.#world = world;
    this.#interventions = interventions;
    this.#pending = list.toSorted((a, b) => a.atMs - b.atMs);
  }

  get nowMs(): number {
    return this.#world.nowMs;
  }

  get allowedMs(): number {
    return this.#allowedMs;
  }

  // Methods for the code that steps the run.

  /** Lets the run advance to `untilMs`. Resolves when it pauses there, and never if it ends earlier. */
  allow(untilMs: number): Promise<void> {
    this.#allowedMs = untilMs;
    const { promise: stopped, resolve } = Promise.withResolvers<void>();
    this.#hasStopped = resolve;
    const resume = this.#resume;
    this.#resume = undefined;
    resume?.();
    return stopped;
  }

  /** Schedules an intervention, after any others at the same time. */
  add(intervention: Intervention): void {
    const index = this.#pending.findIndex(({ atMs }) => atMs > intervention.atMs);
    this.#pending.splice(index === -1 ? this.#pending.length : index, 0, intervention);
  }

  // Methods for the run itself.

  /** Like `world.run`, but pauses at the allowed time and applies interventions. */
  async run({ until, forMs }: Required<Pick<RunOptions, 'forMs'>> & Pick<RunOptions, 'until'>): Promise<void> {
    const world = this.#world;
    const endMs = world.nowMs + forMs;
    for (;;) {
      const next = this.#pending[0];
      const stopMs = Math.min(endMs, this.#allowedMs, next?.atMs ?? endMs);
      if (stopMs > world.nowMs) {
        const { reason } = await world.run({ ...(until && { until }), forMs: stopMs - world.nowMs });
        if (reason === 'until') return;
      }
      if (stopMs >= endMs) return;
      if (stopMs >= this.#allowedMs) await this.#pause();
      else await this.#intervene(next!);
    }
  }

  /** Discards all pending interventions. */
  clearInterventions(): void {
    this.#pending.length = 0;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      this.#resume = resolve;
      this.#hasStopped?.();
    });
  }

  async #intervene(next: Intervention): Promise<void> {
    const world = this.#world;
    // Move the clock to the time of the intervention. No event is due before then, but `world.run` with an `until`
    // condition leaves the clock at the last event.
    if (next.atMs > world.nowMs) await world.run({ forMs: next.atMs - world.nowMs });
    this.#pending.shift();
    this.#interventions.execute(next);
  }
}
