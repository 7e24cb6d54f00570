/** The `Idempotency-Key` header, and the name under which a key is stored. */
import type { Coordinator } from '../../../coordinator.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { checkKnown, NAME_MAX_BYTES, type Names } from '../../../runtime/validation/arguments.ts';

export const KEY_MAX_CHARS = 255;

/**
 * The draft specifies a quoted RFC 8941 string, possibly with parameters, but most clients send the bare key. A proxy
 * that retries a request may add the header a second time.
 */
export function keyIn(header: string): string {
  // The key itself may contain commas. The bound on its length keeps a long header from taking quadratic time.
  const sent = /^(\S.{0,511}?)(?:, ?\1)+$/.exec(header)?.[1] ?? header;
  const keys = new Set(sent.split(',').map((line) => unquoted(line.trim())));
  return keys.size === 1 ? [...keys][0]! : unquoted(sent);
}

const unquoted = (item: string): string => (/^"((?:[^"\\]|\\.)*)";/.exec(item) ?? /^"(.*)"$/.exec(item))?.[1] ?? item;

/** Returns a readable name, or a digest if that would be too long. */
export function storageKey(sender: unknown, key: string): string {
  const name = `request ${JSON.stringify([typeof sender === 'bigint' ? String(sender) : sender, key])}`;
  return Buffer.byteLength(name) <= NAME_MAX_BYTES ? name : `request ${fingerprintOf([name])}`;
}

/** Options of {@link clearIdempotencyKey}. */
export interface ClearIdempotencyKeyOptions {
  /** What the middleware's `sender` returned for the request. Default `''`. */
  readonly sender?: string | number | bigint | undefined;
}

const CLEAR_OPTIONS: Names<ClearIdempotencyKeyOptions> = { sender: true };

/**
 * Deletes what the `idempotency` middleware has stored for a key, so that the next request with it runs the handler
 * again. Use it after you have checked that an interrupted request is safe to repeat.
 *
 * Returns whether anything was stored. Rejects with `in-progress` while the request is still running.
 *
 * @example
 * await clearIdempotencyKey(shared, '5f0c', { sender: user.id });
 */
export async function clearIdempotencyKey<Tx>(
  shared: Coordinator<Tx>,
  key: string,
  options: ClearIdempotencyKeyOptions = {},
): Promise<boolean> {
  checkKnown('clearIdempotencyKey', options, CLEAR_OPTIONS);
  if (typeof key !== 'string') throw invalid(`key must be a string, not ${shown(key)}`);
  return shared.clearOnce(storageKey(options.sender ?? '', keyIn(key)));
}
