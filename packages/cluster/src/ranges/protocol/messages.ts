/** The requests that clients send to a node and that nodes send to each other, and the replies to both. */
import { binary, type Codec, flag, list, oneOf, optional, struct, text, trailing, uint, union } from './codec.ts';
import { type Command, commandCodec, type Version, versionCodec } from './commands.ts';
import {
  type Directory,
  directoryCodec,
  type TimestampMode,
  type Transfer,
  timestampModeCodec,
  transferCodec,
} from './directory.ts';
import { type Span, spanCodec } from './spans.ts';
import {
  type AttemptId,
  attemptCodec,
  type Check,
  checkCodec,
  type Stamp,
  type Transaction,
  transactionCodec,
} from './transactions.ts';

export interface Scan extends Span {
  readonly limit: number;
  readonly reverse: boolean;
  /** A `count` ignores `limit`. */
  readonly returns: 'entries' | 'keys' | 'count';
}

export interface Entry extends Version {
  readonly key: string;
}

export interface Page {
  readonly entries: readonly Entry[];
  readonly count: number;
  /** What remains to be scanned, if the end of a range or a size limit came first. */
  readonly rest: Span | undefined;
}

/** An operator's request to the directory. */
export type Administration =
  | { readonly kind: 'status' }
  | { readonly kind: 'split'; readonly key: string }
  /** Merges the range that starts at `key` with its predecessor. */
  | { readonly kind: 'merge'; readonly key: string }
  | {
      readonly kind: 'drain';
      readonly node: number;
      readonly isDraining: boolean;
      /** Asks for `ok` as soon as the drain is recorded, instead of when it is complete. */
      readonly start?: 'if-safe' | 'forced' | undefined;
    };

export type ClientRequest =
  /** If `at` is 0, the node chooses a new snapshot. */
  | { readonly kind: 'read'; readonly at: number; readonly scans: readonly Scan[] }
  | {
      readonly kind: 'commit';
      readonly id: AttemptId;
      readonly settledBelow: number;
      readonly transaction: Transaction;
    }
  | { readonly kind: 'settle'; readonly id: AttemptId; readonly anchor: string }
  /** Answered when a check no longer holds, or after a few seconds. */
  | { readonly kind: 'wait'; readonly checks: readonly Check[] }
  /** Keeps the versions of a snapshot for another retention period. */
  | { readonly kind: 'pin'; readonly at: number }
  | { readonly kind: 'administer'; readonly request: Administration };

/** A request to the leader of a range. */
export type RangeRequest =
  | Extract<ClientRequest, { kind: 'read' | 'wait' }>
  | { readonly kind: 'propose'; readonly command: Command }
  /** Starts or joins the copying phase of a transfer. Answered `ok` once the destination owns the span. */
  | { readonly kind: 'export'; readonly transfer: Transfer };

/** A request to the leader of the directory. */
export type DirectoryRequest =
  Extract<ClientRequest, { kind: 'pin' | 'administer' }> | { readonly kind: 'timestamps'; readonly count: number };

/** The initial configuration of the directory's group. */
export interface Founding {
  readonly founders: readonly number[];
  readonly timestamps: TimestampMode;
}

/** The directory leader's periodic message to every node. It is answered with a `report`. */
export interface Sync {
  readonly kind: 'sync';
  readonly version: number;
  /** Left out if the node has reported this version. */
  readonly directory: Directory | undefined;
  readonly horizon: number;
  /** The nodes that have responded recently. */
  readonly live: readonly number[];
  readonly leaders: readonly Leader[];
}

export interface Leader {
  readonly group: number;
  readonly node: number;
  readonly term: number;
}

export type PeerRequest =
  RangeRequest | DirectoryRequest | Sync | { readonly kind: 'found'; readonly founding: Founding };

/** A leader's view of its group. */
export interface GroupReport {
  readonly group: number;
  readonly term: number;
  /** Empty during a membership change. */
  readonly voters: readonly number[];
  /** The voters that are missing entries. */
  readonly lagging: readonly number[];
  readonly sizeBytes: number;
  readonly keys: number;
  readonly locks: number;
  readonly operationsPerSecond: number;
  /**
   * Sorted keys whose median divides the range. A range that is too busy reports a sample of its load. One that is too
   * large, or soon will be, reports its start and the key at which it wants to split. Otherwise the list is empty.
   */
  readonly sampleKeys: readonly string[];
  /** Whether a later horizon would let it discard something. */
  readonly wantsHorizon: boolean;
}

export type FailureCode =
  'invalid-argument' | 'too-large' | 'type-mismatch' | 'snapshot-expired' | 'no-space' | 'unsupported';

