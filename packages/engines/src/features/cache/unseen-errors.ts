/** Errors that no caller sees. A cache must not be what a program fails for. */
import { fieldOf, reasonOf } from '@quorate/patterns/base';
import { EngineError } from '../../runtime/errors/engine-error.ts';

type Listener = (key: string, error: unknown) => unknown;

/** `invalid-argument`: as of a client whose answers cannot be read. */
const REFUSALS = ['refused', 'not-prepared', 'invalid-argument'];

const warn = (message: string): void => globalThis.process?.emitWarning?.(message, { code: 'QUORATE_CACHE' });

/** `onError`: the application's own, which may be async. */
export function tellingErrors(
  name: string,
  onError: Listener | undefined,
  closing: AbortSignal,
): (key: string, error: unknown) => void {
  const listener = onError ?? warningOfRefusal(name, closing);
  return (key, error) => {
    // No news to who closes it.
    if (closing.aborted && [error, fieldOf(error, 'cause')].includes(closing.reason)) return;
    const tell = async (): Promise<unknown> => listener(key, error);
    tell().catch((thrown: unknown) => warn(`the onError callback of a cache failed: ${reasonOf(thrown)}`));
  };
}

/** Names, for each coordinator: a cache may be declared anew for each request. */
const warned = new WeakMap<object, Set<string>>();

function warningOfRefusal(name: string, owner: object): Listener {
  return (_key, error) => {
    const names = warned.get(owner) ?? new Set();
    if (names.has(name) || !(error instanceof EngineError && REFUSALS.includes(error.code))) return;
    warned.set(owner, names.add(name));
    warn(`the backend refused a request of cache ${name}, so each instance loads values for itself: ${error.message}`);
  };
}
