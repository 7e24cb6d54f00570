/**
 * Adds the user and the keys to a denied permission, for native clients. The state machine's error must keep its
 * wording, and etcd's clients compare it.
 */
import { CoreError } from './errors.ts';

interface Keys {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array | undefined;
}

const KEYS_MAX = 3;
const KEY_BYTES_MAX = 200;

export const isDenial = (value: unknown): value is CoreError =>
  value instanceof CoreError && value.code === 'permission-denied';

const withMessage = ({ code, outcome }: CoreError, message: string): CoreError =>
  new CoreError(code, message, { outcome });

const shown = (key: Uint8Array): string => new TextDecoder().decode(key.subarray(0, KEY_BYTES_MAX));

function described({ key, rangeEnd }: Keys): string {
  if (rangeEnd === undefined || rangeEnd.length === 0) return `the key ${shown(key)}`;
  return key.length === 1 && key[0] === 0 ? 'all keys' : `the keys from ${shown(key)}`;
}

/** Returns any other error unchanged. */
export function forUser(error: CoreError, user: string | undefined): CoreError {
  if (!isDenial(error) || user === undefined) return error;
  return withMessage(
    error,
    error.message.replace('permission denied', (denied) => `${denied} for user ${user}`),
  );
}

/** Returns any other error unchanged. At least one of `keys` is the cause. */
export function forKeys(error: CoreError, use: 'reads' | 'writes' | 'uses', keys: Iterable<Keys>): CoreError {
  if (!isDenial(error)) return error;
  const all = [...new Set(Array.from(keys, described))];
  if (all.length === 0) return error;
  const list = all.slice(0, KEYS_MAX).join(', ') + (all.length > KEYS_MAX ? ', …' : '');
  return withMessage(error, `${error.message}: the request ${use} ${list}`);
}

/** The keys of a command or of an operation of a transaction. */
export function* keysOf(request: object | undefined): Generator<Keys, void> {
  const { key, request: inner, compare = [], success = [], failure = [] } = Object(request);
  if (key instanceof Uint8Array) yield request as Keys;
  if (inner !== undefined) yield* keysOf(inner);
  for (const part of [...success, ...failure, ...compare]) yield* keysOf(part);
}
