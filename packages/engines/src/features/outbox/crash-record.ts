/** The record `outbox/NAME`, which tells the next relay what this one was doing when it crashed. */
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import type { LockHandle } from '../lock/lock-handle.ts';

/** Stored as JSON. A message is identified by its position and id, so `redrive()` gives it a clean slate. */
export interface CrashRecord {
  /** The number of consecutive relays that have not deleted the record, including the current one. */
  readonly relays: number;
  /** For each suspected message, the number of relays that crashed during its time slice. */
  readonly blamed: Readonly<Record<string, number>>;
  /** The message that is being delivered alone. */
  readonly turn?: string | undefined;
}

/** Left by a relay that was shut down early, with deliveries in flight. It counts as no crash. */
export const INTERRUPTED: CrashRecord = { relays: 0, blamed: {} };

const BLAMED_MAX = 8;
const TIMEOUT_MS = 2000;

/** Deliveries do not depend on the record, so no method rejects. */
export class CrashRecordStore<Tx> {
  readonly #context: Context<Tx>;
  readonly #key: string;
  readonly #lease: LockHandle<Tx>;
  #revision = 0n;
  #lastWrite: Promise<void> = Promise.resolve();

  constructor(context: Context<Tx>, outbox: string, lease: LockHandle<Tx>) {
    this.#context = context;
    this.#key = `outbox/${outbox}`;
    this.#lease = lease;
  }

  /**
   * Writes and returns this relay's record, which counts the crash of the previous relay if that left one. Returns
   * undefined if the record cannot be read.
   *
   * @param onLeftBehind Called if the previous relay left a record.
   */
  async begin(onLeftBehind: () => void): Promise<CrashRecord | undefined> {
    const response = await this.#request(async () => ({ stored: await this.#context.backend.records.get(this.#key) }));
    if (response === undefined) return undefined;
    const { stored } = response;
    if (stored !== undefined) onLeftBehind();
    this.#revision = stored?.revision ?? 0n;
    const record = successorOf(stored && recordOf(stored.value));
    await this.write(record);
    return record;
  }

  /** Undefined deletes the record. */
  write(record: CrashRecord | undefined): Promise<void> {
    this.#lastWrite = this.#lastWrite.then(async () => {
      // Only the lease holder writes, so a conflict comes from one of our own writes whose response was lost.
      if ((await this.#request(() => this.#put(record))) === false) await this.#request(() => this.#put(record));
    });
    return this.#lastWrite;
  }

  async #put(record: CrashRecord | undefined): Promise<boolean> {
    // A delivery may have blocked the event loop beyond the lease. That counts as a crash, but the backend would still
    // accept the write if no other instance has taken over.
    this.#lease.checkExpiry();
    if (this.#lease.hasEnded) return true;
    const value = record && new TextEncoder().encode(JSON.stringify(record));
    const { stored, revision } = await this.#context.backend.records.put(this.#key, value, this.#revision, this.#lease);
    this.#revision = revision;
    return stored;
  }

  #request<T>(send: () => Promise<T>): Promise<T | undefined> {
    const what = "request for the relay's crash record";
    return withTimeout(this.#context.env, TIMEOUT_MS, what, send).catch(() => undefined);
  }
}

function successorOf(previous: CrashRecord | undefined): CrashRecord {
  const { relays = 0, blamed = {}, turn: isolated } = previous ?? {};
  const others = Object.entries(blamed).filter(([message]) => message !== isolated);
  const all = isolated === undefined ? others : [...others, [isolated, (blamed[isolated] ?? 0) + 1] as const];
  return { relays: relays + 1, blamed: Object.fromEntries(all.slice(-BLAMED_MAX)) };
}

/** A record that a manual edit has corrupted counts as absent. */
function recordOf(value: Uint8Array): CrashRecord | undefined {
  try {
    const record = JSON.parse(new TextDecoder().decode(value)) as CrashRecord;
    return Number.isSafeInteger(record.relays) ? { ...record, blamed: { ...record.blamed } } : undefined;
  } catch {
    return undefined;
  }
}
