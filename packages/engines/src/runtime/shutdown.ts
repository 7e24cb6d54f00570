import { fieldOf } from '@quorate/patterns/base';
import { EngineError, isOf } from './errors/engine-error.ts';

const CAUSES_MAX = 4;

/** Also as the cause of another: Node.js wraps the reason of a signal in an `AbortError`, and so do many packages. */
function isClosing(error: unknown, depth: number = CAUSES_MAX): boolean {
  if (isOf(EngineError, error)) return error.code === 'closed';
  return depth > 0 && isClosing(fieldOf(error, 'cause'), depth - 1);
}

/**
 * The same, for callers who do not wait for it: that everything is being closed is no news to whoever closes it, and must not end his process as a rejection that nobody
 * has handled. All other errors do.
 */
export function quietWhenClosed<T>(promise: Promise<T>): Promise<T> {
  const told = new Promise<T>((resolve, reject) => {
    promise.then(resolve, (error: unknown) => {
      if (isClosing(error)) told.catch(() => {});
      reject(error);
    });
  });
  return told;
}
