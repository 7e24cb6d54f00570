import { offAbort, onAbort } from '@quorate/patterns/base';
import { abortError, validateSignal } from '../../protocol/waiting-list.ts';

/** Runs `begin`, and rejects as soon as the signal aborts. The work continues, but its result is ignored. */
export async function unlessAborted<T>(
  what: string,
  signal: AbortSignal | undefined,
  begin: () => Promise<T>,
): Promise<T> {
  const rejection = validateSignal(signal);
  if (rejection !== undefined) throw rejection;
  if (signal?.aborted === true) throw abortError(what, signal, 'not-applied');
  return new Promise<T>((resolve, reject) => {
    const listener = { handleEvent: () => reject(abortError(what, signal, 'not-applied')) };
    onAbort(signal, listener);
    begin()
      .then(resolve, reject)
      .finally(() => offAbort(signal, listener));
  });
}

/** A signal that aborts as soon as any of its sources does. Disposing removes its listeners from the sources. */
export class LinkedSignal implements Disposable {
  readonly #controller: AbortController = new AbortController();
  readonly #sources: readonly AbortSignal[];

  constructor(...sources: readonly (AbortSignal | undefined)[]) {
    this.#sources = sources.filter((source) => source !== undefined);
    for (const source of this.#sources) onAbort(source, this);
    this.handleEvent();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  handleEvent(): void {
    const first = this.#sources.find((source) => source.aborted);
    if (first === undefined) return;
    this[Symbol.dispose]();
    this.#controller.abort(first.reason);
  }

  [Symbol.dispose](): void {
    for (const source of this.#sources) offAbort(source, this);
  }
}
