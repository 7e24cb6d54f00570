/** The parts of a transaction, as clients send them and as ranges log them. */
import { binary, type Codec, list, oneOf, struct, uint } from './codec.ts';
import { type Span, spanCodec } from './spans.ts';

/** Timestamps count microseconds. They follow the wall clock roughly, but only their order matters for safety. */
export const TICKS_PER_MS = 1000;
/** An attempt can commit only this close to its `birth`. That bounds how long its outcome must be remembered. */
export const ATTEMPT_WINDOW_TICKS: number = 60_000 * TICKS_PER_MS;

/** Identifies a commit: the timestamp of its batch, and its position in the batch. Timestamp 0 means "absent". */
export interface Stamp {
  readonly timestamp: number;
  readonly position: number;
}

/** One attempt to commit. It is sent at most once, so an id never has two outcomes. */
export interface AttemptId {
  /** Random bytes, chosen by the client. */
  readonly client: string;
  readonly sequence: number;
  /** The client's estimate of the timestamp at its first attempt. Of two attempts, the older may wait for the other. */
  readonly birth: number;
}

export interface Check extends Stamp {
  /** The check's position in the client's request. */
  readonly index: number;
  readonly key: string;
}

/**
 * A change of the key `start`. The operand of `sum`, `min` and `max` is in `data`.
 *
 * The key of a `set-versionstamped` depends on the commit's timestamp. The coordinator widens its span to all keys that
 * it can become, and the last 16 characters of `start` are then the lowest possible timestamp.
 */
export interface Mutation extends Span {
  readonly kind: 'set' | 'set-versionstamped' | 'delete' | 'sum' | 'min' | 'max';
  readonly encoding: number;
  readonly data: Uint8Array;
  /** 0 if the value does not expire. */
  readonly expireAtMs: number;
}

/** A whole transaction, or the part of it that concerns one range. */
export interface Transaction {
  /** The snapshot at which `reads` were read. */
  readonly readAt: number;
  readonly reads: readonly Span[];
  readonly checks: readonly Check[];
  readonly mutations: readonly Mutation[];
}

/** The key whose range decides and records the outcome. That range is the transaction's home. */
export function anchorOf({ mutations, checks, reads }: Transaction): string {
  return mutations[0]?.start ?? checks[0]?.key ?? reads[0]?.start ?? '';
}

export function nameOf({ client, sequence }: AttemptId): string {
  return `${client}:${sequence}`;
}

export function isOlder(a: AttemptId, b: AttemptId): boolean {
  if (a.birth !== b.birth) return a.birth < b.birth;
  return a.client === b.client ? a.sequence < b.sequence : a.client < b.client;
}

export function compareStamps(a: Stamp, b: Stamp): number {
  return a.timestamp - b.timestamp || a.position - b.position;
}

export const TIMESTAMP_DIGITS = 16;

/** `toString(16)` is several times slower than a table, and every entry that is read gets a versionstamp. */
const TWO_DIGITS = /* @__PURE__ */ Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

function fourDigits(value: number): string {
  return TWO_DIGITS[(value >>> 8) & 0xff]! + TWO_DIGITS[value & 0xff]!;
}

export function timestampDigits(timestamp: number): string {
  const [high, low] = [Math.floor(timestamp / 2 ** 32), timestamp >>> 0];
  return fourDigits(high >>> 16) + fourDigits(high) + fourDigits(low >>> 16) + fourDigits(low);
}

export function versionstampOf({ timestamp, position }: Stamp): string {
  return timestampDigits(timestamp) + fourDigits(position);
}

export const attemptCodec: Codec<AttemptId> = {
  write(writer, { client, sequence, birth }) {
    writer.binary(client);
    writer.uint(sequence);
    writer.uint(birth);
  },
  read: (reader) => ({ client: reader.binary(), sequence: reader.uint(), birth: reader.uint() }),
};

export const stampCodec: Codec<Stamp> = struct<Stamp>({ timestamp: uint, position: uint });
export const checkCodec: Codec<Check> = struct<Check>({ index: uint, key: binary, timestamp: uint, position: uint });

const mutationKind = oneOf('set', 'set-versionstamped', 'delete', 'sum', 'min', 'max');
export const mutationCodec: Codec<Mutation> = {
  write(writer, { kind, start, end, encoding, data, expireAtMs }) {
    mutationKind.write(writer, kind);
    writer.binary(start);
    writer.binary(end);
    writer.uint(encoding);
    writer.bytes(data);
    writer.uint(expireAtMs);
  },
  read: (reader) => ({
    kind: mutationKind.read(reader),
    start: reader.binary(),
    end: reader.binary(),
    encoding: reader.uint(),
    data: reader.bytes(),
    expireAtMs: reader.uint(),
  }),
};

const [spanList, checkList, mutationList] = [list(spanCodec), list(checkCodec), list(mutationCodec)];
export const transactionCodec: Codec<Transaction> = {
  write(writer, { readAt, reads, checks, mutations }) {
    writer.uint(readAt);
    spanList.write(writer, reads);
    checkList.write(writer, checks);
    mutationList.write(writer, mutations);
  },
  read: (reader) => ({
    readAt: reader.uint(),
    reads: spanList.read(reader),
    checks: checkList.read(reader),
    mutations: mutationList.read(reader),
  }),
};
