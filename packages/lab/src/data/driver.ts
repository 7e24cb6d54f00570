import { DRAINED } from '../worker/drained.ts';
import type { FromDataWorker, ToDataWorker } from './protocol.ts';
import { DataRun } from './run/data-run.ts';

/** After so much simulated time the page gets what there is, and the worker hears whether it is to do something else. */
const SLICE_MS = 500;

/** Runs what the page asks for, and tells it what is to be seen. */
export class DataDriver {
  readonly #tell: (message: FromDataWorker) => void;
  #begun: (ToDataWorker & { readonly kind: 'begin' }) | undefined;
  #run: DataRun | undefined;
  #untilMs = 0;
  #isBusy = false;

  constructor(tell: (message: FromDataWorker) => void) {
    this.#tell = tell;
  }

  hear(message: ToDataWorker): void {
    if (message.kind === 'begin') {
      this.#begun = message;
      this.#run = new DataRun({ ...message.link, world: DRAINED });
      this.#untilMs = 0;
    } else this.#untilMs = Math.max(this.#untilMs, message.untilMs);
    if (!this.#isBusy) void this.#go();
  }

  async #go(): Promise<void> {
    this.#isBusy = true;
    for (let run = this.#run; run !== undefined && run.nowMs < this.#untilMs; run = this.#run) {
      const { run: number, knownMs } = this.#begun!;
      try {
        const { frames, told, digests } = await run.advanceTo(run.nowMs + SLICE_MS);
        if (run === this.#run && run.nowMs >= knownMs)
          this.#tell({
            run: number,
            untilMs: run.nowMs,
            frames: frames.filter(({ atMs }) => atMs > knownMs),
            // What is done at that instant is new.
            told: told.filter(({ atMs }) => atMs >= knownMs),
            digests,
          });
      } catch (error) {
        this.#run = undefined;
        this.#tell({ run: number, error: error instanceof Error ? error.message : String(error) });
      }
    }
    this.#isBusy = false;
  }
}
