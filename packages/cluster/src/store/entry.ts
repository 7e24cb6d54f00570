/** One key, in one of two forms: open, as objects that can be read and merged at once; or packed, as one text, in a tenth of the memory. */
import { BytesError, ByteWriter, binaryFromBytes, bytesFromBinary, InvariantError } from '@quorate/patterns/base';
import { decodeCrdt, encodeCrdt } from '@quorate/patterns/crdt';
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

export class OpenEntry<K extends KindName = KindName> implements Entry<K> {
  readonly namespace: string;
  readonly key: string;
  readonly kind: K;
  readonly bucket: number;
  state: States[K];
  fingerprint: Uint8Array | undefined;
  /** Of its state, when the fingerprint was taken. */
  bytes = 0;
  /** Whether it then had several values that were set at once. */
  hasSiblings = false;
  /** Whether it stands in line to be packed. */
  isInLine = false;

  constructor(namespace: string, kind: K, key: string, bucket: number) {
    this.namespace = namespace;
    this.kind = kind;
    this.key = key;
    this.bucket = bucket;
    this.state = kinds[kind].crdt.empty as States[K];
  }

  get encoded(): Uint8Array {
    return stateOf(this);
  }

  get isHeld(): boolean {
    return !kinds[this.kind].isNothing(this.state as never);
  }
}

/** A text of bytes: whether the key holds something, its fingerprint, its state. */
export type Packed = string;

const STATE_AT = 1 + MERKLE_HASH_BYTES;
/** For what is small, and used at once: an array of its own would cost more than all else. */
const SMALL_BYTES = 1024;
const writer: ByteWriter = new ByteWriter(SMALL_BYTES);

/** `encoded`: that of the entry, of which its fingerprint was taken. */
export function pack({ isHeld, fingerprint }: OpenEntry, encoded: Uint8Array): Packed {
  writer.boolean(isHeld);
  writer.raw(fingerprint!);
  writer.raw(encoded);
  return binaryFromBytes(writer.lend());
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
    return bytesFromBinary(this.#packed.slice(STATE_AT));
  }

  get fingerprint(): Uint8Array {
    return bytesFromBinary(this.#packed.slice(1, STATE_AT));
  }

  get isHeld(): boolean {
    return this.#packed.charCodeAt(0) === 1;
  }

  opened(bucket: number): OpenEntry<K> {
    const entry = new OpenEntry(this.namespace, this.kind, this.key, bucket);
    entry.state = this.state;
    entry.fingerprint = this.fingerprint;
    entry.bytes = this.#packed.length - STATE_AT;
    return entry;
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

export function stateOf<K extends KindName>({ kind, state }: Pick<Entry<K>, 'kind' | 'state'>): Uint8Array {
  return encodeCrdt(kinds[kind].crdt as never, state as never);
}

/** Throws `TypeError` for what cannot be read. */
export function decoded<K extends KindName>(kind: K, state: Uint8Array): States[K] {
  try {
    return decodeCrdt(kinds[kind].crdt as never, state) as States[K];
  } catch (error) {
    if (!(error instanceof BytesError || error instanceof InvariantError || error instanceof TypeError)) throw error;
    throw new TypeError(`what was received is no state of type ${kind}`, { cause: error });
  }
}
