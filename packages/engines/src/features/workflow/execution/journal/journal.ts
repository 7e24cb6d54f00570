/**
 * Writes the journal of a claimed run, in order, and retries failed writes. The kernel gets an entry once it is
 * durable.
 *
 * A failover can lose the last writes but keep the claim. So the store accepts a write only if it still has the
 * previous journal record and the last message that the writer has read. A failover never keeps a write but loses an
 * earlier one. A stored record therefore proves that everything its writer had read is stored too. See
 * docs/internals/workflows.md#failovers.
 */

import { continuedJournal } from '@quorate/patterns/workflow';
import type { JournalWrite } from '../../../../ports/journal-store.ts';
import type { ListLengths } from '../../../../ports/queue-store.ts';
import { EngineError } from '../../../../runtime/errors/engine-error.ts';
import { type CallWithEpoch, pendingRedrive } from '../../control/redrive-plan.ts';
import { itemText, RECORD_LENGTH } from '../../storage/format/records.ts';
import type { CallEntry, ChildRun, Entry, Note, Proof } from '../../storage/format/run.ts';
import { digestOf } from '../../storage/proofs.ts';
import type { ClaimedRun } from '../claimed-run.ts';
import { Diverged, JournalReader } from './journal-reader.ts';
import { retryAfter } from './persist.ts';

export type { ClaimedRun };

/** Holds the next position of the journal for a transaction. Other writes wait until `end()` is called. */
export interface Reservation {
  /** Returns the write that the transaction must make. */
  writeOf(entry: Entry): JournalWrite;
  /** Whether `writeOf` has been called. */
  readonly isUsed: boolean;
  /** Call this once the transaction has committed. It passes the transaction's entry to the kernel. */
  confirm(): void;
  /**
   * Call this if the transaction has reported an error, but may have committed. It writes `entry` unless the
   * transaction's own entry is at the reserved position, and passes the stored one to the kernel.
   */
  resolve(entry: Entry): Promise<void>;
  end(): void;
}

export const claimLost = (): EngineError => new EngineError('lease-lost', 'this worker no longer has the run');

/**
 * The length of the longest journal record that a proof may name. Each child reads the named record, so it should be
 * short. If the journal's last record is longer, `proof()` writes a checkpoint and names that.
 */
const PROOF_MAX_LENGTH = 2000;

/**
 * The maximum length of a journal record that is sent in the request that releases the run. A longer record needs a
 * separate request.
 */
const CARRIED_MAX_LENGTH = 2048;

/** The entries that say that the function has ended. */
const ENDINGS: readonly string[] = ['aborted', 'returned'];

/** A record that has not been sent yet, and that further entries may join. */
interface OpenRecord {
  /** The texts of the entries, separated by commas. */
  texts: string;
  closesInbox: boolean;
  /**
   * Set if the record says that a `receive` has timed out, or that a sleep has ended while a `receive` was waiting. A
   * signal that a transaction committed before the deadline must be received first, so `#checkTimeout` looks for one.
   * `untilMs` is the latest deadline of those calls. `seen` is how many records of the inbox had been read when the
   * first such entry was added.
   */
  timeout: { readonly untilMs: number; readonly seen: number } | undefined;
}

export class Journal extends JournalReader {
  hasWritten = false;
  #open: OpenRecord | undefined;
  /** Settles when all journal writes so far have ended. Once a write has failed, all later writes fail too. */
  #tail: Promise<void> = Promise.resolve();

