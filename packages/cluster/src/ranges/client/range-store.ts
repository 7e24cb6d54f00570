/**
 * The `KvStore` of a cluster.
 *
 * A commit is applied at most once, because each attempt has its own id and is sent once. If its response is lost, the
 * client asks the attempt's home range to abort it unless it has committed, and only then makes another attempt.
 */
import { after } from '@quorate/env/async';
import { binaryFromBytes, type Instant, offAbort, onAbort } from '@quorate/patterns/base';
import {
  type KvCallOptions,
  type KvCheck,
  type KvCommitResult,
  KvError,
  type KvScan,
  type KvSpan,
  type KvStore,
  type KvStoredEntry,
  type KvStoreSnapshot,
  type KvWrite,
} from '../../kv/store.ts';
import type { Page, Reply, Scan } from '../protocol/messages.ts';
import { type AttemptId, anchorOf, TICKS_PER_MS, type Transaction, versionstampOf } from '../protocol/transactions.ts';
import { RETENTION_MS } from '../settings.ts';
import { checkOf, entryOf, scanOf, spanOf, transactionOf } from './conversions.ts';
import { type CallerEnv, type Deadline, errorOf, RangeCaller, type SendToRanges } from './range-caller.ts';

const CLIENT_ID_BYTES = 12;
const PIN_EVERY_MS = RETENTION_MS / 4;

type Entries = readonly (readonly KvStoredEntry[])[];

/** A snapshot's timestamp. It is 0 until the first read has chosen it. */
interface Moment {
  at: number;
  /** The read that is choosing it. */
  choosing: Promise<unknown> | undefined;
}

export class RangeStore implements KvStore {
  readonly #env: CallerEnv;
  readonly #caller: RangeCaller;
  readonly #closed: AbortSignal;
  readonly #client: string;
  #nextSequence = 0;
  /** The attempts whose outcome is awaited, and the lowest of them. */
  readonly #unsettled = new Set<number>();
  #settledBelow = 0;
  /** The latest timestamp seen, from which the current one is estimated. */
  #seen: { readonly timestamp: number; readonly at: Instant } | undefined;
  readonly #open = new Set<Moment>();
  #pinTimer: Disposable | undefined;
  readonly #pinning = { handleEvent: (): void => this.#stopPinning() };

  /**
   * `timeoutMs` limits each call. Finding out whether a commit was applied may take as long again. Once `closed`
   * aborts,
   * open snapshots are no longer pinned.
   */
  constructor(env: CallerEnv, send: SendToRanges, timeoutMs: number, closed: AbortSignal) {
    this.#closed = closed;
    this.#env = env;
    this.#caller = new RangeCaller(env, send, timeoutMs);
    this.#client = binaryFromBytes(env.random.stream('kv-client').fill(new Uint8Array(CLIENT_ID_BYTES)));
  }

  read(scans: readonly KvScan[], options?: KvCallOptions): Promise<Entries> {
    return this.#read({ at: 0, choosing: undefined }, scans, options);
  }

  commit(write: KvWrite, options?: KvCallOptions): Promise<KvCommitResult> {
    return this.#commit(transactionOf(0, [], write), options);
  }

  snapshot(): KvStoreSnapshot {
    const moment: Moment = { at: 0, choosing: undefined };
    this.#open.add(moment);
    if (this.#pinTimer === undefined && !this.#closed.aborted) {
      this.#pinTimer = this.#pinLater();
      onAbort(this.#closed, this.#pinning);
    }
    return {
      read: (scans, options) => this.#inSnapshot(moment, () => this.#read(moment, scans, options)),
      count: (span, options) => this.#inSnapshot(moment, () => this.#count(moment, span, options)),
      // A snapshot that has served no read has nothing to validate.
      commit: (reads, write, options) =>
        this.#commit(transactionOf(moment.at, moment.at === 0 ? [] : reads, write), options),
      close: () => {
        this.#open.delete(moment);
        if (this.#open.size === 0) this.#stopPinning();
      },
    };
  }

  async waitForChange(known: readonly KvCheck[], options?: KvCallOptions): Promise<void> {
    const caller = this.#caller;
    await caller.call({ kind: 'wait', checks: known.map(checkOf) }, caller.deadline(options?.signal, RETENTION_MS));
  }

  // --- Reads

  /** Runs a read, after the snapshot's first one has chosen the timestamp. */
  #inSnapshot<T>(moment: Moment, read: () => Promise<T>): Promise<T> {
    if (moment.at !== 0) return read();
    if (moment.choosing !== undefined) return moment.choosing.then(() => this.#inSnapshot(moment, read));
    const first = read();
    const done = (): void => {
      moment.choosing = undefined;
    };
    moment.choosing = first.then(done, done);
    return first;
  }

  async #read(moment: Moment, asked: readonly KvScan[], options: KvCallOptions | undefined): Promise<Entries> {
    const results = asked.map((): KvStoredEntry[] => []);
    let pending: { readonly scan: Scan; readonly entries: KvStoredEntry[] }[] = [];
    for (let i = 0; i < asked.length; i++) {
      const scan = scanOf(asked[i]!);
      if (scan !== undefined) pending.push({ scan, entries: results[i]! });
    }
    while (pending.length > 0) {
      const pages = await this.#pages(
        moment,
        pending.map(({ scan }) => scan),
        this.#caller.deadline(options?.signal),
      );
      const unfinished: typeof pending = [];
      for (let i = 0; i < pending.length; i++) {
        const [{ scan, entries }, { entries: found, rest }] = [pending[i]!, pages[i]!];
        for (const entry of found) entries.push(entryOf(entry));
        if (rest === undefined) continue;
        unfinished.push({
          scan: { ...scan, start: rest.start, end: rest.end, limit: scan.limit - found.length },
          entries,
        });
      }
      pending = unfinished;
    }
    return results;
  }

