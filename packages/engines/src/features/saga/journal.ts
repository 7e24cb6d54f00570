/** What is kept of sagas in the engine: their journals, who runs them, and how they ended. All of it is written under the lease of who runs them. */
import type { SagaLog, SagaRecord } from '@quorate/patterns/transactions';
import type { Backend } from '../../ports/backend.ts';
import { type EngineEnv, sleep, withTimeout } from '../../runtime/async/time.ts';
import { DENIED_MS, isDenied } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import type { Edition } from './steps.ts';

/**
 * `by`: the attempt to begin it, so that one whose answer was lost knows its own, and who takes over knows whose it is. `at`: by the clock of who began it, for people who look; earlier versions left it out.
 */
export type Begun<I> = {
  readonly kind: 'begun';
  readonly input: I;
  readonly by: string;
  readonly at?: number;
} & Edition;

/** Of the record that says that a saga is open at a place, and of those with which it was begun or let go on from there. Earlier versions left it out of all but the first. */
export interface Claim {
  readonly by?: string | undefined;
}

const TIMEOUT_MS = 5000;
const AGAIN_MS = 100;
/** Entries in one answer. */
const READ_MAX = 200;

export const encode = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value));
export const decode = <T>(bytes: Uint8Array): T => JSON.parse(new TextDecoder().decode(bytes)) as T;

/** All of a journal. `read`: gives at most `limit` entries. */
export async function readJournal<I, R>(
  read: (from: bigint, limit: number) => Promise<readonly Uint8Array[]>,
): Promise<readonly SagaRecord<I, R>[]> {
  const records: SagaRecord<I, R>[] = [];
  for (;;) {
    const entries = await read(BigInt(records.length), READ_MAX);
    for (const entry of entries) records.push(decode(entry));
    if (entries.length < READ_MAX) return records;
  }
}

export class SagaJournal<Tx, I, R> implements SagaLog<I, R> {
  readonly #engine: Backend<Tx>;
  readonly #env: EngineEnv;
  readonly #held: LockHandle<Tx>;
  readonly #pace: ConcurrencyLimiter;

  constructor(engine: Backend<Tx>, env: EngineEnv, held: LockHandle<Tx>, pace: ConcurrencyLimiter) {
    this.#pace = pace;
    this.#engine = engine;
    this.#env = env;
    this.#held = held;
  }

  async read(log: string): Promise<readonly SagaRecord<I, R>[]> {
    return readJournal((from, limit) => this.#insist(`reading ${log}`, () => this.#engine.logs.read(log, from, limit)));
  }

  async append(log: string, position: number, record: (SagaRecord<I, R> & Claim) | Begun<I>): Promise<boolean> {
    // What is under way may still say what came of it; nothing else is begun.
    if (record.kind === 'started') this.#held.signal.throwIfAborted();
    // Another runner may write the same record. No reader looks at the nonce, and earlier versions left it out.
    const entry = encode({ ...record, nonce: randomId(this.#env) });
    const { logs } = this.#engine;
    const write = async (): Promise<boolean> => {
      if (await logs.append(log, BigInt(position), entry, this.#held)) return true;
      // It may be this one, whose answer was lost: also a proxy may have sent it twice.
      const [present] = await logs.read(log, BigInt(position), 1);
      return present !== undefined && present.length === entry.length && present.every((byte, i) => byte === entry[i]);
    };
    return this.#insist(`writing ${log}`, write, entry.length);
  }

  /** Does nothing where engines cannot: then it stays. */
  async remove(log: string): Promise<void> {
    await this.#insist(`removing ${log}`, async () => this.#engine.logs.remove?.(log, this.#held));
  }

  async get<T>(key: string): Promise<T | undefined> {
    const stored = await this.#insist(`reading ${key}`, () => this.#engine.records.get(key));
    // Empty: as the folders that tools make in Consul.
    return stored?.value.length ? decode<T>(stored.value) : undefined;
  }

  /** What follows `prefix` in the keys that begin so. */
  async list(prefix: string): Promise<string[]> {
    const found = await this.#insist(`listing ${prefix}`, () => this.#engine.records.list(prefix));
    return found.map(({ key }) => key.slice(prefix.length));
  }

  /** A record that is written once. False when there is one already. */
  async note(key: string, value: unknown): Promise<boolean> {
    const { records } = this.#engine;
    const bytes = encode(value);
    return (await this.#insist(`writing ${key}`, () => records.put(key, bytes, 0n, this.#held), bytes.length)).stored;
  }

  /** One write in each attempt: one that was given up must not go on at its late answer, and remove what has been noted since. */
  async forget(key: string): Promise<void> {
    const { records } = this.#engine;
    for (let revision = 0n; ; ) {
      const answer = await this.#insist(`removing ${key}`, () => records.put(key, undefined, revision, this.#held));
      if (answer.stored || answer.revision === 0n) return;
      revision = answer.revision;
    }
  }

  /** As long as the lease lasts nobody else goes on with a saga, so this one must not give up. */
  async #insist<T>(what: string, call: () => Promise<T>, bytes: number = 0): Promise<T> {
    for (let denials = 0, limitMs = TIMEOUT_MS; ; ) {
      try {
        return await this.#pace.run(() => withTimeout(this.#env, limitMs, what, call));
      } catch (error) {
        // It may take several round trips, on a link that is quick enough for the one which keeps the lease.
        if (Object(error).code === 'timed-out') limitMs = Math.min(limitMs + TIMEOUT_MS, 5 * TIMEOUT_MS);
        const mayPass = isDenied(error, bytes)
          ? ++denials < DENIED_MS / AGAIN_MS
          : error instanceof EngineError && error.retryable;
        if (!mayPass || this.#held.hasEnded) throw error;
      }
      await sleep(this.#env, AGAIN_MS);
    }
  }
}
