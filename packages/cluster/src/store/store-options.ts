import { objectionToNames, shownValue } from '@quorate/patterns/base';
import { CoreError } from '../protocol/errors.ts';
import type { Sight } from './seen.ts';
import { Session } from './session.ts';

export interface ReadOptions {
  /** For a store with `replicas`: how many of the processes that keep a key must answer. Default: what the store says. */
  readonly answers?: number | undefined;
  /** How long to wait for them. Default 2,000. */
  readonly timeoutMs?: number | undefined;
  /** The call sees all that this session has written and read of the key, in whichever process, or waits until it can. */
  readonly session?: Session | undefined;
}

export type ListOptions = Omit<ReadOptions, 'answers'>;

export interface WriteOptions {
  /** How many processes must have it before the call resolves, this one included. Default: what the store says. */
  readonly copies?: number | undefined;
  /** How long to wait for them. Default 2,000, and 1,000 more for each 2 MiB of the value. */
  readonly timeoutMs?: number | undefined;
  /** The call sees all that this session has written and read of the key, in whichever process, or waits until it can. */
  readonly session?: Session | undefined;
  /** Whether the call waits until this process has it on its disk, where it has a data directory. Default: what the store says. */
  readonly waitForDisk?: boolean | undefined;
}

export interface StoreOptions {
  /** For all its writes. Default 1: this process has it, and the others are told. With `replicas`: more than half of them. */
  readonly copies?: number | undefined;
  /** Keeps each key in so many processes instead of in all, for data that is too large for one. The same number wherever the store is used. */
  readonly replicas?: number | undefined;
  /** With `replicas`, for all reads: how many of the processes that keep a key must answer. Default: as many as it takes to see every write that more than half of them have. */
  readonly answers?: number | undefined;
  /** With `replicas`: other processes take the place of those that keep a key and cannot be reached. Then it can be written as long as enough processes are there, and a read may miss what was. */
  readonly sloppy?: boolean | undefined;
  /** For all its writes. Default true. Without it a write is acknowledged some milliseconds before it is on the disk. */
  readonly waitForDisk?: boolean | undefined;
}

export const TIMEOUT_MS: number = 2000;
/** A write has a second more for so much. */
const BYTES_PER_SECOND = 2 * 1024 * 1024;
/** Of a change or a message. Each travels in one frame, which may have twice as much. */
export const SIZE_BYTES_MAX: number = 256 * 1024 * 1024;
const TIMEOUT_MAX_MS = 86_400_000;
const STORE = ['type', 'copies', 'replicas', 'answers', 'sloppy', 'waitForDisk'];
const READ = ['answers', 'timeoutMs', 'session'];
const WRITE = ['copies', 'timeoutMs', 'waitForDisk', 'session'];
export const CALLS: { readonly [call in 'read' | 'list' | 'write' | 'expiring']: readonly string[] } = {
  read: READ,
  list: ['timeoutMs', 'session'],
  write: WRITE,
  expiring: [...WRITE, 'ttlMs'],
};

/** What is added to the time that a write is given, unless it says how long it waits. Whole seconds: 0 for nearly all. */
export function carryingMs(sizeBytes: number): number {
  return 1000 * Math.floor(sizeBytes / BYTES_PER_SECOND);
}

/** Throws `CoreError`, `request-too-large`, for what no other process would be sure to get. */
export function expectCarriable(
  what: 'a write to store' | 'a message of channel',
  name: string,
  sizeBytes: number,
): void {
  if (sizeBytes <= SIZE_BYTES_MAX) return;
  const sizes = `has ${Math.ceil(sizeBytes / 2 ** 20)} MiB, and may have ${SIZE_BYTES_MAX / 2 ** 20}`;
  throw new CoreError('request-too-large', `${what} "${name}" ${sizes}: nothing was sent; split it`);
}

/** Throws `TypeError` for an option that is misspelt. */
export function expectStoreOptions(store: string, options: StoreOptions): void {
  expectKnown(store, options, STORE);
}

/** The same for those of a call, and for a time or a session that is none. */
export function expectCallOptions(store: string, options: ReadOptions | undefined, known: readonly string[]): void {
  if (options === undefined) return;
  expectKnown(store, options, known);
  const { timeoutMs, session } = options;
  if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs > 0 && timeoutMs <= TIMEOUT_MAX_MS))
    throw new TypeError(
      `timeoutMs must be a number of milliseconds above 0, and at most a day, not ${shownValue(timeoutMs)}`,
    );
  if (session !== undefined && !(session instanceof Session))
    throw new TypeError(`session must be what node.session(token) gives, not ${JSON.stringify(session)}`);
}

/** Of those of a read, those that are for a list of keys too. */
export function listOptionsOf(options: ReadOptions | undefined): ListOptions | undefined {
  return options && { timeoutMs: options.timeoutMs, session: options.session };
}

export function sightOf(options: ReadOptions | undefined, store: string, key: string): Sight | undefined {
  return options?.session?.sight(store, key);
}

function expectKnown(store: string, options: object, known: readonly string[]): void {
  if (typeof options !== 'object' || options === null)
    throw new TypeError(`store "${store}": options must be an object, not ${String(options)}`);
  const objection = objectionToNames(Object.keys(options), known);
  if (objection !== undefined) throw new TypeError(`store "${store}": ${objection}`);
}
