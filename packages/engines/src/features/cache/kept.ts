import { fieldOf, reasonOf } from '@quorate/patterns/base';
import type { AcquireResult, StoredRecord } from '../../ports/backend.ts';
import { nameOf, truncate } from '../../runtime/errors/engine-error.ts';

/** As the engine has it. `at`: by the clock of who fetched it, which decides nothing but whether it may be given while a new one is on its way. */
export interface Kept<V> {
  readonly value: V;
  readonly at: number;
  readonly attempt: string;
  /** Of the lease under which it was fetched, and which lasts as long as it is fresh. Earlier versions left it out. */
  readonly token?: string;
  /** Of who fetched it: so long its lease lasts. Earlier versions left it out. */
  readonly freshMs?: number;
  /** Stands there while a value is fetched that was asked for before the key was forgotten. Who did not know of this takes it for one that is too old. */
  readonly isForgotten?: boolean;
  /** Its source has failed since: it need not be waited for. */
  readonly isFailing?: boolean;
  /** Why the last one who asked the source got nothing that could be given. */
  readonly failure?: Failure;
  /** When the source has failed last. */
  readonly failedAt?: number;
}

/** With those of `MARKS` that it has. Earlier versions left them out. */
export interface Failure {
  readonly name: string;
  readonly message: string;
}

/** For how long it is fresh by the engine's clock, as far as the lease says so: that may be of somebody who fetches anew, or has just failed to. */
export function leftOf(
  { token, isFailing }: Kept<unknown>,
  { retryAfterMs, holder }: AcquireResult & { kind: 'busy' },
): number {
  const isAnothers = holder !== undefined && token !== undefined && String(holder) !== token;
  return isAnothers || isFailing === true ? 0 : retryAfterMs;
}

export const encode = (kept: Kept<unknown>): Uint8Array => new TextEncoder().encode(JSON.stringify(kept));

/** What somebody has written by hand is no value. */
export function decode<V>({ value }: StoredRecord): Kept<V> {
  try {
    return JSON.parse(new TextDecoder().decode(value)) as Kept<V>;
  } catch {
    return { value: undefined as V, at: 0, attempt: '', isForgotten: true };
  }
}

/** As near as one can come to an error of another process. */
export function errorOf({ message, ...rest }: Failure): Error {
  return Object.assign(new Error(message), rest);
}

/** By these, callers tell errors apart. */
const MARKS = ['code', 'status', 'statusCode', 'retryable', 'retryAfterMs', 'outcome'];

/** It may be a whole page, and more than a record takes. */
const MESSAGE_MAX = 20_000;

export function failureOf(error: unknown): Failure {
  const message = fieldOf(error, 'message');
  const marks = MARKS.map((mark) => [mark, fieldOf(error, mark)]);
  return {
    name: nameOf(error),
    message: truncate(typeof message === 'string' ? message : reasonOf(error), MESSAGE_MAX),
    ...Object.fromEntries(marks.filter(([, value]) => ['string', 'number', 'boolean'].includes(typeof value))),
  };
}
