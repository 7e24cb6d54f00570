import { offAbort, onAbort } from '@quorate/patterns/base';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { outsideAll } from '../lock/scopes.ts';

/**
 * Calls `look` every `pollMs`, and sooner when the engine hints that something below `prefix` has changed, until `signal` aborts or all is closed. What a hint says is not
 * used: it may be late, repeated or missing. A look that fails is made again.
 */
export async function follow<Tx>(
  { backend, env, shutdown }: Pick<Context<Tx>, 'backend' | 'env' | 'shutdown'>,
  prefix: string,
  pollMs: number,
  signal: AbortSignal,
  look: (unwanted: AbortSignal) => Promise<void>,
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
      // It is listened for again after the next look.
    } finally {
      isListening = false;
    }
  };
  for (const each of [signal, shutdown.closing]) onAbort(each, end);
  while (!signal.aborted && !shutdown.closing.aborted) {
    if (!isListening && records.watch !== undefined) void listen();
    await sleepUnlessAborted(env, pollMs, hint.signal, ending.signal);
    if (ending.signal.aborted) break;
    // What happens during the look is looked at again.
    hint = new AbortController();
    await look(ending.signal).catch((error: unknown) => {
      if (!(error instanceof EngineError)) throw error;
    });
  }
  ending.abort();
  for (const each of [signal, shutdown.closing]) offAbort(each, end);
}

/** Tells the application. Its own fault is told as one, and the rest goes on. */
export function tell<T>(listener: ((value: T) => void) | undefined, value: T): void {
  try {
    outsideAll(() => listener?.(value));
  } catch (error) {
    void Promise.reject(error);
  }
}

/** A look may be under way when one of `closing` aborts. */
export function untilClosed<T>(
  listener: ((news: T) => void) | undefined,
  ...closing: readonly AbortSignal[]
): (news: T) => void {
  return (news) => (closing.some(({ aborted }) => aborted) ? undefined : listener?.(news));
}