  /**
   * Reads the journal and the inbox, and records a pending redrive in the journal. A run that has exceeded its limits
   * is read only in part.
   *
   * @param beforeRedrive Awaited before the entry of a pending redrive is written.
   */
  async load(beforeRedrive: (calls: readonly CallWithEpoch[]) => Promise<void>): Promise<void> {
    if (this.run.data.redrive === undefined) return void (await Promise.all([this.readJournal(false), this.refresh()]));
    this.stored = [];
    if (!(await this.readJournal(false))) return;
    const redrive = pendingRedrive(this.run.data, this.stored, this.#nowMs);
    if (redrive !== undefined) await beforeRedrive(redrive.calls).then(() => this.append(redrive.entry));
    this.continued = continuedJournal(this.stored);
    this.stored = undefined;
    for (const entry of this.continued.spent) this.#withhold(entry);
    this.apply(this.continued.entries.splice(0));
    await this.refresh();
  }

  /**
   * Returns the proof for a write to a parent or a child. It names the journal's last record. Returns undefined if the
   * backend never loses a write.
   */
  async proof(): Promise<Proof | undefined> {
    const { definition, jobId } = this.run;
    if (definition.context.backend.guarantees.afterFailover === 'kept') return undefined;
    if ((this.journalState.last?.length ?? Infinity) > PROOF_MAX_LENGTH) await this.checkpoint();
    const position = this.journalState.length - 1;
    return { workflow: definition.name, jobId, position, digest: digestOf(jobId, position, this.journalState.last!) };
  }

  /** Writes a record without entries. Returns its position, which is exact only if no other write is in flight. */
  async checkpoint(): Promise<number> {
    await this.note({ kind: 'checkpoint', atMs: this.#nowMs });
    return this.journalState.length - 1;
  }

  note(note: Note): Promise<void> {
    this.#join(note);
    return this.#tail;
  }

  /**
   * Continues under a new claim after `suspend()`, and reads only the new records. Returns false if the stored journal
   * differs from what this object has read or written. Then this object and its kernel are of no further use.
   */
  async resume(run: ClaimedRun): Promise<boolean> {
    this.run = run;
    this.hasWritten = false;
    const [journal, inbox] = await Promise.allSettled([this.readJournal(true), this.refresh()]);
    if (journal.status === 'rejected' && journal.reason instanceof Diverged) return false;
    for (const read of [journal, inbox]) if (read.status === 'rejected') throw read.reason;
    return true;
  }

  /**
   * Appends an entry to the journal, and resolves when it is durable. Entries are stored in the order of these calls.
   *
   * @param isRestarting Whether the function has returned `wf.restart()`. Its `returned` entry then leaves the inbox
   * open for signals, instead of closing it.
   */
  append(entry: Entry, isRestarting: boolean = false): Promise<void> {
    const record = this.#join(entry);
    record.closesInbox ||= ENDINGS.includes(entry.kind) && !(isRestarting && entry.kind === 'returned');
    const untilMs = this.waits.deadlinePassedBy(entry);
    if (untilMs !== undefined)
      record.timeout = {
        untilMs: Math.max(untilMs, record.timeout?.untilMs ?? 0),
        seen: record.timeout?.seen ?? this.seen,
      };
    return this.#tail;
  }

  /**
   * Passes entries to the kernel before they are durable, and returns the write that will store them. The caller must
   * pass that write to `send`, or include it in the settlement that ends the claim.
   *
   * Returns undefined, and does nothing, if the record would exceed `CARRIED_MAX_LENGTH` or the inbox has had new
   * records since the last write. In that case, the caller must use `append`.
   *
   * The entries must deliver no outcome to the workflow function, and no other write may be in flight.
   */
  anticipate(entries: readonly Entry[]): JournalWrite | undefined {
    const write = this.#writeOf(`[${entries.map((entry) => this.#textOf(entry))}]`);
    if (write.lastRead !== undefined || write.record.length > CARRIED_MAX_LENGTH) return undefined;
    this.#written(write);
    return write;
  }

  send(write: JournalWrite): Promise<void> {
    this.#open = undefined;
    this.#tail = this.#flush(write, this.#tail);
    return this.#tail;
  }

  /**
   * Writes a `starting` note for each child. Call this before adding the children's jobs, so that `terminate()` can
   * find every child in the journal, even one that is still being added.
   */
  async announce(children: readonly ChildRun[]): Promise<void> {
    const atMs = this.#nowMs;
    await Promise.all(
      children.map(({ workflow, id }) => this.note({ kind: 'starting', child: { workflow, id }, atMs })),
    );
  }

  /**
   * Prepares the release of a waiting run. Writes a checkpoint if the run has read messages since its last write.
   * Returns the `follows` of the settlement: the minimum length of the stored journal.
   */
  async suspend(): Promise<ListLengths> {
    if (this.seen > this.proven) await this.checkpoint();
    return this.follows;
  }

  /**
   * Prepares the completion of the run. If there may be unread signals, it closes the inbox and reads them. Returns the
   * `follows` of the settlement: the minimum length of the stored journal, and the maximum length of the inbox.
   */
  async finish(): Promise<ListLengths> {
    // Usually the run has no unreceived signals and no new messages, and needs no write. If a signal arrives from now
    // on, the inbox exceeds the returned length. The store then rejects the completion, and the run is replayed.
    if (this.messages.unread.count === 0 && !this.isStale && this.seen === this.proven)
      return { journal: this.journalState.length, inbox: this.seen };
    this.#join({ kind: 'checkpoint', atMs: this.#nowMs }).closesInbox = true;
    await this.#tail;
    if (this.isStale) await this.read('inbox', false, (each) => this.received(each));
    return { ...this.follows, inbox: this.seen };
  }

  /** Waits for the earlier writes, and then lets a transaction write one entry. */
  async reserve(): Promise<Reservation> {
    const earlier = this.#tail;
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    this.#open = undefined;
    this.#tail = earlier.then(() => ended);
    this.#tail.catch(() => {});
    await earlier;
    let write: JournalWrite | undefined;
    return {
      get isUsed() {
        return write !== undefined;
      },
      writeOf: (entry) => {
        write = this.#writeOf(`[${this.#textOf(entry)}]`);
        return write;
      },
      confirm: () => this.#written(write!),
      resolve: (entry) => this.#resolve(entry),
      end,
    };
  }

  get #nowMs(): number {
    return Math.round(this.run.definition.context.serverClock.now());
  }

  /** Counts the signal or the event of a call that a redrive has replaced as received. */
  #withhold(entry: CallEntry): void {
    this.messages.unread.addEntry(entry);
    this.events.addSpent(entry);
    if (entry.message !== undefined) this.kernel.withhold(entry.message);
  }

  /** Adds an item to the record that will be written next. `#tail` is then the promise of that write. */
  #join(item: Entry | Note): OpenRecord {
    const text = this.#textOf(item);
    if (this.#open !== undefined && this.#open.texts.length + text.length < RECORD_LENGTH)
      this.#open.texts += `,${text}`;
    else {
      this.#open = { texts: text, closesInbox: false, timeout: undefined };
      this.#tail = this.#flush(this.#open, this.#tail);
    }
    return this.#open;
  }

  /** Sends a record or an anticipated write once the `earlier` writes have ended. Every step passes through here. */
  async #flush(next: OpenRecord | JournalWrite, earlier: Promise<void>): Promise<void> {
    await earlier;
    if (this.#open === next) this.#open = undefined;
    const isRecord = 'texts' in next;
    if (isRecord && next.timeout !== undefined && this.run.store.acceptsTransactions)
      await this.#checkTimeout(next.timeout);
    const write = isRecord ? this.#writeOf(`[${next.texts}]`, next.closesInbox || undefined) : next;
    const asOfMs = this.#beginRequest();
    let inboxLength: number | undefined;
    try {
      inboxLength = await this.run.store.append(write, this.run.ttlMs);
    } catch (error) {
      inboxLength = await this.#resend(write, error);
    }
    this.#accepted(inboxLength, asOfMs);
    if (isRecord) this.#written(write);
  }

  #resend(write: JournalWrite, failure: unknown): Promise<number | undefined> {
    const { store, ttlMs } = this.run;
    return retryAfter(failure, this.run, () => store.append(write, ttlMs), write.record.length);
  }