  async #count(moment: Moment, asked: KvSpan, options: KvCallOptions | undefined): Promise<number> {
    let total = 0;
    for (let span = spanOf(asked); span !== undefined;) {
      const scan = { start: span.start, end: span.end, limit: 1, reverse: false, returns: 'count' } as const;
      const [page] = await this.#pages(moment, [scan], this.#caller.deadline(options?.signal));
      total += page!.count;
      span = page!.rest;
    }
    return total;
  }

  async #pages(moment: Moment, scans: readonly Scan[], deadline: Deadline): Promise<readonly Page[]> {
    const reply = await this.#caller.call({ kind: 'read', at: moment.at, scans }, deadline);
    if (reply.kind !== 'pages') throw unexpected(reply);
    if (moment.at === 0) this.#saw(reply.at);
    moment.at = reply.at;
    return reply.pages;
  }

  /** One pin covers all of this client's snapshots, because it holds back the horizon. */
  #pinLater(): Disposable {
    return after(this.#env, PIN_EVERY_MS, () => {
      this.#pinTimer = this.#pinLater();
      let at = Number.POSITIVE_INFINITY;
      for (const moment of this.#open) if (moment.at !== 0) at = Math.min(at, moment.at);
      if (at === Number.POSITIVE_INFINITY) return;
      // Without its pin, a snapshot fails with `snapshot-expired`.
      this.#caller.call({ kind: 'pin', at }, this.#caller.deadline(undefined, PIN_EVERY_MS)).catch(() => {});
    });
  }

  #stopPinning(): void {
    this.#pinTimer?.[Symbol.dispose]();
    this.#pinTimer = undefined;
    offAbort(this.#closed, this.#pinning);
  }

  // --- Commits

  async #commit(transaction: Transaction, options: KvCallOptions | undefined): Promise<KvCommitResult> {
    const caller = this.#caller;
    const deadline = caller.deadline(options?.signal);
    if (this.#seen === undefined) await this.#pages({ at: 0, choosing: undefined }, [], deadline);
    let birth = this.#now();
    for (;;) {
      const id = { client: this.#client, sequence: this.#nextSequence++, birth };
      this.#unsettled.add(id.sequence);
      let reply: Reply;
      try {
        reply = await caller.send({ kind: 'commit', id, settledBelow: this.#settledBelow, transaction }, deadline);
        if (reply.kind === 'unknown') reply = await this.#settle(id, anchorOf(transaction), options?.signal);
      } finally {
        this.#unsettled.delete(id.sequence);
        while (this.#settledBelow < this.#nextSequence && !this.#unsettled.has(this.#settledBelow))
          this.#settledBelow += 1;
      }
      switch (reply.kind) {
        case 'committed':
          return { kind: 'committed', versionstamp: versionstampOf(reply) };
        case 'check-failed':
          return { kind: 'check-failed', failedChecks: reply.checks };
        case 'conflict':
          return reply;
        case 'failed':
          throw errorOf(reply);
        case 'wrong-birth':
          this.#saw(reply.now);
          birth = reply.now;
          break;
        default:
        // The attempt was certainly not applied, so make another.
      }
      await caller.backOff(deadline, reply);
    }
  }

  /** Resolves with `committed` or `aborted`, or rejects with the outcome `unknown`. */
  async #settle(id: AttemptId, anchor: string, signal: AbortSignal | undefined): Promise<Reply> {
    let cause: unknown;
    try {
      const reply = await this.#caller.call({ kind: 'settle', id, anchor }, this.#caller.deadline(signal));
      if (reply.kind === 'committed' || reply.kind === 'aborted') return reply;
    } catch (error) {
      cause = error;
    }
    const code = cause instanceof KvError ? cause.code : 'timed-out';
    const why = cause instanceof Error ? cause.message : 'its outcome is no longer recorded';
    throw new KvError(code, `the commit may have been applied: ${why}`, { outcome: 'unknown', cause });
  }

  #saw(timestamp: number): void {
    this.#seen = { timestamp, at: this.#env.clock.monotonic() };
  }

  #now(): number {
    const { timestamp, at } = this.#seen!;
    return timestamp + Math.floor((this.#env.clock.monotonic() - at) * TICKS_PER_MS);
  }
}

export function unexpected({ kind }: Reply): KvError {
  return new KvError('unsupported', `the node sent an unexpected reply: ${kind}`);
}
