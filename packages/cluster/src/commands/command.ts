import type { ByteReader, ByteWriter } from '@quorate/patterns/base';
import type { Sliced } from '../core/machine/work-meter.ts';
import type { CoreError } from '../protocol/errors.ts';
import type { ReplicatedState } from './replicated-state.ts';

/** The field common to all requests and responses. */
export interface Kinded {
  readonly kind: string;
}
export interface Answered extends Kinded {
  readonly revision: number;
}

/**
 * The encoding and behaviour of one command, with request type `Q` and response type `A`. `table.ts` lists all
 * commands.
 *
 * Commands are stored in logs, so `code` and the encoding must never change, and `apply` must behave the same in every
 * release.
 */
export interface CommandDefinition<Q extends Kinded, A extends Answered> {
  readonly kind: Q['kind'];
  /** The first byte of the encoded command. See `Kind`. */
  readonly code: number;
  /** The protocol version that introduced it. Default 1. It is refused until all members support that version. */
  readonly since?: number;
  /** Whether clients may submit it as a plain write. Other commands are created by the server, for example on login. */
  readonly fromClients: boolean;
  /** Whether the command is still applied while the `corrupt` alarm is active. */
  readonly whenCorrupt: 'refused' | 'applied';
  /** The response's encoding. Absent for put, delete and txn, whose responses the key codec handles. */
  readonly answer?: ResponseDefinition<A>;
  write(writer: ByteWriter, request: Q): void;
  /** Decodes the request. Throws `BytesError` if it is malformed. */
  read(reader: ByteReader): Q;
  /** Validates the request without reading the state. Returns the first error. */
  check?(request: Q): CoreError | undefined;
  /** Whether it grows the state, and is therefore refused while the `no-space` alarm is active. */
  needsSpace?(request: Q): boolean;
  /**
   * Applies the command and never throws. An error leaves the state unchanged, unless its outcome is `applied`.
   *
   * A command that can touch many keys returns a generator. Clients are served between its slices, so it must keep its
   * changes invisible until the last one.
   */
  apply(state: ReplicatedState, request: Q): A | CoreError | Sliced<A | CoreError>;
  /**
   * A fast path that replaces `read`, `check` and `apply` in the state machine, to avoid allocating a request object.
   */
  applyEncoded?(state: ReplicatedState, reader: ByteReader, input: Uint8Array): A | CoreError;
}

/** The encoding of a response's body. The caller writes and reads the code and the revision. */
export interface ResponseDefinition<A extends Answered> {
  readonly kind: A['kind'];
  readonly code: number;
  /** Whether the response is only a few numbers. Sessions store such responses as objects, and others encoded. */
  readonly isSmall: boolean;
  write(writer: ByteWriter, answer: A): void;
  read(reader: ByteReader, revision: number): A;
}
