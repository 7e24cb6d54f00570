/**
 * Records in a namespace that its application has a codec. A coordinator without the codec reads that record once, and
 * then refuses to store plain text. One that was already storing values goes on, so a deployment can introduce a codec.
 */
import type { Backend } from '../../ports/backend.ts';
import type { SyncStores } from '../../ports/sync-transactions.ts';
import { Precondition } from '../async/precondition.ts';
import type { EngineEnv } from '../async/time.ts';
import { isTransient } from '../errors/classify.ts';
import { EngineError, invalid } from '../errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS, type Send, withTimeouts } from '../intercept.ts';
import { withoutAsyncContext } from '../process/async-context.ts';
import type { Shutdown } from '../shutdown.ts';
import type { CodecObserver, Values } from './values.ts';

const KEY = 'values/codec';
const RETRY_MS = 10_000;
/** How long a call in a transaction waits for another connection of the pool. */
const POOL_WAIT_MS = 1000;

/** The requests that may carry a coordinator's first value, with the position of their argument `tx`, if any. */
const FIRST_WRITES: Readonly<Record<string, number>> = {
  'records.put': -1,
  'logs.append': -1,
  'queues.add': 2,
  'queues.post': -1,
  'streams.append': 2,
  'outboxes.append': 0,
};

interface Runtime {
  readonly env: EngineEnv;
  readonly backend: Pick<Backend<unknown>, 'records' | 'joined' | 'meters' | 'isInProcess'>;
  readonly shutdown: Shutdown;
  readonly values: Values;
}

