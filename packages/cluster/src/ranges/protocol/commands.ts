/** The commands in a range's log. An entry is a format byte, a timestamp, and a batch of commands. */
import { binary, type Codec, list, optional, struct, uint, union } from './codec.ts';
import { boundsCodec, type Span } from './spans.ts';
import {
  type AttemptId,
  attemptCodec,
  type Stamp,
  stampCodec,
  type Transaction,
  transactionCodec,
} from './transactions.ts';

/** The version of the ranges' log entries, snapshots and files. */
export const RANGES_FORMAT = 1;

/** One value of a key, or its deletion. */
export interface Version extends Stamp {
  /** `DELETED`, or the encoding of `data`. */
  readonly encoding: number;
  readonly data: Uint8Array;
  readonly expireAtMs: number;
}
export const DELETED = 0;

export interface KeyVersion {
  readonly key: string;
  readonly version: Version;
}

/** A commit whose other ranges may still hold its locks. */
export interface Decision {
  readonly id: AttemptId;
  readonly stamp: Stamp;
  /** One locked key in each of the other ranges. */
  readonly participants: readonly string[];
}

/** The recent outcomes of one client. An aborted attempt has no stamp. */
export interface SessionRecord {
  readonly client: string;
  readonly settledBelow: number;
  readonly latestBirth: number;
  readonly outcomes: readonly { readonly sequence: number; readonly stamp: Stamp | undefined }[];
}

/** What a range knows besides its keys and locks. A range that takes over keys inherits all of it. */
export interface Ledger {
  readonly safeTime: number;
  readonly horizon: number;
  readonly forgottenBefore: number;
  readonly sessions: readonly SessionRecord[];
  readonly decisions: readonly Decision[];
}

export type TransactionCommand =
  /** Validates a part of a transaction and locks its keys. */
  | { readonly kind: 'prepare'; readonly id: AttemptId; readonly anchor: string; readonly part: Transaction }
  /** At home: validates and applies the last part, which commits the whole transaction. */
  | {
      readonly kind: 'commit';
      readonly id: AttemptId;
      /** The client no longer asks for the outcome of earlier attempts. */
      readonly settledBelow: number;
      readonly anchor: string;
      readonly part: Transaction;
      readonly participants: readonly string[];
    }
  /** At home: aborts the attempt unless it has committed, and returns its outcome. */
  | { readonly kind: 'settle'; readonly id: AttemptId; readonly anchor: string }
  /** Applies or, without a stamp, discards a prepared part in the range of `key`. */
  | { readonly kind: 'resolve'; readonly id: AttemptId; readonly key: string; readonly stamp: Stamp | undefined }
  /** At home: drops decisions that every participant has applied. */
  | { readonly kind: 'forget'; readonly ids: readonly AttemptId[] };

export type MaintenanceCommand =
  /** Allows versions and outcomes from before these times to be discarded. */
  | { readonly kind: 'advance'; readonly horizon: number; readonly forgottenBefore: number }
  /** Discards the versions of these keys that no snapshot can see. */
  | { readonly kind: 'collect'; readonly keys: readonly string[] }
  /** Deletes those of the keys that have expired by `nowMs`, and are not locked. */
  | { readonly kind: 'expire'; readonly keys: readonly string[]; readonly nowMs: number };

/** The steps of handing keys over to an adjacent range. See `machine/transfers.ts`. */
export type TransferCommand =
  | { readonly kind: 'begin-export'; readonly transfer: number; readonly span: Span }
  | { readonly kind: 'freeze'; readonly transfer: number }
  | { readonly kind: 'end-export'; readonly transfer: number }
  | { readonly kind: 'import'; readonly transfer: number; readonly versions: readonly KeyVersion[] }
  | { readonly kind: 'end-import'; readonly transfer: number; readonly span: Span; readonly ledger: Ledger };

export type Command = TransactionCommand | MaintenanceCommand | TransferCommand;

export const versionCodec: Codec<Version> = {
  write(writer, { timestamp, position, encoding, data, expireAtMs }) {
    writer.uint(timestamp);
    writer.uint(position);
    writer.uint(encoding);
    writer.bytes(data);
    writer.uint(expireAtMs);
  },
  read: (reader) => ({
    timestamp: reader.uint(),
    position: reader.uint(),
    encoding: reader.uint(),
    data: reader.bytes(),
    expireAtMs: reader.uint(),
  }),
};
export const keyVersionsCodec: Codec<readonly KeyVersion[]> = list(
  struct<KeyVersion>({ key: binary, version: versionCodec }),
);
export const ledgerCodec: Codec<Ledger> = struct<Ledger>({
  safeTime: uint,
  horizon: uint,
  forgottenBefore: uint,
  sessions: list(
    struct<SessionRecord>({
      client: binary,
      settledBelow: uint,
      latestBirth: uint,
      outcomes: list(struct<SessionRecord['outcomes'][number]>({ sequence: uint, stamp: optional(stampCodec) })),
    }),
  ),
  decisions: list(struct<Decision>({ id: attemptCodec, stamp: stampCodec, participants: list(binary) })),
});

export const commandCodec: Codec<Command> = union<Command>({
  prepare: { id: attemptCodec, anchor: binary, part: transactionCodec },
  commit: { id: attemptCodec, settledBelow: uint, anchor: binary, part: transactionCodec, participants: list(binary) },
  settle: { id: attemptCodec, anchor: binary },
  resolve: { id: attemptCodec, key: binary, stamp: optional(stampCodec) },
  forget: { ids: list(attemptCodec) },
  advance: { horizon: uint, forgottenBefore: uint },
  collect: { keys: list(binary) },
  expire: { keys: list(binary), nowMs: uint },
  'begin-export': { transfer: uint, span: boundsCodec },
  freeze: { transfer: uint },
  'end-export': { transfer: uint },
  import: { transfer: uint, versions: keyVersionsCodec },
  'end-import': { transfer: uint, span: boundsCodec, ledger: ledgerCodec },
});
