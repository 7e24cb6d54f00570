/**
 * A key in one of its two forms. A decoded entry consists of objects that can be read and merged directly. A packed
 * entry consists of bytes, and takes about a tenth of the memory.
 */
import { BytesError, ByteWriter, InvariantError } from '@quorate/patterns/base';
import { CRDT_FORMAT_VERSION, decodeCrdt, StateReader, StateWriter, writeCrdt } from '@quorate/patterns/crdt';
import { MERKLE_HASH_BYTES, SHA256 } from '@quorate/patterns/integrity';
import { DotContext } from '@quorate/patterns/time';
import { type KindName, kinds, type States } from './kinds.ts';

export interface RecordName {
  readonly namespace: string;
  readonly key: string;
}

/** Returns a string that identifies a key across namespaces. */
export const nameOf = ({ namespace, key }: RecordName): string => `${namespace.length}:${namespace}${key}`;

/** A read-only view of a key in either form. */
export interface Entry<K extends KindName = KindName> extends RecordName {
  readonly kind: K;
  readonly state: States[K];
  /** The state in its wire encoding. */
  readonly encoded: Uint8Array;
  /** The fingerprint that the Merkle tree has for this key. Undefined until the key has been added to the tree. */
  readonly fingerprint: Uint8Array | undefined;
  /** False if the key has no value, and only records what was removed. */
  readonly isHeld: boolean;
}

export class DecodedEntry<K extends KindName = KindName> implements Entry<K> {
  readonly namespace: string;
  readonly key: string;
  readonly kind: K;
  readonly hash: number;
  readonly bucket: number;
  state: States[K];
  fingerprint: Uint8Array | undefined;
  /** The size of the encoded state when the fingerprint was computed. */
  bytes = 0;
  /** Whether the key had concurrent values when the fingerprint was computed. */
  hasSiblings = false;
  /** False for a temporary copy of a key that stays packed. */
  isCached = false;
  /** Whether the entry is in the eviction queue. */
  isQueued = false;

  constructor(namespace: string, kind: K, key: string, hash: number, bucket: number) {
    this.namespace = namespace;
    this.kind = kind;
    this.key = key;
    this.hash = hash;
    this.bucket = bucket;
    this.state = kinds[kind].crdt.empty as States[K];
  }

  get encoded(): Uint8Array {
    return encodeState(this);
  }

  get isHeld(): boolean {
    return !kinds[this.kind].isNothing(this.state as never);
  }

  /** Fills this entry from its packed form. Keeps no reference to `packed`. */
  unpack(packed: Packed): this {
    this.state = decoded(this.kind, stateIn(packed));
    this.fingerprint = packed.slice(1, STATE_AT);
    this.bytes = packed.length - STATE_AT;
    return this;
  }
}

/**
 * A packed key: a flags byte, the fingerprint and the encoded state. This layout is stored and sent, so it must not
 * change.
 *
 * Bit 0 of the flags says whether the key has a value. If a key of type `cells` has exactly one cell, with a name of
 * one ASCII character, the other bits hold that character. This lets a gateway skip its plain strings without decoding.
 */
export type Packed = Uint8Array;

export const STATE_AT: number = 1 + MERKLE_HASH_BYTES;

export const hasValue = (flags: number): boolean => (flags & 1) === 1;
export const hasOneCell = (flags: number): boolean => flags > 1;
export const isOnlyCell = (flags: number, name: string): boolean =>
  name.length === 1 && hasOneCell(flags) && flags >> 1 === name.charCodeAt(0);
export const fingerprintIn = (packed: Packed): Uint8Array => packed.subarray(1, STATE_AT);
export const stateIn = (packed: Packed): Uint8Array => packed.subarray(STATE_AT);

export function flagsOf({ kind, state, isHeld }: Pick<Entry, 'kind' | 'state' | 'isHeld'>): number {
  if (!isHeld) return 0;
  const cells = kind === 'cells' ? (state as States['cells']).store.entries : undefined;
  const name = cells?.size === 1 ? cells.keys()[0]! : '';
  return name.length === 1 && name < '\x80' ? (name.charCodeAt(0) << 1) | 1 : 1;
}

/** Small results share one buffer, because allocating an array for each would dominate the cost. */
const SCRATCH_BYTES = 1024;
const scratch: ByteWriter = new ByteWriter(SCRATCH_BYTES);

/** Packs an entry whose fingerprint was computed from `encoded`. The result is valid until the next call. */
export function pack(entry: DecodedEntry, encoded: Uint8Array): Packed {
  scratch.u8(flagsOf(entry));
  scratch.raw(entry.fingerprint!);
  scratch.raw(encoded);
  return scratch.lend();
}

export class PackedEntry<K extends KindName = KindName> implements Entry<K> {
  readonly namespace: string;
  readonly key: string;
  readonly kind: K;
  readonly #packed: Packed;

  constructor(namespace: string, kind: K, key: string, packed: Packed) {
    this.namespace = namespace;
    this.kind = kind;
    this.key = key;
    this.#packed = packed;
  }

  get state(): States[K] {
    return decoded(this.kind, this.encoded);
  }

  get encoded(): Uint8Array {
    return stateIn(this.#packed);
  }

  get fingerprint(): Uint8Array {
    return fingerprintIn(this.#packed);
  }

  get isHeld(): boolean {
    return hasValue(this.#packed[0]!);
  }
}

/**
 * Hashes a key's name and state. Many keys have equal states, so without the name two buckets with different keys
 * could have the same hash.
 */
export function fingerprintOf({ namespace, key }: RecordName, encoded: Uint8Array): Uint8Array {
  const to = encoded.length > SCRATCH_BYTES ? new ByteWriter(encoded.length + SCRATCH_BYTES) : scratch;
  to.text(namespace);
  to.text(key);
  to.raw(encoded);
  return SHA256.of(to.lend()).slice(0, MERKLE_HASH_BYTES);
}

/** Encoded states are views of a shared buffer, which stays allocated while any of them is in use. */
let states: StateWriter = new StateWriter();
const SHARED_BYTES_MAX = 65_536;

export function encodeState<K extends KindName>({ kind, state }: Pick<Entry<K>, 'kind' | 'state'>): Uint8Array {
  // Discard the partial output of an earlier call that threw.
  states.reset();
  writeCrdt(kinds[kind].crdt as never, state as never, states);
  const bytes = states.take();
  if (bytes.length > SHARED_BYTES_MAX) states = new StateWriter();
  return bytes;
}

/** Decodes a state. Throws `TypeError` if it is invalid. */
export function decoded<K extends KindName>(kind: K, state: Uint8Array): States[K] {
  try {
    return decodeCrdt(kinds[kind].crdt as never, state) as States[K];
  } catch (error) {
    throw invalidState(kind, error);
  }
}

/** Whether a packed state has the current format and the given type. Checks only its header. */
export const hasStateHeader = (kind: KindName, packed: Packed): boolean =>
  packed[STATE_AT] === CRDT_FORMAT_VERSION && packed[STATE_AT + 1] === kinds[kind].crdt.code;

/** Returns the actors of an encoded causal state, without decoding its values. Throws like {@link decoded}. */
export function actorsIn(kind: KindName, state: Uint8Array): readonly string[] {
  try {
    const reader = new StateReader(state, 2);
    return DotContext.read(reader, () => reader.name()).actors;
  } catch (error) {
    throw invalidState(kind, error);
  }
}

function invalidState(kind: KindName, error: unknown): unknown {
  if (!(error instanceof BytesError || error instanceof InvariantError || error instanceof TypeError)) return error;
  return new TypeError(`the received data is not a valid state of type ${kind}`, { cause: error });
}
