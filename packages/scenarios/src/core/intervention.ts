/**
 * Manual actions on a running cluster. Unlike faults, they last until undone: `start` undoes `kill` or `crash`,
 * `resume` undoes `pause`, and `mend` undoes `cut`. They are plain data, so the seed and the list reproduce a run.
 */
import type { World } from '@quorate/sim/world';

export const INTERVENTIONS = ['kill', 'crash', 'start', 'pause', 'resume', 'cut', 'mend'] as const;

export interface Intervention {
  /** Simulated time. All events up to this time happen first. */
  readonly atMs: number;
  /** `kill` ends the process, `crash` simulates a power failure, and `cut` isolates the machine from the network. */
  readonly kind: (typeof INTERVENTIONS)[number];
  readonly node: string;
}

/** Applies interventions to a world, between two events. */
export class Interventions {
  readonly #world: World;
  readonly #cuts = new Map<string, Disposable>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Applies one intervention. A redundant one is ignored, so that a list stays valid when entries are removed. */
  execute({ kind, node }: Intervention): void {
    const machine = this.#world.node(node);
    switch (kind) {
      case 'kill':
        if (machine.isRunning) machine.kill();
        return;
      case 'crash':
        if (machine.isRunning) machine.crash();
        return;
      case 'start':
        if (!machine.isRunning) machine.start();
        return;
      case 'pause':
        if (machine.isRunning && !machine.isPaused) machine.pause();
        return;
      case 'resume':
        if (machine.isPaused) machine.resume();
        return;
      case 'cut':
        if (!this.#cuts.has(node)) this.#cuts.set(node, this.#world.net.unplug(node));
        return;
      case 'mend':
        this.#cuts.get(node)?.[Symbol.dispose]();
        this.#cuts.delete(node);
        return;
    }
  }
}
