import { orAborted } from '../runtime/async/or-aborted.ts';
import type { Context } from '../runtime/context.ts';
import { quietWhenClosed } from '../runtime/shutdown.ts';
import { type StopOptions, stopOnAbort } from '../runtime/stop-signal.ts';

/**
 * Opens something that lasts until `close()` or until its `signal` aborts, unless the coordinator is closing.
 *
 * @param end Disposes of a result that `close()` would miss and that the caller will never receive.
 */
export function begin<T extends AsyncDisposable>(
  context: Context<unknown>,
  options: StopOptions | undefined,
  open: () => Promise<T>,
  end?: (begun: T) => void,
): Promise<T> {
  const { shutdown } = context;
  const { closing } = shutdown;
  const run = async (): Promise<T> => {
    const signal = options?.signal ?? undefined;
    signal?.throwIfAborted();
    if (closing.aborted) await shutdown.refuse();
    let begun: T | undefined;
    try {
      const opening = open().then((opened) => stopOnAbort(context, signal, opened));
      begun = await (signal === undefined ? opening : orAborted(opening, signal));
      return begun;
    } finally {
      if (closing.aborted && begun !== undefined) end?.(begun);
      // Being closed takes precedence over any other error.
      closing.throwIfAborted();
    }
  };
  return quietWhenClosed(run());
}
