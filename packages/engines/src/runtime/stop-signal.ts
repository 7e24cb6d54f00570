import { offAbort, onAbort } from '@quorate/patterns/base';
import type { Context } from './context.ts';

/** The option of everything that runs in the background. */
export interface StopOptions {
  /** Stops it, exactly as disposing of it does. */
  readonly signal?: AbortSignal | undefined;
}

/** Disposes of `handle` when `signal` aborts, or now if it has. The listener is removed when the coordinator closes. */
export function stopOnAbort<Handle extends AsyncDisposable>(
  { shutdown }: Context<unknown>,
  signal: AbortSignal | undefined,
  handle: Handle,
): Handle {
  if (signal === undefined || signal === null) return handle;
  const listener = {
    handleEvent(): void {
      offAbort(signal, listener);
      offAbort(shutdown.closed, listener);
      // No caller is there to receive an error. What could not be released expires.
      if (signal.aborted) Promise.resolve(handle[Symbol.asyncDispose]()).catch(() => {});
    },
  };
  if (signal.aborted) listener.handleEvent();
  else for (const each of [signal, shutdown.closed]) onAbort(each, listener);
  return handle;
}
