/** The state of the check of the current history. */
import { type Signal, signal } from '@preact/signals';
import type { CheckOutcome, Progress } from './check.ts';
import type { FromChecker } from './worker.ts';

export type CheckState =
  | { readonly kind: 'nothing' }
  | { readonly kind: 'busy'; readonly name: string; readonly bytes: number; readonly progress: Progress | undefined }
  | { readonly kind: 'judged'; readonly name: string; readonly judged: CheckOutcome; readonly tookMs: number }
  | { readonly kind: 'problem'; readonly name: string; readonly problem: string };

export class HistoryChecker {
  readonly state: Signal<CheckState> = signal({ kind: 'nothing' });
  #worker: Worker | undefined;

  /** Starts checking a file, and cancels any earlier check. */
  open(name: string, file: Blob): void {
    this.#worker?.terminate();
    const startedMs = performance.now();
    const busy = { kind: 'busy', name, bytes: file.size } as const;
    const worker = new Worker('histories-worker.js', { type: 'module' });
    this.#worker = worker;
    this.state.value = { ...busy, progress: undefined };
    worker.addEventListener('message', ({ data }: MessageEvent<FromChecker>) => {
      if (this.#worker !== worker) return;
      if ('progress' in data) this.state.value = { ...busy, progress: data.progress };
      else if ('problem' in data) this.#end({ kind: 'problem', name, problem: data.problem });
      else this.#end({ kind: 'judged', name, judged: data.judged, tookMs: performance.now() - startedMs });
    });
    worker.addEventListener('error', ({ message }) =>
      this.#end({ kind: 'problem', name, problem: `the check failed: ${message}` }),
    );
    worker.postMessage(file);
  }

  openFirst(files: FileList | null | undefined): void {
    const file = files?.[0];
    if (file !== undefined) this.open(file.name, file);
  }

  stop(): void {
    const { value } = this.state;
    if (value.kind === 'busy')
      this.#end({ kind: 'problem', name: value.name, problem: 'the check was stopped before it finished' });
  }

  #end(state: CheckState): void {
    this.#worker?.terminate();
    this.#worker = undefined;
    this.state.value = state;
  }
}
