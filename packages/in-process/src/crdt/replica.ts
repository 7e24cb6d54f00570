/**
 * The base of the CRDT types: the local state, the replica's id, and the changes that have not been sent yet.
 *
 * Two replicas with the same id would lose updates, because each would mistake the other's changes for ones it has
 * already seen. So every replica gets a new random suffix, even when it starts from a saved state. This makes copying
 * or restoring a state safe. The cost is about 20 bytes, kept permanently, for each replica that makes a change.
 */
import { type Crdt, decodeCrdt, encodeCrdt } from '@quorate/patterns/crdt';
import { type Bytes, bytes, bytesReceived } from '../platform/bytes.ts';
import { checkOptions, type Rules, runtime, text } from '../platform/options.ts';
import { randomName } from '../platform/random-name.ts';
import { type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';

/** Options of a CRDT replica. */
export interface SharedOptions extends RuntimeOptions {
  /** Initial state, as returned by `save()` on any replica. Empty by default. */
  readonly saved?: Uint8Array | undefined;
  /**
   * A label that identifies this replica in the state, for debugging. It need not be unique, because a random suffix is
   * added. None by default.
   */
  readonly name?: string | undefined;
}

/** The replication methods of every CRDT type. The application transports the bytes between replicas. */
export interface Shared {
  /**
   * Returns the local changes since the previous call. The first call returns the whole state. Send the result to every
   * other replica.
   */
  changes(): Bytes;
  /**
   * Merges the output of another replica's `changes()` or `save()`. Order and duplicates do not matter. Returns false
   * if it contained nothing new. Merged changes do not appear in `changes()`; to relay them, forward the received
   * bytes.
   */
  merge(received: Uint8Array | ArrayBuffer): boolean;
  /** Returns the whole state. Store it, or send it to a replica that is new or has missed changes. */
  save(): Bytes;
}

const RULES: Rules<SharedOptions> = { env: runtime, saved: bytes, name: text };

export class Replica<S> {
  readonly #functionName: string;
  readonly #type: Crdt<S>;
  readonly actor: string;
  state: S;
  /** Whether `changes()` has been called. Its first call returns the whole state, so no delta is needed until then. */
  #hasSentState = false;
  /** The local changes since the last call of `changes()`. */
  #unsent: S | undefined;

  constructor(functionName: string, type: Crdt<S>, options: SharedOptions) {
    checkOptions(functionName, options, RULES);
    const { saved, name } = options;
    this.#functionName = functionName;
    this.#type = type;
    const random = randomName(runtimeOf(options).random.stream('replica'));
    this.actor = name === undefined ? random : `${name}~${random}`;
    this.state = saved === undefined ? type.empty : this.#read(saved);
  }

  /** Applies a local change. `delta` must have been computed from the current `state`. */
  change(delta: S): void {
    this.state = this.#type.merge(this.state, delta);
    if (this.#hasSentState) this.#unsent = this.#unsent === undefined ? delta : this.#type.merge(this.#unsent, delta);
  }

  changes(): Bytes {
    const delta = this.#hasSentState ? (this.#unsent ?? this.#type.empty) : this.state;
    this.#hasSentState = true;
    this.#unsent = undefined;
    return encodeCrdt(this.#type, delta) as Bytes;
  }

  merge(received: Uint8Array | ArrayBuffer): boolean {
    const before = this.state;
    this.state = this.#type.merge(before, this.#read(bytesReceived(this.#functionName, received)));
    return this.state !== before;
  }

  save(): Bytes {
    return encodeCrdt(this.#type, this.state) as Bytes;
  }

  #read(from: Uint8Array): S {
    try {
      return decodeCrdt(this.#type, from);
    } catch (error) {
      throw new TypeError(
        `${this.#functionName}: the bytes are not the output of save() or changes() of a ${this.#functionName}`,
        { cause: error },
      );
    }
  }
}
