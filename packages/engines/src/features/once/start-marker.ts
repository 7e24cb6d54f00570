/**
 * For work that must never start twice. A marker is stored before the work starts, with the reply that retries get if
 * the work never ends. Only its writer replaces the marker, so the real result needs no lease and may arrive late.
 */
import { sameBytes } from '@quorate/patterns/integrity';
import type { StoredRecord } from '../../ports/backend.ts';
import { extendExpiry } from '../../ports/extend-expiry.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError, inProgress } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { encodeRecord, type Fingerprint, startedBy } from './record.ts';
import { type Retention, scheduleExpiry } from './retention.ts';
import { type Attempt, attemptsAt, retryInBackground, writeResult } from './write-retries.ts';

/** The checks for a marker that may still appear become rarer: about 25 in ten minutes. */
const CHECK_GROWTH = 1.3;
const CHECK_INTERVAL_MAX_MS = 60_000;

const mayStillApply = (error: unknown): boolean => isTransient(error) && error.outcome !== 'not-applied';

export class StartMarker<Tx> {
  readonly #context: Context<Tx>;
  readonly #held: LockHandle<Tx>;
  readonly #createdAt: number;
  readonly #retention: Retention | undefined;
  #revision = 0n;
  /** Once it is replaced, the key may belong to a later request, whose expiry a delayed attempt must not change. */
  #isReplaced = false;
  /** Whether the backend sets the expiry together with each write. */
  #ttlApplied = false;

  constructor(context: Context<Tx>, held: LockHandle<Tx>, retention: Retention | undefined) {
    this.#context = context;
    this.#held = held;
    this.#retention = retention;
    this.#createdAt = context.env.clock.monotonic();
  }

  /**
   * Stores the marker, or returns the record that the key already has. If this rejects, the work must not start, and a
   * marker that may have been written is removed in the background.
   */
  async write(fingerprint: Fingerprint, replyIfUnfinished: string): Promise<StoredRecord | undefined> {
    const { name } = this.#held;
    const writing = this.#write(encodeRecord(fingerprint, replyIfUnfinished, this.#held.token));
    try {
      return await withTimeout(this.#context.env, REQUEST_TIMEOUT_MS, `recording the start of ${name}`, () => writing);
    } catch (error) {
      const isLeaseLost = error instanceof EngineError && error.code === 'lease-lost';
      const mayExist = isTransient(error) || Object(error).outcome === 'unknown' || this.#revision !== 0n;
      if (isLeaseLost || mayExist) this.#retract(writing, error);
      if (!isLeaseLost) throw error;
      const message = `${name}: the backend took longer than ttlMs to record its start`;
      throw new EngineError('unavailable', message, { outcome: 'not-applied', cause: error });
    }
  }

  /** Replaces the marker with a result, or removes it. If the lease ends first, rejects and keeps trying. */
  replace(record: Uint8Array | undefined): Promise<void> {
    const held = this.#held;
    return writeResult(this.#context, {
      name: held.name,
      sizeBytes: record?.length ?? 0,
      attempt: this.#attemptsToReplace(record),
      isOverdue: () => held.hasEnded,
    });
  }

  async #write(marker: Uint8Array): Promise<StoredRecord | undefined> {
    const held = this.#held;
    const { records } = this.#context.backend;
    const { stored, revision, ttlApplied } = await records.put(held.name, marker, 0n, held, this.#retention?.keepMs);
    this.#ttlApplied = ttlApplied === true;
    if (!stored) {
      const existing = await records.get(held.name, held);
      // A proxy may have sent the read to a replica that lags behind.
      if (existing === undefined) throw inProgress(held.name);
      // The marker is our own if the client has resent the write.
      if (startedBy(existing) !== held.token) return existing;
    }
    this.#revision = revision;
    await this.#scheduleExpiry();
    return undefined;
  }

  /**
   * Removes a marker whose write failed. Such a write can appear much later, for example if its commit waits for a
   * standby, so this keeps checking for it.
   */
  #retract(writing: Promise<unknown>, error: unknown): void {
    const { clock } = this.#context.env;
    const since = clock.monotonic();
    let mayAppear = mayStillApply(error);
    let nextCheckMs = 0;
    let check: { readonly remove: Attempt<boolean>; readonly mayAppearLater: boolean } | undefined;
    const removeWhenDue = async (): Promise<void> => {
      const ageMs = clock.monotonic() - since;
      if (ageMs < nextCheckMs) throw error;
      check ??= { remove: this.#attemptsToReplace(undefined), mayAppearLater: mayAppear };
      if ((await check.remove()) || !check.mayAppearLater) return;
      check = undefined;
      nextCheckMs = Math.min(CHECK_GROWTH * ageMs, ageMs + CHECK_INTERVAL_MAX_MS);
      throw error;
    };
    const inBackground = (attempt: Attempt): void => void retryInBackground(this.#context, attempt).catch(() => {});
    inBackground(removeWhenDue);
    writing.then(
      () => {
        mayAppear = false;
        inBackground(this.#attemptsToReplace(undefined));
      },
      (reason: unknown) => {
        mayAppear = mayStillApply(reason);
      },
    );
  }

  #attemptsToReplace(record: Uint8Array | undefined): Attempt<boolean> {
    return attemptsAt(this.#context, this.#held.name, () => this.#replace(record));
  }

  /** Returns whether the key had a record. */
  async #replace(record: Uint8Array | undefined): Promise<boolean> {
    const { name, token } = this.#held;
    const { records } = this.#context.backend;
    const keepMs = this.#retention?.keepMs;
    const mayExpireSoon = keepMs !== undefined && this.#context.env.clock.monotonic() - this.#createdAt > keepMs / 2;
    if (mayExpireSoon && !this.#ttlApplied && !this.#isReplaced)
      await extendExpiry(records, name, this.#revision, keepMs);
    // The default retention lasts days, so it may count from the start of the request. That makes this write cheaper.
    const keepsExpiry = this.#ttlApplied && this.#retention?.onRefused !== undefined && !mayExpireSoon;
    const expiry = (): 'kept' | number | undefined => (keepsExpiry && this.#revision !== 0n ? 'kept' : keepMs);
    let replacement: Uint8Array | undefined;
    // The revision changes after a lost acknowledgement, and on etcd when an expiry is set. It is 0n after the expiry.
    while (!(await records.put(name, record, this.#revision, undefined, expiry())).stored) {
      const stored = await records.get(name);
      replacement = startedBy(stored) === token ? undefined : stored?.value;
      if (replacement !== undefined) break;
      this.#revision = stored?.revision ?? 0n;
    }
    if (record !== undefined && sameBytes(replacement ?? record, record)) await this.#scheduleExpiry();
    const hadRecord = replacement !== undefined || this.#revision !== 0n;
    this.#isReplaced ||= hadRecord;
    return hadRecord;
  }

  async #scheduleExpiry(): Promise<void> {
    if (this.#retention === undefined || this.#ttlApplied || this.#isReplaced) return;
    await scheduleExpiry(this.#context.backend.records, this.#held.name, this.#retention);
  }
}
