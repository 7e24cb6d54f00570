import { DRAINED } from '../worker/drained.ts';
import type { FromDataWorker, ToDataWorker } from './protocol.ts';
import { DataRun } from './run/data-run.ts';

/** Simulated time per batch. Between batches the worker sends its results and can receive new requests. */
const SLICE_MS = 500;

/** Runs the simulation in the worker, and sends the resulting frames to the page. */
export class DataDriver {
  readonly #send: (message: FromDataWorker) => void;
  #begun: (ToDataWorker & { readonly kind: 'begin' }) | undefined;
  #run: DataRun | undefined;
  #untilMs = 0;
  #isBusy = false;

  constructor(send: (message: FromDataWorker) => void) {
    this.#send = send;
  }

  handle(message: ToDataWorker): void {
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
        const { frames, events, digests } = await run.advanceTo(run.nowMs + SLICE_MS);
        if (run === this.#run && run.nowMs >= knownMs)
          this.#send({
            run: number,
            untilMs: run.nowMs,
            frames: frames.filter(({ atMs }) => atMs > knownMs),
            // Include events at exactly `knownMs`, because an action added at that time is new to the page.
            events: events.filter(({ atMs }) => atMs >= knownMs),
            digests,
          });
      } catch (error) {
        this.#run = undefined;
        this.#send({ run: number, error: error instanceof Error ? error.message : String(error) });
      }
    }
    this.#isBusy = false;
  }
}
