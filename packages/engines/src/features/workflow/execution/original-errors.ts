/**
 * The journal and the function only have copies of errors, so that a replay sees the same. The option `onFailed` gets
 * what was thrown, if that happened in this process.
 */
import { workflowCallKey } from '@quorate/patterns/workflow';
import { type ErrorDetails, errorDetailsOf, errorFromDetails } from '../../../runtime/errors/error-details.ts';
import type { Entry, Note } from '../storage/format.ts';

/** Maps an error's details, and each error that was rebuilt from them, to the value that was originally thrown. */
const originals = new WeakMap<object, unknown>();

/** Like `errorDetailsOf`. If `thrown` is the copy that a call has thrown, the original is that of the call. */
export function detailsOfThrown(thrown: unknown): ErrorDetails {
  const details = errorDetailsOf(thrown);
  originals.set(details, originals.get(thrown as object) ?? thrown);
  return details;
}

/** Like `errorFromDetails`, for the error that a call throws into the function. */
export function copyToThrow(details: ErrorDetails): Error {
  const copy = errorFromDetails(details);
  if (originals.has(details)) originals.set(copy, originals.get(details));
  return copy;
}

export const originalOf = (details: ErrorDetails): unknown => originals.get(details) ?? errorFromDetails(details);

const keyOf = (entry: Entry): string =>
  `${entry.kind} ${entry.atMs} ${'call' in entry ? workflowCallKey(entry.call) : ''}`;

/** A journal applies its entries as it reads them back, so their errors are other objects than those that it wrote. */
export class WrittenErrors {
  #unread: Map<string, unknown> | undefined;

  written(item: Entry | Note): void {
    if (!('error' in item) || !originals.has(item.error!)) return;
    this.#unread ??= new Map();
    this.#unread.set(keyOf(item), originals.get(item.error!));
  }

  read(entry: Entry): void {
    if (this.#unread === undefined || !('error' in entry) || !this.#unread.has(keyOf(entry))) return;
    originals.set(entry.error!, this.#unread.get(keyOf(entry)));
    this.#unread.delete(keyOf(entry));
  }
}
