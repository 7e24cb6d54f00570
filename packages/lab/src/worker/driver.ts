import type { CoreObservation } from '@quorate/scenarios/core';
import { CoreRun } from '@quorate/scenarios/core';
import { seedOptionsOf } from '../link/seed-options.ts';
import { DRAINED } from './drained.ts';
import { type FromWorker, STEP_MS, type Step, type ToWorker } from './protocol.ts';

/** Simulated time per batch of observations sent to the page. */
const SLICE_MS = 200;
/**
 * The part of a run that the page already has is replayed in strides of this length, so that the worker can still be
 * interrupted.
 */
const STRIDE_MS = 2000;

/** Runs the simulation in the worker, step by step, and sends its observations to the page. */
export class Driver {
  readonly #send: (message: FromWorker) => void;
  #current: Driven | undefined;

  constructor(send: (message: FromWorker) => void) {
    this.#send = send;
  }

  handle(message: ToWorker): void {
    if (message.kind === 'advance') {
      void this.#current?.advance(message.untilMs);
      return;
    }
    this.#current?.abandon();
    this.#current = new Driven(message, this.#send);
  }
}

class Driven {
  readonly #number: number;
  readonly #run: CoreRun;
  readonly #knownMs: number;
  readonly #send: (message: FromWorker) => void;
  #observations: CoreObservation[] = [];
  #steps: Step[] = [];
  #seen = 0;
  #untilMs = 0;
  #isBusy = false;
  #isAbandoned = false;

  constructor(
    { run, link, known, knownMs }: Extract<ToWorker, { kind: 'begin' }>,
    send: (message: FromWorker) => void,
  ) {
    this.#number = run;
    this.#send = send;
    this.#knownMs = knownMs;
    this.#run = new CoreRun({
      ...seedOptionsOf(link),
      world: DRAINED,
      onObservation: (observation) => {
        this.#seen += 1;
        if (this.#seen > known) this.#observations.push(observation);
      },
    });
  }

  abandon(): void {
    this.#isAbandoned = true;
  }

  async advance(untilMs: number): Promise<void> {
    this.#untilMs = Math.max(this.#untilMs, untilMs);
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      await this.#go();
    } catch (error) {
      this.#send({ run: this.#number, error: error instanceof Error ? error.message : String(error) });
    }
    this.#isBusy = false;
  }

  async #go(): Promise<void> {
    const run = this.#run;
    while (!this.#isAbandoned && !run.isOver && run.nowMs < this.#untilMs) {
      if (run.nowMs < this.#knownMs) {
        await run.advanceTo(Math.min(this.#knownMs, run.nowMs + STRIDE_MS));
        continue;
      }
      await run.advanceTo(run.nowMs + STEP_MS);
      this.#steps.push({ atMs: run.nowMs, digest: run.digest, seen: this.#seen });
      if (this.#steps.length * STEP_MS >= SLICE_MS || run.isOver || run.nowMs >= this.#untilMs) this.#flush();
    }
  }

  #flush(): void {
    if (this.#isAbandoned) return;
    const [observations, steps] = [this.#observations, this.#steps];
    this.#observations = [];
    this.#steps = [];
    this.#send({ run: this.#number, observations, steps, isOver: this.#run.isOver });
  }
}
