/**
 * The stored form of sagas, and the writes of the process that runs them. The property names are part of the format.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { SagaLog, SagaRecord } from '@quorate/patterns/transactions';
import type { StoredRecord } from '../../ports/backend.ts';
import type { PutResult } from '../../ports/put-result.ts';
import { sendRequest } from '../../runtime/async/pending-request.ts';
import { retry } from '../../runtime/async/retry.ts';
import type { Context } from '../../runtime/context.ts';
import { DENIED_MS, isDenied, isTransient } from '../../runtime/errors/classify.ts';
import { REQUEST_TIMEOUT_MS, withTimeouts } from '../../runtime/intercept.ts';
import type { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';
import { randomId } from '../../runtime/random-id.ts';
import { type Reading, readableError, readableText, type Values } from '../../runtime/values/values.ts';
import type { LockHandle } from '../lock/lock-handle.ts';

/** The version and the step names that a saga started with. */
export interface StepList {
  readonly version: number;
  readonly steps: readonly string[];
}

/**
 * Ties a saga to one slot. The same random id is in its `open` record and in the journal entry that started or resumed
 * it there. An `open` record whose id is not the journal's latest is obsolete. Older versions may have omitted it.
 */
export interface Claim {
  readonly by?: string | undefined;
}

/** The first entry of a journal. */
export interface BegunEntry<I> extends StepList {
  readonly kind: 'begun';
  readonly input: I;
  /** Identifies the input. Older versions omitted it. */
  readonly inputDigest?: string | undefined;
  /** Tells the keys of its steps from those of other sagas that have had its id. Older versions omitted it. */
  readonly token?: string | undefined;
  /** That of the call that started it, from `WorkHooks.capture`. */
  readonly context?: string | undefined;
  /** See {@link Claim}. */
  readonly by: string;
  /** The writer's wall-clock time, for inspection only. Older versions omitted it. */
  readonly at?: number;
  /** The option of that name, if it was set. For inspection only. */
  readonly warnAfterMs?: number | undefined;
}

/** What the call that starts a saga contributes to its first entry. */
export type SagaStart<I> = Pick<BegunEntry<I>, 'input' | 'context'> & { readonly inputDigest: string };

/** Returns the start of the idempotency keys of a saga's steps. */
export const stepKeyPrefixOf = (log: string, { token }: BegunEntry<unknown>): string =>
  token === undefined ? log : `${log}/${token}`;

const RETRY_MS = 100;
const TIMEOUT_MAX_MS = 5 * REQUEST_TIMEOUT_MS;
const ENTRIES_PER_READ = 200;
const REVISIONS_MAX = 10_000;

/** The fields of entries and records that contain data of the application, or would confirm a guess about it. */
const VALUE_FIELDS = ['input', 'inputDigest', 'result', 'results', 'why', 'errorDetails'];

export const encode = (values: Values, record: object): Uint8Array =>
  new TextEncoder().encode(JSON.stringify(values.pack(record, VALUE_FIELDS)));

export function decode<T>(values: Values, bytes: Uint8Array, reading: Reading = 'decode'): T {
  const stored = JSON.parse(new TextDecoder().decode(bytes));
  const record = values.unpack(stored, VALUE_FIELDS, reading);
  if (record === stored) return record;
  if (record.why !== undefined) record.why = readableText(record.why);
  if (record.errorDetails !== undefined) record.errorDetails = readableError(record.errorDetails);
  return record;
}

/** A listing holds this many journals in memory. Each contains its saga's input and results. */
const JOURNALS_AT_A_TIME = 8;

/** Reads a whole journal, page by page. */
export async function readJournal<I, R>(
  values: Values,
  reading: Reading,
  readPage: (from: bigint, limit: number) => Promise<readonly Uint8Array[]>,
): Promise<readonly SagaRecord<I, R>[]> {
  const entries: SagaRecord<I, R>[] = [];
  for (;;) {
    const page = await readPage(BigInt(entries.length), ENTRIES_PER_READ);
    for (const entry of page) entries.push(decode(values, entry, reading));
    if (page.length < ENTRIES_PER_READ) return entries;
  }
}

/** Reads the journals of a listing. Returns what `describe` makes of each, in order, without the undefined results. */
export async function describeJournals<Item, T>(
  { env, backend, values }: Context<unknown>,
  items: readonly Item[],
  logOf: (item: Item) => string,
  describe: (item: Item, entries: readonly SagaRecord<unknown, unknown>[]) => T | undefined,
  timeoutMs?: number,
): Promise<T[]> {
  const logs = withTimeouts(env, backend.logs, timeoutMs);
  const found: (T | undefined)[] = [];
  for (let at = 0; at < items.length; at += JOURNALS_AT_A_TIME) {
    const some = items.slice(at, at + JOURNALS_AT_A_TIME);
    const firstPages = await logs.readEach?.(some.map(logOf), ENTRIES_PER_READ);
    const describeOne = async (item: Item, index: number): Promise<T | undefined> => {
      const readPage = async (from: bigint, limit: number): Promise<readonly Uint8Array[]> =>
        (from === 0n ? firstPages?.[index] : undefined) ?? logs.read(logOf(item), from, limit);
      return describe(item, await readJournal(values, 'inspect', readPage));
    };
    found.push(...(await Promise.all(some.map(describeOne))));
  }
  return found.filter((each) => each !== undefined);
}

/**
 * Reads and writes journals and records under one lease. Writes are fenced, and requests are retried while it lasts.
 */
