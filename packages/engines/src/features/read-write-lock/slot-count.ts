/**
 * The number of reader slots that a writer must check. Instances have different values of `readersMax` during a
 * deployment, so a reader with more slots than the default stores their number before it takes one. Both sides hold the
 * gate meanwhile.
 */
import type { StoredRecord } from '../../ports/record-store.ts';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { backoff, retry } from '../../runtime/async/retry.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import type { LockHandle } from '../lock/lock-handle.ts';

/** The default of `readersMax`. Every writer checks at least this many slots. */
export const READERS_MAX = 10;

export class SlotCount<Tx> {
  readonly #context: Context<Tx>;
  readonly #key: string;
  readonly #readersMax: number;
  readonly #timeoutMs: number;

  constructor(context: Context<Tx>, name: string, readersMax: number, timeoutMs: number = REQUEST_TIMEOUT_MS) {
    this.#context = context;
    this.#key = `readers/${name}`;
    this.#readersMax = readersMax;
    this.#timeoutMs = timeoutMs;
  }

  /** Returns the greatest `readersMax` that a reader may have. */
  async read(gate: LockHandle<Tx>, signal: AbortSignal): Promise<number> {
    return Math.max(this.#readersMax, countIn(await this.#get(gate, signal)));
  }

  /** Resolves once every writer will check all slots of this instance. */
  async publish(gate: LockHandle<Tx>, signal: AbortSignal): Promise<void> {
    const { records } = this.#context.backend;
    while (this.#readersMax > READERS_MAX) {
      const record = await this.#get(gate, signal);
      if (countIn(record) >= this.#readersMax) return;
      const value = new TextEncoder().encode(String(this.#readersMax));
      if ((await this.#send(() => records.put(this.#key, value, record?.revision ?? 0n), signal)).stored) return;
    }
  }

  #get({ name, token }: LockHandle<Tx>, signal: AbortSignal): Promise<StoredRecord | undefined> {
    return this.#send(() => this.#context.backend.records.get(this.#key, { name, token }), signal);
  }

  /** Retries until `signal` aborts, as it does when an outage outlasts the gate. */
  #send<T>(request: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const { env } = this.#context;
    const attempt = () => orAborted(withTimeout(env, this.#timeoutMs, `request for ${this.#key}`, request), signal);
    return retry(env, attempt, { delayMs: backoff(env, { baseMs: 50, capMs: 1000 }), signals: [signal] });
  }
}

const countIn = (record: StoredRecord | undefined): number =>
  record === undefined ? READERS_MAX : Number(new TextDecoder().decode(record.value));
