/** The journal and the inbox of a claimed run. It passes what is durable to the kernel, and retries what fails. */
import { reasonOf } from '@quorate/patterns/base';
import type { WorkflowReplay } from '@quorate/patterns/transactions';
import type { JournalRead, JournalWrite } from '../../../ports/journal-store.ts';
import { backoff, retry } from '../../../runtime/async/retry.ts';
import { isOutage, isTooLarge } from '../../../runtime/errors/classify.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import { byteLength } from '../../../runtime/values/size.ts';
import type { Definition } from '../options.ts';
import type { Entry, Message } from '../storage/format.ts';
import { itemsIn, itemText } from '../storage/records.ts';
import { RECORD_LENGTH, type RunStore } from '../storage/run-store.ts';

/** The run that a worker has claimed. */
export interface ClaimedRun {
  readonly definition: Definition;
  readonly store: RunStore;
  /** The id that the application gave it. */
  readonly id: string;
  readonly jobId: string;
  readonly claimId: string;
  readonly ttlMs: number;
  /** Whether this worker has stopped executing it. Nothing more is written. */
  readonly isOver: boolean;
  /** Ends the activation if its claim may have expired, as after a pause of the process. */
  checkClaim(): void;
  /** Keeps the renewals of the claim from conflicting with a transaction that is about to begin. */
  prepareTransaction(hasConflicted: boolean): Promise<void>;
}

/** The next position of the journal, which no other write takes until `end` is called. */
export interface Reservation {
  /** Returns the write that the transaction must make. */
  writeOf(entry: Entry): JournalWrite;
  /** Whether `writeOf` has been called. */
  readonly isUsed: boolean;
  /** The transaction has committed. */
  confirm(): void;
  /** The transaction may have committed. Unless it has, `entry` takes the position. */
  resolve(entry: Entry): Promise<void>;
  end(): void;
}

export const claimLost = (): EngineError => new EngineError('lease-lost', 'this worker no longer has the run');

/** The inbox says that the run is about to be terminated. */
export class Terminated extends Error {}

export class Journal {
  /** The number of entries and messages, and their size. */
  count = 0;
  sizeBytes = 0;
  /** The number of records that have been read from the inbox. */
  seen = 0;
  hasWritten = false;
  /** Whether the inbox is known to have grown. */
  isStale = false;
  readonly #run: ClaimedRun;
  readonly #kernel: WorkflowReplay<ErrorDetails>;
  #position = 0;
  /** The entries of the record that will be written next, which others may still join. */
  #open: { readonly texts: string[]; length: number; readonly written: Promise<void> } | undefined;
  /** Settles when all writes so far have. After a failure, all later ones fail too. */
  #tail: Promise<void> = Promise.resolve();

  constructor(run: ClaimedRun, kernel: WorkflowReplay<ErrorDetails>) {
    this.#run = run;
    this.#kernel = kernel;
  }

  /** The fraction of its limits that the run has used. */
  get usage(): number {
    const { entriesMax, sizeMaxBytes } = this.#run.definition;
    return Math.max(this.count / entriesMax, this.sizeBytes / sizeMaxBytes);
  }

  /** Reads the journal and the inbox. A run that has exceeded its limits is read only in part. */
  async load(): Promise<void> {
    const journal = this.#read('journal', 0, (record) => this.#recorded(record));
    await Promise.all([journal, this.refresh()]);
  }

