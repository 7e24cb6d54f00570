import { stateOf } from '../../../../runtime/process/shared-state.ts';

/**
 * Returns a clone that lives as long as the original. Some releases of Node.js 22 and 24 cancel the original's body
 * when its clone is garbage collected (undici issue 4414).
 */
export function lastingClone<T extends Request | Response>(original: T): T {
  const clone = original.clone() as T;
  // The application may pass on the body without its request or response.
  for (const owner of [original, original.body]) if (owner) stateOf(owner, clone, () => clone);
  return clone;
}
