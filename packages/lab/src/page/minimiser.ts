import { type Signal, signal } from '@preact/signals';
import type { LabLink } from '../link/lab-link.ts';
import type { Minimise, MinimiseProgress } from '../worker/protocol.ts';

export type Search =
  | { readonly kind: 'idle' }
  | { readonly kind: 'busy'; readonly fewer: MinimiseProgress | undefined }
  | { readonly kind: 'failed'; readonly problem: string };

type Heard = MinimiseProgress | { readonly problem: string };

/** Minimises the faults of a failing run in a separate worker, so that the displayed run is not affected. */
export class Minimiser {
  readonly search: Signal<Search> = signal({ kind: 'idle' });
  #worker: Worker | undefined;

  /** Starts the search. `found` receives the indexes of the faults that are not needed for the violation. */
  start(link: LabLink, found: (without: readonly number[]) => void): void {
    this.stop();
    const worker = new Worker('worker.js', { type: 'module' });
    this.#worker = worker;
    this.search.value = { kind: 'busy', fewer: undefined };
    worker.addEventListener('message', ({ data }: MessageEvent<Heard>) => {
      if (this.#worker !== worker) return;
      if ('problem' in data) this.#end({ kind: 'failed', problem: data.problem });
      else if (data.without === undefined) this.search.value = { kind: 'busy', fewer: data };
      else {
        this.stop();
        found(data.without);
      }
    });
    worker.addEventListener('error', ({ message }) => this.#end({ kind: 'failed', problem: message }));
    worker.postMessage({ kind: 'minimise', link } satisfies Minimise);
  }

  stop(): void {
    this.#end({ kind: 'idle' });
  }

  #end(search: Search): void {
    this.#worker?.terminate();
    this.#worker = undefined;
    this.search.value = search;
  }
}
