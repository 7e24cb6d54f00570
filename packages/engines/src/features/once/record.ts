/** The record of a key: the fingerprint of its request, and its result. */
import type { StoredRecord } from '../../ports/backend.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { sealFingerprint, unsealFingerprint } from '../../runtime/identity.ts';
import type { Values } from '../../runtime/values/values.ts';

/** What recognises the repeat of a request, in its stored form. Do not rename its fields. */
export interface Fingerprint {
  /** The digest of the request as it was sent, or '' if it has no content. */
  readonly print: string;
  /** A digest that ignores the order of fields. Either one may match. Only the middleware stores it. */
  readonly canonical?: string | undefined;
}

export const NO_CONTENT: Fingerprint = { print: '' };

/** Applies the codec. Without one, `admitWork` refuses the digests if the application has a codec. */
export const storedFingerprintOf = (values: Values, print: string, canonical?: string): Fingerprint => ({
  print: sealFingerprint(values, print),
  canonical: canonical && sealFingerprint(values, canonical),
});

/** The stored format. Do not rename its fields. */
interface KeyRecord extends Fingerprint {
  readonly reply: string;
  /** Only in a start marker: the fencing token of the running work. `reply` applies once that lease has ended. */
  readonly begunBy?: string | undefined;
}

/** The name of both the record and the lease of a key. */
export const recordName = (key: string): string => `once/${key}`;

export const encodeRecord = (fingerprint: Fingerprint, reply: string, startedBy?: bigint): Uint8Array =>
  new TextEncoder().encode(
    JSON.stringify({ ...fingerprint, reply, begunBy: startedBy?.toString() } satisfies KeyRecord),
  );

const decode = ({ value }: StoredRecord): KeyRecord => JSON.parse(new TextDecoder().decode(value)) as KeyRecord;

/** Returns the fencing token in a start marker, and undefined for a result. */
export function startedBy(stored: StoredRecord | undefined): bigint | undefined {
  const token = stored && decode(stored).begunBy;
  return token === undefined ? undefined : BigInt(token);
}

/** What is stored for a key. */
export interface StoredReply {
  readonly reply: string;
  /** Set if the record is only a start marker. */
  readonly startedBy?: bigint | undefined;
}

/** Returns undefined if the key is new. Throws `mismatch` if it was used for a different request. */
export function replyIn(
  values: Values,
  stored: StoredRecord | undefined,
  key: string,
  fingerprint: Fingerprint,
): StoredReply | undefined {
  if (stored === undefined) return undefined;
  const { print, canonical, reply, begunBy } = decode(stored);
  const matches = (first: string | undefined, repeat: string | undefined): boolean =>
    first !== undefined &&
    repeat !== undefined &&
    unsealFingerprint(values, first) === unsealFingerprint(values, repeat);
  if (!matches(print, fingerprint.print) && !matches(canonical, fingerprint.canonical))
    throw new EngineError('mismatch', `${key} was used for another request: use a new key for each request`);
  return { reply, startedBy: begunBy === undefined ? undefined : BigInt(begunBy) };
}
