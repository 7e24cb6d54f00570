/**
 * Version of the binary format: a version byte, the type code, then the state as its type writes it.
 *
 * Increment it when any type's encoding changes. A release must also read the previous release's version. (Versions 1
 * and 2 were never released.)
 */
import { assert } from '../base/index.ts';
import type { Codec, Crdt } from './crdt.ts';
import { StateReader, StateWriter } from './state-bytes.ts';

export const CRDT_FORMAT_VERSION: number = 3;

/**
 * Encodes a state or delta. Equal states produce equal bytes, but a delta may encode differently from the state
 * obtained by merging it into the empty state.
 */
export function encodeCrdt<S>(crdt: Crdt<S>, state: S): Uint8Array {
  const writer = spare ?? new StateWriter();
  spare = undefined;
  writeCrdt(crdt, state, writer);
  const bytes = writer.copy();
  if (bytes.length <= SPARE_BYTES_MAX) spare = writer;
  return bytes;
}

/** Like {@link encodeCrdt}, but appends to `writer`. This avoids an allocation per state. */
export function writeCrdt<S>(crdt: Crdt<S>, state: S, writer: StateWriter): void {
  writer.forget();
  writer.u8(CRDT_FORMAT_VERSION);
  writer.u8(crdt.code);
  crdt.write(state, writer);
}

/**
 * A reusable writer, because allocating one costs more than encoding a typical delta. Discarded after a large state.
 */
let spare: StateWriter | undefined;
const SPARE_BYTES_MAX = 65_536;

/**
 * Decodes a state or delta.
 *
 * @throws `BytesError` or `InvariantError` if the input has another version or type, is corrupt, or has trailing bytes.
 */
export function decodeCrdt<S>(crdt: Crdt<S>, bytes: Uint8Array): S {
  const reader = new StateReader(bytes);
  const version = reader.u8();
  assert(
    version === CRDT_FORMAT_VERSION,
    `cannot read a CRDT state of format ${version}: expected format ${CRDT_FORMAT_VERSION}`,
  );
  const code = reader.u8();
  assert(code === crdt.code, `a state of type ${code} is not a ${crdt.name} (type ${crdt.code})`);
  const state = crdt.read(reader);
  reader.expectEnd();
  return state;
}

/** Validates a value and returns the value, or the copy, that a state should store. See {@link Codec.keep}. */
export function keptValue<T>(codec: Codec<T>, value: T): T {
  if (codec.keep !== undefined) return codec.keep(value);
  bytesOf(codec, value);
  return value;
}

/** Compares values by their encodings. The order is arbitrary but the same on every replica. */
export function compareEncoded<T>(codec: Codec<T>, a: T, b: T): number {
  const [x, y] = [bytesOf(codec, a), bytesOf(codec, b)];
  for (let i = 0; i < x.length && i < y.length; i++) if (x[i] !== y[i]) return x[i]! - y[i]!;
  return x.length - y.length;
}

function bytesOf<T>(codec: Codec<T>, value: T): Uint8Array {
  const writer = new StateWriter();
  codec.write(value, writer);
  return writer.take();
}
