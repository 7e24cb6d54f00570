import { ByteReader } from '@quorate/patterns/base';
import { decodeCommand, readHeader } from '../../commands/encoding.ts';
import type { Command } from '../../commands/table.ts';
import { Kind, SESSION_FLAG } from '../../protocol/codec/kinds.ts';
import { readTxn } from '../../protocol/codec/txn-requests.ts';
import { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import { TXN_TOTAL_OPERATIONS_MAX, tooManyInTotal } from '../../protocol/validation.ts';
import type { CoreBackend } from '../service/core-backend.ts';
import { checkResponseSize } from './response-size.ts';

/** A shorter transaction has too few comparisons to exceed the limit on compared keys, and is not decoded. */
const CHECKED_TXN_BYTES_MIN = 512;

interface AdmissionSink {
  readonly isOpen: () => boolean;
  readonly submit: (id: number, command: Uint8Array, forward: boolean) => void;
  readonly refuse: (id: number, error: CoreError) => void;
}

/**
 * Checks a connection's writes against this node's state before they enter the log, and keeps them in order.
 *
 * A delete is refused if its previous values could not be returned, because the caller would lose them. Concurrent
 * writes can still make the response too large. A transaction is refused if it would take too long to apply.
 */
export class WriteAdmission {
  readonly #backend: Pick<CoreBackend, 'state' | 'slices' | 'quota'>;
  readonly #sink: AdmissionSink;
  /** The writes that arrived during a check that takes several slices. The connection's request limit bounds them. */
  #waiting: Parameters<AdmissionSink['submit']>[] | undefined;
  /** The total size of the waiting writes. */
  waitingBytes = 0;

  constructor(backend: Pick<CoreBackend, 'state' | 'slices' | 'quota'>, sink: AdmissionSink) {
    this.#backend = backend;
    this.#sink = sink;
  }

  /** Submits or refuses a write, now or later. `encoded` is not used after this call. */
  admit(id: number, encoded: Uint8Array, forward: boolean): void {
    if (this.#waiting !== undefined) {
      this.#waiting.push([id, encoded.slice(), forward]);
      this.waitingBytes += encoded.length;
      return;
    }
    const kind = encoded[0]! & ~SESSION_FLAG;
    if (kind === Kind.drain && !this.#backend.quota.hasReserve) return this.#sink.refuse(id, coreError('no-space'));
    const isTxn = kind === Kind.txn || kind === Kind.drain;
    const isChecked = kind === Kind.deleteRange || (isTxn && encoded.length >= CHECKED_TXN_BYTES_MIN);
    const command = isChecked ? decoded(encoded) : undefined;
    if (command?.kind === 'delete-range' && command.prevKv === true && command.rangeEnd !== undefined) {
      return this.#measure(id, encoded.slice(), forward, command);
    }
    const rejection = command?.kind === 'txn' ? this.#backend.state.checkTxnCost(command) : undefined;
    if (rejection === undefined) this.#sink.submit(id, encoded, forward);
    else this.#sink.refuse(id, rejection);
  }

  #measure(
    id: number,
    encoded: Uint8Array,
    forward: boolean,
    { key, rangeEnd }: Command & { kind: 'delete-range' },
  ): void {
    const { state, slices } = this.#backend;
    const waiting: Parameters<AdmissionSink['submit']>[] = [];
    this.#waiting = waiting;
    slices.start(state.rangeBytes({ kind: 'range', key, rangeEnd }), this.#sink.isOpen, (bytes) => {
      const rejection = bytes instanceof CoreError ? undefined : checkResponseSize(bytes);
      if (rejection === undefined) this.#sink.submit(id, encoded, forward);
      else this.#sink.refuse(id, rejection);
      this.#waiting = undefined;
      for (const write of waiting) {
        this.waitingBytes -= write[1].length;
        this.admit(...write);
      }
    });
  }
}

/**
 * Throws `too-many-operations` for an encoded transaction that is too large to decode in one piece, without decoding
 * all of it. May also throw `BytesError`.
 */
export function expectFewOperations(encoded: Uint8Array): void {
  // An operation takes at least two bytes.
  if (encoded.length <= 2 * TXN_TOTAL_OPERATIONS_MAX) return;
  const reader = new ByteReader(encoded);
  const first = reader.u8();
  readHeader(reader, first);
  if ((first & ~SESSION_FLAG) === Kind.drain && reader.u8() !== Kind.txn) return;
  let total = 0;
  readTxn(reader, 1, (length) => {
    total += length;
    if (total > TXN_TOTAL_OPERATIONS_MAX) throw tooManyInTotal();
  });
}

/** Unwraps `drain`. Returns `undefined` for a malformed command, which the state machine refuses. */
function decoded(encoded: Uint8Array): Command | undefined {
  try {
    const { command } = decodeCommand(encoded);
    return command.kind === 'drain' ? command.request : command;
  } catch (error) {
    if (error instanceof CoreError) return undefined;
    throw error;
  }
}