export class CodecUse implements CodecObserver {
  /** Set by the option `unencoded` and the flag `--unencoded`. */
  allowsPlainText = false;
  /** A tool copies stored values as they are. `shared.admin` checks those that it adds. */
  isTool = false;
  readonly #context: Runtime;
  /** By the monotonic clock. Infinite while the record is being written or read, and once that has succeeded. */
  #notBefore = Number.NEGATIVE_INFINITY;
  #reading: Promise<boolean> | undefined;
  /** Whether the record existed when this coordinator first read it. */
  #isRequired: boolean | undefined;
  /** The last call with each `tx` that waits for the record. Later requests must not overtake it. */
  readonly #waitsWithin = new Map<unknown, Promise<void>>();
  /** Not met once a value has been turned into plain text before the record was read. */
  readonly #mayWrite = new Precondition(async () => {
    await this.prepare();
    if (this.#isRequired === true) throw refusal();
  });

  constructor(context: Runtime) {
    this.#context = context;
    this.#mayWrite.isMet = true;
  }

  /** Writes the record if this coordinator has a codec, and otherwise reads it. */
  async prepare(): Promise<void> {
    const { env, backend, values } = this.#context;
    if (values.hasCodec) {
      const records = withTimeouts(env, backend.records);
      if ((await records.get(KEY)) === undefined) await records.put(KEY, new TextEncoder().encode('{"format":1}'), 0n);
    } else if (this.#isChecked && this.#isRequired === undefined) {
      // Missing tables or privileges are for the application's own request to report.
      const isRecorded = await this.isRecorded(REQUEST_TIMEOUT_MS).catch((error: unknown) =>
        isTransient(error) ? Promise.reject(error) : false,
      );
      this.#isRequired ??= isRecorded;
    }
    this.#notBefore = Number.POSITIVE_INFINITY;
  }

  /** Like `prepare`, in the background, for an application that does not call it. */
  prepareSoon(): void {
    if (this.#notBefore === Number.POSITIVE_INFINITY) return;
    const { env, shutdown, values } = this.#context;
    if (!(values.hasCodec || this.#isChecked)) return;
    if (env.clock.monotonic() < this.#notBefore || shutdown.closed.aborted) return;
    this.#notBefore = Number.POSITIVE_INFINITY;
    // The caller may be inside a synchronous transaction, which must end first.
    const prepared = withoutAsyncContext(() => Promise.resolve().then(() => this.prepare()));
    shutdown.track(prepared).catch(() => {
      this.#notBefore = env.clock.monotonic() + RETRY_MS;
    });
  }

  onEncoded(): void {
    this.prepareSoon();
  }

  onPlainText(): void {
    if (this.#isRequired === false || !this.#isChecked) return;
    if (this.#isRequired) throw refusal();
    this.#mayWrite.isMet = false;
    // On a SQL database, the caller's transaction may have the only connection.
    if (this.#context.backend.joined === undefined) this.prepareSoon();
  }

  get refusesPlainText(): boolean {
    return this.#isRequired === true && this.#isChecked;
  }

  /** Makes a request wait until the record has been read, if it may carry plain text. */
  guard(port: string, method: string, send: Send): Send {
    const txIndex = FIRST_WRITES[`${port}.${method}`];
    if (txIndex === undefined || this.#context.values.hasCodec) return send;
    const checked = this.#mayWrite.before(send);
    return (...args) => {
      const tx = txIndex >= 0 && this.#context.backend.joined !== undefined ? args[txIndex] : undefined;
      if (tx === undefined) return checked(...args);
      return this.checkWithin(tx)?.then(() => send(...args)) ?? send(...args);
    };
  }

  beforeWrite<T>(send: () => Promise<T>): Promise<T> {
    return this.#mayWrite.before(send)();
  }

  /** Like `guard`, before a write through `tx`. Returns undefined if the write may start immediately. */
  checkWithin(tx: unknown): Promise<void> | undefined {
    const isKnown = this.#mayWrite.isMet || this.#isRequired === false;
    if (isKnown && !this.#waitsWithin.has(tx)) return undefined;
    return this.#waitWithin(tx).then(() => {
      if (this.#isRequired === true) throw refusal();
    });
  }

  /** Like `checkWithin`, in a synchronous transaction. Afterwards `onPlainText` knows the answer. */
  checkSynchronously({ records }: SyncStores): void {
    if (!this.#isUnread) return;
    this.#isRequired = records.get(KEY) !== undefined;
    if (this.#isRequired && !this.#mayWrite.isMet) throw refusal();
  }

  /**
   * Reads the record before work that runs only once, whose result is stored afterwards. Returns undefined if the work
   * may start immediately.
   *
   * @param hasDigest Whether a digest of the request is stored with the result. It would confirm a guess.
   */
  admitWork(hasDigest: boolean, tx?: unknown): Promise<void> | undefined {
    const check = (): undefined => {
      if (hasDigest && !this.#context.values.hasCodec) this.onPlainText();
    };
    if (!this.#isUnread) return check();
    return (tx === undefined ? this.prepare() : this.#waitWithin(tx)).then(check);
  }

  /**
   * Resolves when the record has been read, and the earlier calls with `tx` have gone ahead. The application can end
   * its transaction meanwhile, and the connection's next user must not commit the write.
   */
  #waitWithin(tx: unknown): Promise<void> {
    const { joined } = this.#context.backend;
    const wait = async (): Promise<void> => {
      const earlier = this.#waitsWithin.get(tx)?.catch(() => {});
      const [begun] = await Promise.all([joined!.identify?.(tx), earlier]);
      if (this.#isUnread) await this.#readWithin(tx);
      if (begun !== (await joined!.identify?.(tx)))
        throw invalid('the transaction has ended, so nothing was written: await every call that uses tx inside it');
    };
    const waiting: Promise<void> = wait().finally(
      () => this.#waitsWithin.get(tx) === waiting && this.#waitsWithin.delete(tx),
    );
    this.#waitsWithin.set(tx, waiting);
    return waiting;
  }

  /**
   * Prefers another connection, because a read in the caller's transaction would start its snapshot early on MySQL. But
   * none may become free while that transaction is open.
   */
  async #readWithin(tx: unknown): Promise<void> {
    const { joined, meters } = this.#context.backend;
    const hasOthers = (meters?.pool?.connectionsMax ?? 1) > 1;
    let isRecorded = hasOthers ? await this.isRecorded(POOL_WAIT_MS).catch(() => undefined) : undefined;
    isRecorded ??= (await joined!.records(tx).get(KEY)) !== undefined;
    this.#isRequired ??= isRecorded;
  }

  get #isUnread(): boolean {
    return this.#isRequired === undefined && this.#isChecked && !this.#context.values.hasCodec;
  }

  /** Whether any coordinator with a codec has used the namespace. Concurrent calls share a request, and keep their order. */
  isRecorded(timeoutMs: number): Promise<boolean> {
    const { env, backend } = this.#context;
    this.#reading ??= withTimeouts(env, backend.records, timeoutMs)
      .get(KEY)
      .then((record) => record !== undefined)
      .finally(() => {
        this.#reading = undefined;
      });
    return this.#reading;
  }

  /** Deletes the record, and returns whether it existed. */
  async forget(timeoutMs: number): Promise<boolean> {
    const { env, backend } = this.#context;
    const records = withTimeouts(env, backend.records, timeoutMs);
    const record = await records.get(KEY);
    if (record !== undefined) await records.put(KEY, undefined, record.revision);
    this.#isRequired &&= false;
    return record !== undefined;
  }

  /** A backend in the process's memory stores nothing that a codec would protect. */
  get #isChecked(): boolean {
    return !this.allowsPlainText && !this.isTool && this.#context.backend.isInProcess !== true;
  }
}

function refusal(): EngineError {
  const message =
    'the application uses a codec, and this coordinator would store a value in plain text: pass it that codec, or set unencoded: true. If the codec has been removed everywhere, call shared.admin.forgetCodec() and restart';
  return new EngineError('refused', message, { reason: 'codec-required' });
}
