/** One key, in one of two forms: open, as objects that can be read and merged at once; or packed, as bytes, in a tenth of the memory. */
import { BytesError, ByteWriter, InvariantError } from '@quorate/patterns/base';
import { decodeCrdt, StateWriter, writeCrdt } from '@quorate/patterns/crdt';
import { MERKLE_HASH_BYTES, SHA256 } from '@quorate/patterns/integrity';
import { type KindName, kinds, type States } from './kinds.ts';

export interface RecordName {
  readonly namespace: string;
  readonly key: string;
}

export const nameOf = ({ namespace, key }: RecordName): string => `${namespace.length}:${namespace}${key}`;

/** A key in either form: to be looked at, not to be changed. */
export interface Entry<K extends KindName = KindName> extends RecordName {
  readonly kind: K;
  readonly state: States[K];
  /** Its state as it travels. */
  readonly encoded: Uint8Array;
  /** As the tree has it; undefined while it has none. */
  readonly fingerprint: Uint8Array | undefined;
  /** False when all that is left is what was removed. */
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
  /** Of its state, when the fingerprint was taken. */
  bytes = 0;
  /** Whether it then had several values that were set at once. */
  hasSiblings = false;
  /** False for one that is only looked at, and lies packed all the while. */
  isOpen = false;
  /** Whether it stands in line to be packed. */
  isInLine = false;

  constructor(namespace: string, kind: K, key: string, { hash, bucket }: Pick<DecodedEntry, 'hash' | 'bucket'>) {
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

  /** Nothing of `packed` is kept. */
  unpack(packed: Packed): this {
    this.state = decoded(this.kind, packed.subarray(STATE_AT));
    this.fingerprint = packed.slice(1, STATE_AT);
    this.bytes = packed.length - STATE_AT;
    return this;
  }
}

/** Whether the key holds something, its fingerprint, its state. */
export type Packed = Uint8Array;

export const isHeldIn = (packed: Packed): boolean => packed[0] === 1;

const STATE_AT = 1 + MERKLE_HASH_BYTES;
/** For what is small, and used at once: an array of its own would cost more than all else. */
const SMALL_BYTES = 1024;
const writer: ByteWriter = new ByteWriter(SMALL_BYTES);

/** `encoded`: that of the entry, of which its fingerprint was taken. Good until the next call. */
export function pack({ isHeld, fingerprint }: DecodedEntry, encoded: Uint8Array): Packed {
  writer.boolean(isHeld);
  writer.raw(fingerprint!);
  writer.raw(encoded);
  return writer.lend();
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
    return this.#packed.subarray(STATE_AT);
  }

  get fingerprint(): Uint8Array {
    return this.#packed.subarray(1, STATE_AT);
  }

  get isHeld(): boolean {
    return isHeldIn(this.#packed);
  }
}

/** Of its name, too: many keys have the same state, and a bucket in which one has what the other lacks would look like one in which it is the other way round. */
export function fingerprintOf({ namespace, key }: RecordName, encoded: Uint8Array): Uint8Array {
  const to = encoded.length > SMALL_BYTES ? new ByteWriter(encoded.length + SMALL_BYTES) : writer;
  to.text(namespace);
  to.text(key);
  to.raw(encoded);
  return SHA256.of(to.lend()).slice(0, MERKLE_HASH_BYTES);
}

/** States lie behind one another in its memory, which is kept as long as one of them is: they are on their way somewhere. */
let states: StateWriter = new StateWriter();
const SHARED_BYTES_MAX = 65_536;

export function encodeState<K extends KindName>({ kind, state }: Pick<Entry<K>, 'kind' | 'state'>): Uint8Array {
  // One that could not be written has left its beginning.
  states.reset();
  writeCrdt(kinds[kind].crdt as never, state as never, states);
  const bytes = states.take();
  if (bytes.length > SHARED_BYTES_MAX) states = new StateWriter();
  return bytes;
}

/** Throws `TypeError` for what cannot be read. */
export function decoded<K extends KindName>(kind: K, state: Uint8Array): States[K] {
  try {
    return decodeCrdt(kinds[kind].crdt as never, state) as States[K];
  } catch (error) {
    if (!(error instanceof BytesError || error instanceof InvariantError || error instanceof TypeError)) throw error;
    throw new TypeError(`the received data is not a valid state of type ${kind}`, { cause: error });
  }
}
