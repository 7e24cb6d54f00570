import { offAbort, onAbort } from '@quorate/patterns/base';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isCallbackFailure } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { guardedListener } from '../../runtime/handlers/listeners.ts';
import { outsideAll } from '../../runtime/process/lock-scopes.ts';

/**
 * Calls `poll` every `pollMs` until `signal` aborts or the coordinator closes, and sooner if the backend reports a
 * change under `prefix`. The content of a notification is ignored, because it may be late, repeated or missing. A
 * failed poll is simply repeated.
 */
export async function pollChanges<Tx>(
  { backend, env, shutdown, warnings }: Pick<Context<Tx>, 'backend' | 'env' | 'shutdown' | 'warnings'>,
  prefix: string,
  pollMs: number,
  signal: AbortSignal,
  poll: (stopped: AbortSignal) => Promise<void>,
): Promise<void> {
  const { records } = backend;
  const ending = new AbortController();
  const end = { handleEvent: () => ending.abort() };
  let hint = new AbortController();
  let isListening = false;
  const listen = async (): Promise<void> => {
    isListening = true;
    try {
      for await (const _ of records.watch!(prefix, ending.signal, 'latest')) hint.abort();
    } catch {
      // The watch is restarted after the next poll.
    } finally {
      isListening = false;
    }
  };
  for (const each of [signal, shutdown.closing]) onAbort(each, end);
  while (!signal.aborted && !shutdown.closing.aborted) {
    if (!isListening && records.watch !== undefined) void listen();
    await sleepUnlessAborted(env, pollMs, hint.signal, ending.signal);
    if (ending.signal.aborted) break;
    // A change during the poll triggers another one.
    hint = new AbortController();
    await poll(ending.signal).catch((error: unknown) => {
      if (!(error instanceof EngineError)) throw error;
      if (isCallbackFailure(error))
        warnings.once('QUORATE_SETTINGS', `${prefix} has changed, but cannot be read: ${error.message}`, { error });
    });
  }
  ending.abort();
  for (const each of [signal, shutdown.closing]) offAbort(each, end);
}

/**
 * Guards a listener, and mutes it once `signal` has aborted or the coordinator is closing, since a poll may still be in
 * flight then.
 */
export function untilClosed<T>(
  { warnings, shutdown }: Pick<Context<unknown>, 'warnings' | 'shutdown'>,
  what: string,
  listener: ((change: T) => void) | undefined,
  signal: AbortSignal,
): (change: T) => void {
  const call = outsideAll(() => guardedListener(warnings, what, listener));
  return (change) => (signal.aborted || shutdown.closing.aborted ? undefined : call(change));
}
