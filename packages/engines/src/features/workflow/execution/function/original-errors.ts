/**
 * Remembers the values that were originally thrown, for the `onFailed` hook. The journal and the function only get
 * serialised copies of errors, so that a replay sees the same errors. The original is available only in the process
 * that threw it.
 */
import { workflowCallKey } from '@quorate/patterns/workflow';
import { type ErrorDetails, errorDetailsOf, errorFromDetails } from '../../../../runtime/errors/error-details.ts';
import type { Entry, Note } from '../../storage/format/run.ts';

/** Maps an error's details, and each error that was rebuilt from them, to the value that was originally thrown. */
const originals = new WeakMap<object, unknown>();

/**
 * Converts `thrown` with `errorDetailsOf`, and remembers that the details came from `thrown`. If `thrown` is a copy
 * from `copyToThrow`, it remembers the originally thrown value instead of the copy.
 */
export function detailsOfThrown(thrown: unknown): ErrorDetails {
  const details = errorDetailsOf(thrown);
  originals.set(details, originals.get(thrown as object) ?? thrown);
  return details;
}

/**
 * Rebuilds an error with `errorFromDetails`, and remembers the originally thrown value for that copy too. A failed `wf`
 * call throws the copy into the workflow function.
 */
export function copyToThrow(details: ErrorDetails): Error {
  const copy = errorFromDetails(details);
  if (originals.has(details)) originals.set(copy, originals.get(details));
  return copy;
}

export const originalOf = (details: ErrorDetails): unknown => originals.get(details) ?? errorFromDetails(details);

const keyOf = (entry: Entry): string =>
  `${entry.kind} ${entry.atMs} ${'call' in entry ? workflowCallKey(entry.call) : ''}`;

/**
 * Preserves the link from an entry's error details to the value that was originally thrown. The journal serialises an
 * entry and parses it again, which creates new details. Call `written()` before that, and `read()` with the parsed
 * entry.
 */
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