/** Every reply except `committed` and `unknown` to a `commit` means that it was not applied, and never will be. */
export type Reply =
  | { readonly kind: 'ok' }
  | { readonly kind: 'not-leader'; readonly leader: number | undefined }
  /** Nothing was done, and a later request may succeed. */
  | { readonly kind: 'retry'; readonly reason: string }
  /** The request may have been applied, or may still be. */
  | { readonly kind: 'unknown' }
  | { readonly kind: 'failed'; readonly code: FailureCode; readonly message: string }
  | { readonly kind: 'pages'; readonly at: number; readonly pages: readonly Page[] }
  | ({ readonly kind: 'committed' } & Stamp)
  | { readonly kind: 'check-failed'; readonly checks: readonly number[] }
  | { readonly kind: 'conflict' }
  | { readonly kind: 'aborted' }
  /** The attempt can no longer commit, and its outcome is no longer recorded. */
  | { readonly kind: 'forgotten' }
  /** The attempt's `birth` is too far from the current timestamp. */
  | { readonly kind: 'wrong-birth'; readonly now: number }
  /** The destination of a transfer has already taken the span over. */
  | { readonly kind: 'transferred' }
  | { readonly kind: 'timestamps'; readonly timestamps: readonly number[] }
  | { readonly kind: 'report'; readonly version: number; readonly groups: readonly GroupReport[] }
  | { readonly kind: 'status'; readonly json: string };

export const OK: Reply = { kind: 'ok' };
export const UNKNOWN: Reply = { kind: 'unknown' };
/** A split, merge or drain is in progress. The client repeats its request until the change is complete. */
export const CHANGE_BEGUN = 'the change has begun';
export const MOVED: Reply = retry('the keys are moving to another range');

export function retry(reason: string): Reply {
  return { kind: 'retry', reason };
}

export function failed(code: FailureCode, message: string): Reply {
  return { kind: 'failed', code, message };
}

const returnsCodec = oneOf('entries', 'keys', 'count');
const scan: Codec<Scan> = {
  write(writer, { start, end, limit, reverse, returns }) {
    writer.binary(start);
    writer.binary(end);
    writer.uint(limit);
    writer.boolean(reverse);
    returnsCodec.write(writer, returns);
  },
  read: (reader) => ({
    start: reader.binary(),
    end: reader.binary(),
    limit: reader.uint(),
    reverse: reader.boolean(),
    returns: returnsCodec.read(reader),
  }),
};
const read = { at: uint, scans: list(scan) };
const wait = { checks: list(checkCodec) };
const pin = { at: uint };
const administer = {
  request: union<Administration>({
    status: {},
    split: { key: binary },
    merge: { key: binary },
    drain: { node: uint, isDraining: flag, start: trailing(oneOf('if-safe', 'forced')) },
  }),
};

export const foundingCodec: Codec<Founding> = struct<Founding>({
  founders: list(uint),
  timestamps: timestampModeCodec,
});

export const clientRequestCodec: Codec<ClientRequest> = union<ClientRequest>({
  read,
  commit: { id: attemptCodec, settledBelow: uint, transaction: transactionCodec },
  settle: { id: attemptCodec, anchor: binary },
  wait,
  pin,
  administer,
});

/** On the wire, the id of the addressed group comes first. */
export const peerRequestCodec: Codec<PeerRequest> = union<PeerRequest>({
  read,
  wait,
  propose: { command: commandCodec },
  export: { transfer: transferCodec },
  pin,
  administer,
  timestamps: { count: uint },
  sync: {
    version: uint,
    directory: optional(directoryCodec),
    horizon: uint,
    live: list(uint),
    leaders: list(struct<Leader>({ group: uint, node: uint, term: uint })),
  },
  found: { founding: foundingCodec },
});

const entry: Codec<Entry> = {
  write(writer, value) {
    writer.binary(value.key);
    versionCodec.write(writer, value);
  },
  read: (reader) => ({
    key: reader.binary(),
    timestamp: reader.uint(),
    position: reader.uint(),
    encoding: reader.uint(),
    data: reader.bytes(),
    expireAtMs: reader.uint(),
  }),
};
const [entryList, restCodec] = [list(entry), optional(spanCodec)];
const page: Codec<Page> = {
  write(writer, { entries, count, rest }) {
    entryList.write(writer, entries);
    writer.uint(count);
    restCodec.write(writer, rest);
  },
  read: (reader) => ({ entries: entryList.read(reader), count: reader.uint(), rest: restCodec.read(reader) }),
};

export const replyCodec: Codec<Reply> = union<Reply>({
  ok: {},
  'not-leader': { leader: optional(uint) },
  retry: { reason: text },
  unknown: {},
  failed: {
    code: oneOf('invalid-argument', 'too-large', 'type-mismatch', 'snapshot-expired', 'no-space', 'unsupported'),
    message: text,
  },
  pages: { at: uint, pages: list(page) },
  committed: { timestamp: uint, position: uint },
  'check-failed': { checks: list(uint) },
  conflict: {},
  aborted: {},
  forgotten: {},
  'wrong-birth': { now: uint },
  transferred: {},
  timestamps: { timestamps: list(uint) },
  report: {
    version: uint,
    groups: list(
      struct<GroupReport>({
        group: uint,
        term: uint,
        voters: list(uint),
        lagging: list(uint),
        sizeBytes: uint,
        keys: uint,
        locks: uint,
        operationsPerSecond: uint,
        sampleKeys: list(binary),
        wantsHorizon: flag,
      }),
    ),
  },
  status: { json: text },
});
