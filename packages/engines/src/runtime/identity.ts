/**
 * The rule for an id or a dedupe key that promises "once": a repeat with other content is refused. See
 * docs/internals/queues.md#ids-and-retention.
 */
import { EngineError, invalid, shown } from './errors/engine-error.ts';
import { EncodedValue } from './values/codec.ts';
import { digestOfValue } from './values/compare.ts';
import { isEnvelope } from './values/format.ts';
import type { Values } from './values/values.ts';

/** The option of the calls that take an id or a dedupe key which can be used only once. */
export interface WhenUsedOptions {
  /**
   * What happens if the id or dedupe key has been used with other content. `refuse` rejects with `mismatch`. `ignore`
   * keeps the first content without comparing, for senders whose repeats differ. Default `refuse`.
   */
  readonly whenUsed?: 'refuse' | 'ignore' | undefined;
}

/** In hexadecimal digits. It is compared only with the fingerprints of the same id. */
export const FINGERPRINT_LENGTH = 16;

/** Validates `whenUsed`, and returns whether the content of a repeat is compared. */
export function comparesContent({ whenUsed = 'refuse' }: WhenUsedOptions): boolean {
  if (whenUsed === 'refuse' || whenUsed === 'ignore') return whenUsed === 'refuse';
  throw invalid(`whenUsed must be 'refuse' or 'ignore', not ${shown(whenUsed)}`);
}

/** @param label The key of a job or an event, or the name of a signal. */
export const contentFingerprint = (label: string | undefined, value: unknown): string =>
  digestOfValue([label ?? null, value]).slice(0, FINGERPRINT_LENGTH);

/** A fingerprint would confirm a guess about an encrypted value, so the codec applies to it too. */
export const sealFingerprint = (values: Values, fingerprint: string): string =>
  values.hasCodec ? values.seal(JSON.stringify(fingerprint)) : fingerprint;

/** Returns the fingerprint of a job or an event as it is stored. A value that is still encoded has none. */
export const storedFingerprint = (values: Values, key: string | undefined, value: unknown): string | undefined =>
  value instanceof EncodedValue ? undefined : sealFingerprint(values, contentFingerprint(key, value));

/** The inverse of `sealFingerprint`. It throws if the codec is missing or fails. */
export const unsealFingerprint = (values: Values, stored: string): string =>
  isEnvelope(stored) ? (values.decode(stored) as string) : stored;

/** The advice for a repeat with other content. Most are redelivered webhooks, whose attempt number or time differs. */
export const remedyFor = (identity: string): string =>
  `pass whenUsed: 'ignore' if repeats may differ, or use a new ${identity} for new work`;

/** @param subject For example `job invoice-7 of queue payments was added`. */
export const otherContent = (subject: string, identity: string = 'id'): EngineError =>
  new EngineError('mismatch', `${subject} with other content: ${remedyFor(identity)}`);

/** A job or an event. */
export interface Fingerprinted extends WhenUsedOptions {
  readonly id: string;
  readonly fingerprint?: string | undefined;
}

/** Throws `mismatch` unless `item` repeats the one with the fingerprint `first`, or ignores the difference. */
export function checkRepeat<T extends Fingerprinted>(
  values: Values,
  item: T,
  first: string | undefined,
  subjectOf: (item: T) => string,
): void {
  const { fingerprint, whenUsed } = item;
  if (first === undefined || fingerprint === undefined || fingerprint === first || whenUsed === 'ignore') return;
  if (unsealFingerprint(values, first) !== unsealFingerprint(values, fingerprint)) throw otherContent(subjectOf(item));
}

/** Returns what stands for two items of one request that share their id. Throws like `checkRepeat`. */
export function withRepeat<T extends Fingerprinted>(
  values: Values,
  first: T,
  repeat: T,
  subjectOf: (item: T) => string,
): T {
  checkRepeat(values, repeat, first.fingerprint, subjectOf);
  // The repeat must still be compared with what is stored.
  return repeat.whenUsed === 'ignore' ? first : { ...first, whenUsed: 'refuse' };
}

/**
 * Decides on the items that a store has refused, because it has other fingerprints for their ids. A store compares only
 * texts, and a codec may encode one fingerprint in many ways. Throws `mismatch`, or returns the items to send again.
 */
export function asRepeats<T extends Fingerprinted>(
  values: Values,
  items: readonly T[],
  stored: ReadonlyMap<string, string>,
  subjectOf: (item: T) => string,
): T[] {
  return items.map((item) => {
    const first = item.fingerprint && stored.get(item.id);
    checkRepeat(values, item, first, subjectOf);
    return first === undefined ? item : { ...item, fingerprint: first };
  });
}