export class SagaJournal<Tx, I, R> implements SagaLog<I, R> {
  readonly #context: Context<Tx>;
  readonly #lease: LockHandle<Tx>;
  readonly #limiter: ConcurrencyLimiter;
  /** The revisions of the `open` records that this journal has written, so that one request can delete each. */
  readonly #revisions = new LruMap<bigint>(REVISIONS_MAX);

  constructor(context: Context<Tx>, lease: LockHandle<Tx>, limiter: ConcurrencyLimiter) {
    this.#context = context;
    this.#lease = lease;
    this.#limiter = limiter;
  }

  read(log: string): Promise<readonly SagaRecord<I, R>[]> {
    const { logs } = this.#context.backend;
    return readJournal(this.#context.values, 'decode', (from, limit) =>
      this.#request(`reading ${log}`, () => logs.read(log, from, limit)),
    );
  }

  async append(log: string, position: number, record: (SagaRecord<I, R> & Claim) | BegunEntry<I>): Promise<boolean> {
    const { backend, env } = this.#context;
    const isStart = record.kind === 'started';
    // After the holder was asked to stop, a step in progress may still record its outcome, but no step starts.
    if (isStart) this.#lease.signal.throwIfAborted();
    // The nonce tells this entry from an equal one of another runner. `at` is for inspection. Readers need neither.
    const entry = encode(this.#context.values, { at: env.clock.wall(), ...record, nonce: randomId(env) });
    const write = async (): Promise<boolean> => {
      if (await backend.logs.append(log, BigInt(position), entry, this.#lease)) return true;
      // The entry at that position may be this one, if a response was lost or a proxy repeated the request.
      const [present] = await backend.logs.read(log, BigInt(position), 1);
      return present !== undefined && present.length === entry.length && present.every((byte, i) => byte === entry[i]);
    };
    return this.#request(`writing ${log}`, write, entry.length);
  }

  async deleteLog(log: string): Promise<void> {
    await this.#request(`removing ${log}`, () => this.#context.backend.logs.remove(log, this.#lease));
  }

  getStored(key: string): Promise<StoredRecord | undefined> {
    return this.#request(`reading ${key}`, () => this.#context.backend.records.get(key));
  }

  /** An empty record counts as absent, because some tools create empty keys to represent folders. */
  async get<T>(key: string): Promise<T | undefined> {
    const stored = await this.getStored(key);
    return stored?.value.length ? decode<T>(this.#context.values, stored.value) : undefined;
  }

  /** Returns the keys that start with `prefix`, without it. */
  async list(prefix: string): Promise<string[]> {
    const found = await this.#request(`listing ${prefix}`, () => this.#context.backend.records.list(prefix));
    return found.map(({ key }) => key.slice(prefix.length));
  }

  /** Returns false if the record exists. */
  async create(key: string, value: object): Promise<boolean> {
    return (await this.#insert(key, value)).stored;
  }

  #insert(key: string, value: object): Promise<PutResult> {
    const { records } = this.#context.backend;
    const bytes = encode(this.#context.values, value);
    return this.#request(`writing ${key}`, () => records.put(key, bytes, 0n, this.#lease), bytes.length);
  }

  /**
   * Deletes a record whatever its revision. Each request makes only one write, because a request that has timed out
   * must not continue on its late response and delete a newer record.
   */
  async delete(key: string): Promise<void> {
    const { records } = this.#context.backend;
    let revision = this.#revisions.get(key) ?? 0n;
    this.#revisions.delete(key);
    for (;;) {
      const result = await this.#request(`removing ${key}`, () => records.put(key, undefined, revision, this.#lease));
      if (result.stored || result.revision === 0n) return;
      revision = result.revision;
    }
  }

  /** Writes the `open` record of a saga. If there is one already, returns its claim. */
  async claim(openKey: string): Promise<Claim> {
    const claim = { by: randomId(this.#context.env) };
    const { stored, revision } = await this.#insert(openKey, claim);
    this.#revisions.set(openKey, revision);
    return stored ? claim : ((await this.get<Claim>(openKey)) ?? claim);
  }

  /**
   * Assigns a stuck saga to this lease's slot. `resume` writes the claim into the journal, and returns false if another
   * process has resumed the saga first.
   */
  async reopen(openKey: string, resume: (claim: Claim) => Promise<boolean>): Promise<boolean> {
    const earlier = await this.get<Claim>(openKey);
    // A record that existed before is left for its runner to delete.
    if (earlier !== undefined) return resume(earlier);
    const isResumed = await resume(await this.claim(openKey));
    if (!isResumed) await this.delete(openKey);
    return isResumed;
  }

  /** No other process can continue a saga while this lease lasts, so a request is not given up before it ends. */
  #request<T>(what: string, send: () => Promise<T>, bytes: number = 0): Promise<T> {
    const { env } = this.#context;
    let [denials, timeoutMs] = [0, REQUEST_TIMEOUT_MS];
    const retryIf = (error: unknown): boolean => {
      // A request may need several round trips on a connection that is just fast enough for a renewal's single one.
      if (Object(error).code === 'timed-out') timeoutMs = Math.min(timeoutMs + REQUEST_TIMEOUT_MS, TIMEOUT_MAX_MS);
      const mayRecover = isDenied(error, bytes) ? ++denials < DENIED_MS / RETRY_MS : isTransient(error);
      return mayRecover && !this.#lease.hasEnded;
    };
    const attempt = (): Promise<T> => sendRequest(env, { what, limiter: this.#limiter, timeoutMs }, send);
    return retry(env, attempt, { delayMs: RETRY_MS, retryIf });
  }
}
