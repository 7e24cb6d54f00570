/**
 * A delta-state CRDT: a join semilattice of immutable states.
 *
 * Shapiro, Preguiça, Baquero, Zawirski, "Conflict-Free Replicated Data Types", SSS 2011 (state-based CRDTs); Almeida,
 * Shoker, Baquero, "Delta State Replicated Data Types", JPDC 2018 (deltas).
 *
 * A mutator returns a *delta*, not a new full state. A delta is a small state that applies the change when merged:
 *
 *     const delta = gCounter.increment(count, 'a');
 *     count = gCounter.merge(count, delta); // Apply it locally.
 *     send(delta);                          // Receivers may merge it in any order, and more than once.
 *
 * Deltas also merge with each other, so they can be batched. Send the full state occasionally to repair lost deltas.
 * Use `checkLaws` to test your own types.
 */
import { assert, wellFormedKey } from '../base/index.ts';
import type { StateReader, StateWriter } from './state-bytes.ts';

export interface Crdt<S> {
  /** The type's name in error messages. */
  readonly name: string;
  /** Type code in the binary format. 1 to 63 are reserved for Quorate, and 64 to 255 are for applications. */
  readonly code: number;
  /** The initial state (the bottom of the lattice). */
  readonly empty: S;
  /** Returns the least upper bound of both states, or `a` itself if `b` adds nothing. */
  merge(a: S, b: S): S;
  equals(a: S, b: S): boolean;
  /** Appends the state's encoding. Equal states must produce equal bytes. */
  write(state: S, writer: StateWriter): void;
  /** Reads a state written by `write`. Throws `BytesError` or `InvariantError` if the input is malformed. */
  read(reader: StateReader): S;
}

/** Encodes the values in a register, set or map. Equal values must produce equal bytes. */
export interface Codec<T> {
  write(value: T, writer: StateWriter): void;
  read(reader: StateReader): T;
  /**
   * Validates a value and returns what the state should store: the value itself, or a copy if it is mutable.
   *
   * Must throw if the value cannot be encoded, because one such value makes the whole state impossible to send or
   * store. If this method is omitted, each value is validated by encoding it once.
   */
  keep?(value: T): T;
}

export const textCodec: Codec<string> = {
  write: (value, writer) => writer.text(value),
  read: (reader) => reader.text(),
  keep: (value) => wellFormedKey(value, 'a value'),
};

export const numberCodec: Codec<number> = {
  write: (value, writer) => writer.f64(value),
  read: (reader) => reader.f64(),
  keep: (value) => {
    assert(typeof value === 'number', 'a value must be a number');
    return value;
  },
};

export const booleanCodec: Codec<boolean> = {
  write: (value, writer) => writer.boolean(value),
  read: (reader) => reader.boolean(),
  keep: (value) => {
    assert(typeof value === 'boolean', 'a value must be true or false');
    return value;
  },
};

export const bytesCodec: Codec<Uint8Array> = {
  write: (value, writer) => writer.bytes(value),
  read: (reader) => reader.bytes().slice(),
  keep: (value) => {
    assert(ArrayBuffer.isView(value), 'a value must be bytes (a Uint8Array)');
    return new Uint8Array(value);
  },
};
