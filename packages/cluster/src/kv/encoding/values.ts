import { BytesError, isBytes } from '@quorate/patterns/base';
import { checkLimit } from '../errors.ts';
import { KV_LIMITS, KvError, type KvValue } from '../store.ts';
import { checkU64, isU64, KV_ENCODINGS, KvU64, u64Of, u64Value } from './u64.ts';
import { deserialize } from './v8-deserializer.ts';
import { serialize } from './v8-serializer.ts';

/** Serialises a value as Deno KV does. Throws `invalid-argument` if it cannot be cloned, or `too-large`. */
export function encodeValue(value: unknown): KvValue {
  if (typeof value === 'object') {
    if (isU64(value)) return u64Value(checkU64(value.value));
    if (isBytes(value)) {
      checkLimit('the size of the value in bytes', value.length, KV_LIMITS.valueBytes);
      return { encoding: KV_ENCODINGS.bytes, data: new Uint8Array(value) };
    }
  }
  return { encoding: KV_ENCODINGS.v8, data: serialize(value) };
}

/** Deserialises a value. Throws `type-mismatch` if it is malformed, or has a type that only its writer knows. */
export function decodeValue(value: KvValue): unknown {
  if (value.encoding === KV_ENCODINGS.bytes) return new Uint8Array(value.data);
  const integer = u64Of(value);
  if (integer !== undefined) return new KvU64(integer);
  try {
    if (value.encoding !== KV_ENCODINGS.v8) throw new BytesError(`invalid encoding ${value.encoding}`, 0);
    return deserialize(value.data);
  } catch (cause) {
    throw new KvError('type-mismatch', `cannot deserialise the stored value: ${(cause as Error).message}`, { cause });
  }
}
