import type { Context } from './context.ts';
import { invalid, shown } from './errors/engine-error.ts';

/**
 * How a feature in another package attaches to a coordinator. It gets the same `Context` as the features of this one,
 * and uses `handlers` to run the application's code, `shutdown.join()` to stop, and `warnings` to report.
 *
 * @param caller The public function that received `shared`, for the error message.
 */
export function attach(shared: unknown, caller: string): Context<unknown> {
  const context = (shared as { readonly context?: Context<unknown> } | null | undefined)?.context;
  if (context?.shutdown !== undefined) return context;
  throw invalid(`${caller} needs a coordinator, such as postgres(pool), not ${shown(shared)}`);
}
