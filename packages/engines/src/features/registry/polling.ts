import { offAbort, onAbort } from '@quorate/patterns/base';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { inThisAsyncContext } from '../../runtime/process/async-context.ts';
import { outsideAll } from '../lock/scopes.ts';

/**
 * Calls `poll` every `pollMs` until `signal` aborts or the coordinator closes, and sooner if the backend reports a
 * change under `prefix`. The content of a notification is ignored, because it may be late, repeated or missing. A
 * failed poll is simply repeated.
 */
export async function pollChanges<Tx>(
  { backend, env, shutdown }: Pick<Context<Tx>, 'backend' | 'env' | 'shutdown'>,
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
    });
  }
  ending.abort();
  for (const each of [signal, shutdown.closing]) offAbort(each, end);
}

/** Calls a listener of the application. Its exception becomes an unhandled rejection, and polling continues. */
export function notify<T>(listener: ((value: T) => void) | undefined, value: T): void {
  try {
    listener?.(value);
  } catch (error) {
    void Promise.reject(error);
  }
}

/**
 * Mutes a listener once one of `closing` has aborted, since a poll may still be in flight then. It keeps the current
 * async context, because a request's write may be the first to see the changes of others.
 */
export function untilClosed<T>(
  listener: ((change: T) => void) | undefined,
  ...closing: readonly AbortSignal[]
): (change: T) => void {
  const call = inThisAsyncContext((change: T) => outsideAll(() => listener?.(change)));
  return (change) => (closing.some(({ aborted }) => aborted) ? undefined : call(change));
}
