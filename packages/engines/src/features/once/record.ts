/** The record of a key: the fingerprint of its request, and its result. */
import { Instant } from '@quorate/patterns/base';
import { IdempotencyKeys } from '@quorate/patterns/transactions';
import type { StoredRecord } from '../../ports/backend.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** The stored format. Do not rename its fields. */
interface KeyRecord {
  /** The fingerprint of the request. */
  readonly print: string;
  readonly reply: string;
  /** Only in a start marker: the fencing token of the running work. `reply` applies once that lease has ended. */
  readonly begunBy?: string | undefined;
}

/** The kernel's clock stands still, because a result lasts as long as its record. */
const NOW = Instant.of(0);

/** The name of both the record and the lease of a key. */
export const recordName = (key: string): string => `once/${key}`;

export const encodeRecord = (fingerprint: string, reply: string, startedBy?: bigint): Uint8Array =>
  new TextEncoder().encode(
    JSON.stringify({ print: fingerprint, reply, begunBy: startedBy?.toString() } satisfies KeyRecord),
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
export function replyIn(stored: StoredRecord | undefined, key: string, fingerprint: string): StoredReply | undefined {
  if (stored === undefined) return undefined;
  const { print, reply, begunBy } = decode(stored);
  const keys = new IdempotencyKeys<string>({ keysMax: 1 });
  keys.load({ tickets: 1, entries: [{ kind: 'done', key, fingerprint: print, reply, at: NOW }] });
  if (keys.receive(key, fingerprint, NOW).kind === 'mismatch')
    throw new EngineError('mismatch', `${key} was used for another request: use a new key for each request`);
  return { reply, startedBy: begunBy === undefined ? undefined : BigInt(begunBy) };
}