  /**
   * Checks that a timeout may be recorded. Throws if a transaction committed a signal by the deadline `untilMs`, and
   * that signal is not among the first `seen` records of the inbox. The run is then released, and its replay receives
   * the signal instead of timing out.
   */
  async #checkTimeout({ untilMs, seen }: NonNullable<OpenRecord['timeout']>): Promise<void> {
    const { store, jobId } = this.run;
    await this.relayCommitted(untilMs);
    const isOvertaken = await this.persist(async () => {
      for await (const message of store.items(jobId, 'inbox', seen))
        if (message.kind === 'signal' && message.isTransactional && message.atMs <= untilMs) return true;
      return false;
    });
    if (isOvertaken) throw claimLost();
  }

  /**
   * Writes `entry` at the reserved position unless the transaction has filled it, and reads the position back. The
   * store's `append` waits for the transaction to end and never overwrites, so what is read is final.
   */
  async #resolve(entry: Entry): Promise<void> {
    const { store, ttlMs } = this.run;
    const write = this.#writeOf(`[${this.#textOf(entry)}]`);
    const asOfMs = this.#beginRequest();
    this.#accepted(await this.persist(() => store.appendAlone(write, ttlMs), write.record.length), asOfMs);
    await this.readJournal(false);
  }

  #writeOf(record: string, closesInbox?: true): JournalWrite {
    const { jobId: id, claimId } = this.run;
    const lastRead = this.seen > this.proven ? { position: this.seen - 1, record: this.inboxState.last! } : undefined;
    return { id, claimId, position: this.journalState.length, record, lastRead, inboxSeen: this.seen, closesInbox };
  }

  /** Returns the present time on the server. Throws if the claim has ended. */
  #beginRequest(): number {
    if (this.run.isOver) throw claimLost();
    return this.run.definition.context.serverClock.now();
  }

  /** Takes the response to a write that was sent at `asOfMs`. Throws if the store has refused the write. */
  #accepted(inboxLength: number | undefined, asOfMs: number): void {
    if (inboxLength === undefined) throw claimLost();
    if (inboxLength > this.seen) this.isStale = true;
    else this.kernel.received([], asOfMs);
  }

  #written({ record, lastRead }: JournalWrite): void {
    if (lastRead !== undefined) this.proven = lastRead.position + 1;
    if (this.recorded(record) > 0) this.hasWritten = true;
  }

  #textOf(item: Entry | Note): string {
    this.errors.written(item);
    return itemText(this.run.definition.context.values, 'call' in item ? this.kernel.order.stamp(item) : item);
  }
}
