/**
 * The history of a job: its log lines, its errors, the name of its worker, and the note that marks an isolated attempt.
 * All are stored in the job's `options`.
 */
import { truncate } from '../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { byteLength } from '../../runtime/values/size.ts';
import type { Values } from '../../runtime/values/values.ts';
import type { IsolationNote } from '../queue-jobs/new-jobs.ts';
import { HISTORY_FIELDS, type StoredError, type StoredLogLine, type StoredOptions } from '../queue-jobs/new-jobs.ts';

/**
 * The largest `options` text of a job that every store accepts. `LOG_MAX_BYTES` and `ERRORS_MAX_BYTES` add up to less,
 * which leaves room for the job's other options unless a codec enlarges the log and the errors.
 */
const OPTIONS_MAX_BYTES = 49_152;
const LOG_MAX_BYTES = 16_384;
const ERRORS_MAX_BYTES = 20_480;
const LINE_MAX_LENGTH = 2000;
/** The length to which the message of an older error is truncated when the errors exceed their limit. */
const SUMMARY_MAX_LENGTH = 200;

const sizeOf = (value: unknown): number => byteLength(JSON.stringify(value));

const summaryOf = ({ name, message, code }: ErrorDetails): ErrorDetails => ({
  name,
  message: truncate(message, SUMMARY_MAX_LENGTH),
  ...(code !== undefined && { code }),
});

/** Drops the oldest entries until the JSON text of the rest fits into `maxBytes`. The newest entry always stays. */
function latest<T>(entries: readonly T[], maxBytes: number): readonly T[] {
  let [sizeBytes, start] = [sizeOf(entries), 0];
  while (sizeBytes > maxBytes && start < entries.length - 1) sizeBytes -= sizeOf(entries[start++]) + 1;
  return entries.slice(start);
}

/**
 * Fits the errors into `ERRORS_MAX_BYTES`. Older errors lose their stacks and causes before any error is dropped, so
 * that as many attempts as possible stay listed.
 */
function fitted(errors: StoredError[]): readonly StoredError[] {
  for (let index = 0; index < errors.length - 1 && sizeOf(errors) > ERRORS_MAX_BYTES; index++)
    errors[index] = { ...errors[index]!, error: summaryOf(errors[index]!.error) };
  return latest(errors, ERRORS_MAX_BYTES);
}

/**
 * The most log lines that are buffered until the log is next stored. At this limit the older half is dropped in one
 * step, which stays cheap for a handler that logs in a tight loop.
 */
const LINES_MAX = 1000;

export class JobHistory {
  readonly #values: Values;
  readonly #worker: string | undefined;
  #options: StoredOptions;
  #lines: StoredLogLine[] = [];
  #unsaved: string | undefined;

  /**
   * @param worker The name of this process. `JobHistory` adds it to the job's options whenever they change. The name
   * alone normally causes no write, so the options of most jobs are never rewritten.
   */
  constructor(values: Values, options: StoredOptions, worker?: string) {
    this.#values = values;
    this.#options = options;
    this.#worker = worker;
    // If an earlier attempt has stored its worker's name, replace it now. Otherwise this attempt would appear to run on
    // that worker.
    if (options.worker !== undefined) this.recordWorker();
  }

  recordWorker(): void {
    if (this.#options.worker !== this.#worker) this.#change({});
  }

  /** The job's options as JSON text, if they have changed since the store last confirmed them. */
  get unsaved(): string | undefined {
    if (this.#lines.length > 0)
      this.#change({ log: latest([...(this.#options.log ?? []), ...this.#lines.splice(0)], LOG_MAX_BYTES) });
    return this.#unsaved;
  }

  confirm(saved: string | undefined): void {
    if (this.#unsaved === saved) this.#unsaved = undefined;
  }

  log(attempt: number, atMs: number, message: string): void {
    if (this.#lines.length === LINES_MAX) this.#lines.splice(0, LINES_MAX / 2);
    this.#lines.push({ attempt, at: Math.floor(atMs), message: truncate(message, LINE_MAX_LENGTH) });
  }

  fail(attempt: number, atMs: number, error: ErrorDetails): void {
    this.#change({ errors: fitted([...(this.#options.errors ?? []), { attempt, at: Math.floor(atMs), error }]) });
  }

  get lastError(): ErrorDetails | undefined {
    return this.#options.errors?.at(-1)?.error;
  }

  get lastErrorAtMs(): number | undefined {
    return this.#options.errors?.at(-1)?.at;
  }

  /**
   * Replaces the job's list of errors with `error`, or clears the list if `error` is undefined. Workflows use it to
   * record the error of the step that a run is retrying.
   */
  setRetried(atMs: number, error: ErrorDetails | undefined): void {
    if (error !== undefined) this.#change({ errors: [{ attempt: 1, at: Math.floor(atMs), error }] });
    else if (this.#options.errors !== undefined) this.#change({ errors: undefined });
  }

  get isolation(): IsolationNote | undefined {
    return this.#options.isolation;
  }

  set isolation(isolation: IsolationNote | undefined) {
    this.#change({ isolation });
  }

  /**
   * Re-encodes the job's `context` with the current codec. The context was encoded when the job was added, so a job
   * that never ends would otherwise depend on an old encryption key. Never throws.
   */
  resealContext(): void {
    const { context } = this.#options;
    if (context === undefined || !this.#values.hasCodec) return;
    try {
      this.#change({ context: this.#values.reseal(context) });
    } catch {
      // The codec has failed, and the context stays as it is.
    }
  }

  #change(fields: StoredOptions): void {
    this.#options = { ...this.#options, ...fields, worker: this.#worker };
    this.#unsaved = this.#serialise();
  }

  /**
   * Returns the options as JSON text. A codec can enlarge the history, so the older half of the log or of the errors is
   * dropped until the text fits.
   */
  #serialise(): string {
    const half = <T>(entries: readonly T[] | undefined): readonly T[] | undefined =>
      entries !== undefined && entries.length > 1 ? entries.slice(entries.length >> 1) : undefined;
    for (let options = this.#options; ;) {
      const { log, errors } = options;
      try {
        const text = JSON.stringify(this.#values.pack(options, HISTORY_FIELDS));
        if (byteLength(text) <= OPTIONS_MAX_BYTES || (log ?? errors) === undefined) return text;
      } catch {
        // The codec has failed, but the job must still be settled. Keep dropping history, if necessary all of it.
      }
      const isLogLarger = log !== undefined && sizeOf(log) >= sizeOf(errors ?? []);
      options = isLogLarger ? { ...options, log: half(log) } : { ...options, errors: half(errors) };
    }
  }
}