  /** Reads the new messages. Calls must not overlap. */
  async refresh(): Promise<void> {
    const asOfMs = this.#run.definition.context.serverClock.now();
    this.isStale = false;
    const isComplete = await this.#read('inbox', this.seen, (record) => {
      this.seen++;
      const messages = this.#parse<Message>(record).map((message) => {
        if (message.kind === 'terminate') throw new Terminated();
        return message;
      });
      this.#kernel.received(messages, Number.NEGATIVE_INFINITY);
    });
    if (isComplete) this.#kernel.received([], asOfMs);
  }

  /** Resolves when the entry is durable. Entries keep the order of these calls. */
  append(entry: Entry): Promise<void> {
    const text = this.#textOf(entry);
    if (this.#open === undefined || this.#open.length + text.length > RECORD_LENGTH) {
      const texts: string[] = [];
      this.#tail = this.#tail.then(async () => {
        if (this.#open?.texts === texts) this.#open = undefined;
        const record = `[${texts}]`;
        await this.#write(record);
        this.#recorded(record);
      });
      this.#open = { texts, length: 0, written: this.#tail };
    }
    this.#open.texts.push(text);
    this.#open.length += text.length + 1;
    return this.#open.written;
  }

  /** Waits for the earlier writes, and then lets a transaction write one entry. */
  async reserve(): Promise<Reservation> {
    const earlier = this.#tail;
    let end!: () => void;
    const ended = new Promise<void>((resolve) => {
      end = resolve;
    });
    this.#open = undefined;
    this.#tail = earlier.then(() => ended);
    this.#tail.catch(() => {});
    await earlier;
    let record = '';
    return {
      get isUsed() {
        return record !== '';
      },
      writeOf: (entry) => {
        record = `[${this.#textOf(entry)}]`;
        return this.#writeOf(record);
      },
      confirm: () => this.#recorded(record),
      resolve: (entry) => this.#resolve(entry),
      end,
    };
  }

  /** Retries until the run is over. The steps have had their effects, so giving up would only repeat them. */
  persist<T>(send: () => Promise<T>, sizeBytes: number = 0): Promise<T> {
    const { context, name } = this.#run.definition;
    return retry(context.env, send, {
      delayMs: (failures) => backoff(context.env, { baseMs: 50, capMs: 1000, jitter: { kind: 'equal' } })(failures),
      retryIf: (error) => {
        if (this.#run.isOver || context.shutdown.closed.aborted || isTooLarge(error, sizeBytes)) return false;
        // The health monitor reports outages.
        if (!isOutage(error))
          context.warnings.once('QUORATE_WORKFLOW', `workflow ${name} keeps retrying: ${reasonOf(error)}`);
        return true;
      },
    });
  }

  /** An `append` waits for the transaction and never overwrites, so what the position then holds is final. */
  async #resolve(entry: Entry): Promise<void> {
    await this.#write(`[${this.#textOf(entry)}]`);
    await this.#read('journal', this.#position, (record) => this.#recorded(record));
  }

  #writeOf(record: string): JournalWrite {
    return { id: this.#run.jobId, claimId: this.#run.claimId, position: this.#position, record };
  }

  async #write(record: string): Promise<void> {
    const { store, ttlMs, definition, isOver } = this.#run;
    if (isOver) throw claimLost();
    const asOfMs = definition.context.serverClock.now();
    const inboxLength = await this.persist(() => store.append(this.#writeOf(record), ttlMs), record.length);
    if (inboxLength === undefined) throw claimLost();
    this.hasWritten = true;
    if (inboxLength > this.seen) this.isStale = true;
    else this.#kernel.received([], asOfMs);
  }

  #recorded(record: string): void {
    this.#position++;
    this.#kernel.recorded(this.#parse<Entry>(record));
  }

  #textOf(entry: Entry): string {
    return itemText(this.#run.definition.context.values, entry);
  }

  #parse<T extends Entry | Message>(record: string): T[] {
    const items = itemsIn<T>(this.#run.definition.context.values, record, 'decode');
    this.count += items.length;
    this.sizeBytes += byteLength(record);
    return items;
  }

  /** Returns false if it has stopped early, because the run has exceeded its limits. */
  async #read(list: JournalRead['list'], first: number, take: (record: string) => void): Promise<boolean> {
    const { store, jobId: id } = this.#run;
    for (let from = first; ; ) {
      const { records, isComplete } = await this.persist(() => store.read({ id, list, from }));
      for (const record of records) take(record);
      if (isComplete || this.usage > 1) return isComplete;
      from += records.length;
    }
  }
}
