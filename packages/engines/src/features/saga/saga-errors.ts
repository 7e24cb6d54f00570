/** The details of steps' errors, which the journal keeps beside the kernel's `why`. */
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';

interface Entry {
  readonly kind: string;
  readonly errorDetails?: ErrorDetails;
}

/** The details of the entry at `index`, or of the failure that made the saga turn back or get stuck there. */
export function errorAt(entries: readonly Entry[], index: number): { readonly errorDetails?: ErrorDetails } {
  const kind = entries[index]?.kind;
  const errorDetails = entries[kind === 'turned' || kind === 'stuck' ? index - 1 : index]?.errorDetails;
  return errorDetails === undefined ? {} : { errorDetails };
}

/** Applications send results to their HTTP clients, so the details of a result are not enumerable. */
export function withHiddenError<T extends object>(result: T, errorDetails: ErrorDetails | undefined): T {
  const hidden = { value: errorDetails, enumerable: false };
  return errorDetails === undefined ? result : Object.defineProperty(result, 'errorDetails', hidden);
}
