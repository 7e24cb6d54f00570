import { asUnknown, isEngineError } from '../../runtime/errors/engine-error.ts';

/**
 * Like `Promise.all` for the parts of one write, but waits for all of them. If any fails, the error has the outcome
 * `not-applied` only if every part was refused.
 */
export async function allParts<T>(parts: readonly Promise<T>[]): Promise<T[]> {
  const results = await Promise.allSettled(parts);
  const errors: unknown[] = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
  if (errors.length === 0) return results.map((result) => (result as PromiseFulfilledResult<T>).value);
  const refusals = errors.filter((error) => isEngineError(error) && error.outcome === 'not-applied');
  const [first] = errors;
  throw refusals.length < parts.length && isEngineError(first) ? asUnknown(first) : first;
}
