import { type Names, objectionToOptions, shownValue } from '@quorate/patterns/base';
import { CoreError } from '../../protocol/errors.ts';
import type { SessionGuard } from '../sessions/observed-state.ts';
import { Session } from '../sessions/session.ts';

/** Options for reading from a store. */
export interface ReadOptions {
  /** With `replicas`: the read quorum, which is how many replicas must respond. Default: the store's `answers`. */
  readonly answers?: number | undefined;
  /** Timeout in milliseconds. Default 2,000. */
  readonly timeoutMs?: number | undefined;
  /** Makes the call see everything that this session has written or read of the key, waiting if necessary. */
  readonly session?: Session | undefined;
}

/** Options for listing a store's keys. */
export type ListOptions = Omit<ReadOptions, 'answers'>;

/** Options for writing to a store. */
export interface WriteOptions {
  /**
   * The write quorum: how many processes must have the write before the call resolves. Default: the store's `copies`.
   */
  readonly copies?: number | undefined;
  /** Timeout in milliseconds. Default 2,000, plus 1,000 for each 2 MiB of the value. */
  readonly timeoutMs?: number | undefined;
  /** Makes the call see everything that this session has written or read of the key, waiting if necessary. */
  readonly session?: Session | undefined;
  /** Whether to wait until the write is on this process's disk, if it has one. Default: the store's `waitForDisk`. */
  readonly waitForDisk?: boolean | undefined;
  /** Whether to wait until every connected process has the write. Default: the store's `waitForPeers`. */
  readonly waitForPeers?: boolean | undefined;
}

/** Options for opening a store. */
export interface StoreOptions {
  /** The write quorum. Default 1, with asynchronous replication to the others; with `replicas`, a majority of them. */
  readonly copies?: number | undefined;
  /**
   * Partitions the store, keeping each key in this many processes. Use the same number everywhere. Default: all
   * processes keep all keys.
   */
  readonly replicas?: number | undefined;
  /** With `replicas`: the read quorum. Default: a majority, or as many as it takes to overlap the write quorum. */
  readonly answers?: number | undefined;
  /**
   * With `replicas`: lets other processes stand in for unreachable replicas (a sloppy quorum). Writes then survive more
   * failures, but reads can miss them. Default `false`.
   */
  readonly sloppy?: boolean | undefined;
  /**
   * Whether writes wait for the disk. With `false`, they are acknowledged a few milliseconds before they are durable.
   * Default `true`.
   */
  readonly waitForDisk?: boolean | undefined;
  /**
   * Whether writes wait until every connected process has them, so that the next read sees them in any process. A
   * process that does not respond within `timeoutMs` is skipped, and the write still succeeds. Has no effect with
   * `replicas`. Default `true` for `expiring` stores, and `false` for the others.
   */
  readonly waitForPeers?: boolean | undefined;
}

export const TIMEOUT_MS: number = 2000;
/** The default timeout of a write grows by one second for each of these. */
const BYTES_PER_SECOND = 2 * 1024 * 1024;
/** The maximum size of a change or message. Each is sent in one frame, and frames may be twice as large. */
export const SIZE_BYTES_MAX: number = 256 * 1024 * 1024;
const TIMEOUT_MAX_MS = 86_400_000;
const STORE: Names<StoreOptions & { readonly type?: string }> = {
  type: true,
  copies: true,
  replicas: true,
  answers: true,
  sloppy: true,
  waitForDisk: true,
  waitForPeers: true,
};

/**
 * Returns the time to add to the default timeout of a write. It is in whole seconds, and so is 0 for nearly all writes.
 */
export function transferTimeMs(sizeBytes: number): number {
  return 1000 * Math.floor(sizeBytes / BYTES_PER_SECOND);
}

/** Throws `request-too-large` for data that might not fit into a frame. */
export function expectSizeWithinLimit(
  what: 'a write to store' | 'a message of channel',
  name: string,
  sizeBytes: number,
): void {
  if (sizeBytes <= SIZE_BYTES_MAX) return;
  const sizes = `has ${Math.ceil(sizeBytes / 2 ** 20)} MiB, and may have ${SIZE_BYTES_MAX / 2 ** 20}`;
  throw new CoreError('request-too-large', `${what} "${name}" ${sizes}: nothing was sent; split it`);
}

/** Throws `TypeError` for an unknown option. */
export function expectStoreOptions(store: string, options: StoreOptions): void {
  const objection = objectionToOptions(options, STORE);
  if (objection !== undefined) throw new TypeError(`store "${store}": ${objection}`);
}

/** Throws `TypeError` for an invalid `timeoutMs` or `session`. */
export function expectCallOptions(options: ReadOptions | undefined): void {
  if (options === undefined) return;
  const { timeoutMs, session } = options;
  if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs > 0 && timeoutMs <= TIMEOUT_MAX_MS))
    throw new TypeError(
      `timeoutMs must be a number of milliseconds above 0, and at most a day, not ${shownValue(timeoutMs)}`,
    );
  if (session !== undefined && !(session instanceof Session))
    throw new TypeError(`session must be a session returned by node.session(token), not ${JSON.stringify(session)}`);
}

/** Returns the read options that also apply to listing keys. */
export function listOptionsOf(options: ReadOptions | undefined): ListOptions | undefined {
  return options && { timeoutMs: options.timeoutMs, session: options.session };
}

export function sessionGuardOf(options: ReadOptions | undefined, store: string, key: string): SessionGuard | undefined {
  return options?.session?.sight(store, key);
}
