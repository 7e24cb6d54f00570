/** The record of one cache key in the backend. */

import { fieldOf, reasonOf } from '@quorate/patterns/base';
import type { StoredRecord } from '../../ports/backend.ts';
import { nameOf, truncate } from '../../runtime/errors/engine-error.ts';
import { type ErrorDetails, errorFromDetails } from '../../runtime/errors/error-details.ts';
import type { Values } from '../../runtime/values/values.ts';
import { restore, type TypedJson } from './earlier-types.ts';

/** The stored format. Do not rename its fields. Earlier versions omit most of the optional ones. */
export interface Entry<V> {
  readonly value: V;
  /** When the value was loaded, by the loading instance's estimate of the server's clock. */
  readonly at: number;
  /** The attempt and the token of the lease under which it was written. That lease lasts while the value is fresh. */
  readonly attempt: string;
  readonly token?: string;
  /** The loading instance's `freshMs`, and so the duration of its lease. */
  readonly freshMs?: number;
  /** Marks an entry without a value. It tells a load in flight that the key has been invalidated since it started. */
  readonly isForgotten?: boolean;
  /** The loader has failed since the value was loaded, so there is no point in waiting for a new one. */
  readonly isFailing?: boolean;
  /** The error of the last load, if no stale value could be served instead. */
  readonly failure?: Failure;
  /** The stack and causes of `failure`. */
  readonly errorDetails?: ErrorDetails;
  /** When the loader last failed. */
  readonly failedAt?: number;
}

/** An error, with those of its `ERROR_FIELDS` that it has. */
export interface Failure {
  readonly name: string;
  readonly message: string;
}

const VALUE_FIELDS = ['value', 'failure', 'errorDetails'];

export const bytesOfEntry = (values: Values, entry: Entry<unknown>): Uint8Array =>
  new TextEncoder().encode(JSON.stringify(values.pack(entry, VALUE_FIELDS)));

/** Returns an entry without decoding its value or its error. One that is not valid counts as having no value. */
export function headerIn({ value }: StoredRecord): Omit<Entry<unknown>, 'value' | 'failure' | 'errorDetails'> {
  try {
    return { ...JSON.parse(new TextDecoder().decode(value)) };
  } catch {
    return { at: 0, attempt: '', isForgotten: true };
  }
}

/** An entry that cannot be decoded counts as having no value, so that it is loaded again. */
export function entryIn<V>(values: Values, stored: StoredRecord): Entry<V> {
  const header = headerIn(stored);
  try {
    const { types, ...entry } = values.unpack(header as Entry<V> & TypedJson, VALUE_FIELDS);
    return { ...entry, value: restore({ value: entry.value, types }) as V };
  } catch {
    return { value: undefined as V, at: 0, attempt: header.attempt, isForgotten: true };
  }
}

/** The properties by which callers tell errors apart. */
const ERROR_FIELDS = ['code', 'status', 'statusCode', 'retryable', 'retryAfterMs', 'outcome'];

/** A message may contain a whole error page, which could exceed the size of a record. */
const MESSAGE_MAX_CHARS = 20_000;

export function failureOf(error: unknown): Failure {
  const message = fieldOf(error, 'message');
  const fields = ERROR_FIELDS.map((name) => [name, fieldOf(error, name)]);
  return {
    name: nameOf(error),
    message: truncate(typeof message === 'string' ? message : reasonOf(error), MESSAGE_MAX_CHARS),
    ...Object.fromEntries(fields.filter(([, value]) => ['string', 'number', 'boolean'].includes(typeof value))),
  };
}

/** Approximates the error of another process. */
export function errorOf({ message, ...fields }: Failure, details: ErrorDetails | undefined): Error {
  if (details === undefined) return Object.assign(new Error(message), fields);
  return Object.assign(errorFromDetails({ ...details, message }), fields, { name: details.name });
}
