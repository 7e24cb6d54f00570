/**
 * The journal and the inbox of a claimed run. It passes what is durable to the kernel, and retries what fails.
 *
 * A failover can lose the last writes but keep the claim. So each write names the record before it and the last message
 * that was read, and the store refuses it unless it has both. A replica has a prefix of all writes, so a record that is
 * stored also proves that everything its writer had read is stored. See docs/internals/workflows.md#failovers.
 */

import {
  type ContinuedJournal,
  continuedJournal,
  type WorkflowCallId,
  type WorkflowReplay,
  workflowCallKey,
  workflowTraitsOf,
} from '@quorate/patterns/workflow';
import type { JournalWrite } from '../../../ports/journal-store.ts';
import type { ListLengths } from '../../../ports/queue-store.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import { EventMarks } from '../events/marks.ts';
import { type CallWithEpoch, pendingRedrive } from '../redrive-plan.ts';
import { type ChildRun, childKey, type Entry, isNote, type Message, type Note, type Proof } from '../storage/format.ts';
import { digestOf, isLost } from '../storage/proofs.ts';
import { itemsIn, itemText, RECORD_LENGTH } from '../storage/records.ts';
import type { Reply } from '../storage/replies.ts';
import { relayCommitted } from '../storage/signal-relay.ts';
import type { ClaimedRun } from './claimed-run.ts';
import { EarlierCalls } from './earlier-calls.ts';
import { JournalSummary } from './journal-summary.ts';
import { ListState } from './list-state.ts';
import { LostSenders } from './lost-senders.ts';
import { Messages } from './messages.ts';
import { OpenWaits } from './open-waits.ts';
import { WrittenErrors } from './original-errors.ts';
import { persist } from './persist.ts';

export type { ClaimedRun };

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

/** The longest record that a proof may name, because each child reads it. A longer one is followed by a checkpoint. */
const PROOF_MAX_LENGTH = 2000;

/** The longest record that a settlement may carry. */
const CARRIED_MAX_LENGTH = 2048;

/** The entries that say that the function has ended. */
const ENDINGS: readonly string[] = ['aborted', 'returned'];

/** A step counts once, even if it has also been shown as running, or as waiting for a limit. */
const isCounted = (entry: Entry): boolean =>
  entry.kind !== 'running' && !(entry.kind === 'waiting' && workflowTraitsOf(entry.call).hasLimits);

/** A record that has not been sent yet, and that further entries may join. */
interface OpenRecord {
  readonly texts: string[];
  length: number;
  closesInbox: boolean;
  /** The latest deadline of the waits that it ends by time, and the records of the inbox that were known then. */
  timeout: { readonly untilMs: number; readonly seen: number } | undefined;
}

export class Journal {
  hasWritten = false;
  /** Whether the inbox is known to have grown. */
  isStale = false;
  readonly messages: Messages;
  readonly events: EventMarks;
  readonly lostSenders: LostSenders = new LostSenders((proof) =>
    this.persist(() => isLost(this.#run.definition.context, proof)),
  );
  /** The entry that precedes the calls, if there is one. */
  begun: (Entry & { readonly kind: 'begun' }) | undefined;
  /** Set if the run has been redriven. */
  continued: ContinuedJournal<ErrorDetails> | undefined;
  /** The kind of the last entry that was not `running`. */
  lastKind: Entry['kind'] | undefined;
  /** The time of the last entry, or else of the first note. */
  progressAtMs: number | undefined;
  /** Collects the entries of a run that has been redriven, until all have been read. */
  #stored: Entry[] | undefined;
  #run: ClaimedRun;
  readonly #kernel: WorkflowReplay<ErrorDetails>;
  readonly #journal: ListState;
  readonly #inbox: ListState;
  readonly #announced = new Set<string>();
  readonly summary: JournalSummary = new JournalSummary();
  readonly earlier: EarlierCalls = new EarlierCalls();
  readonly #errors = new WrittenErrors();
  readonly #waits = new OpenWaits();
  /** The number of records of the inbox that a stored record of the journal proves to be stored too. */
  #proven: number;
  /** Whether no signal of a transaction was on its way when the inbox was last read. */
  #wasAllRelayed = false;
  #open: { readonly record: OpenRecord; readonly written: Promise<void> } | undefined;
  #reading: Promise<boolean> | undefined;
  /** Settles when all writes so far have. After a failure, all later ones fail too. */
  #tail: Promise<void> = Promise.resolve();

  constructor(run: ClaimedRun, kernel: WorkflowReplay<ErrorDetails>) {
    this.#run = run;
    this.#kernel = kernel;
    const { definition, data } = run;
    this.#journal = new ListState(data.restart?.journal);
    this.#inbox = new ListState(data.restart?.inbox);
    this.#proven = this.seen;
    this.events = new EventMarks(data);
    this.messages = new Messages({
      definition,
      data,
      epochOf: (call) => this.epochOf(call),
      reply: (replyTo, reply) => this.reply(replyTo, reply),
      isLost: (message) => this.lostSenders.haveSent(message),
    });
  }

  /** The number of entries or of messages, whichever is greater. */
  get count(): number {
    return Math.max(this.#journal.count, this.#inbox.count);
  }

  /** The size of the journal or of the inbox, whichever is greater. */
  get sizeBytes(): number {
    return Math.max(this.#journal.sizeBytes, this.#inbox.sizeBytes);
  }

  /** The number of records that have been read from the inbox. */
  get seen(): number {
    return this.#inbox.length;
  }

  /** The number of records of both lists that are known. */
  get records(): number {
    return this.#journal.length + this.#inbox.length;
  }

  /** What a settlement must follow. */
  get follows(): ListLengths {
    return { journal: this.#journal.length };
  }

  /** The fraction of its limits that the run has used. */
  get usage(): number {
    const { entriesMax, sizeMaxBytes } = this.#run.definition;
    return Math.max(this.count / entriesMax, this.sizeBytes / sizeMaxBytes);
  }

  /** Reads the journal and the inbox. A run that has exceeded its limits is read only in part. */
  async load(beforeRedrive: (calls: readonly CallWithEpoch[]) => Promise<void>): Promise<void> {
    if (this.#run.data.redrive === undefined)
      return void (await Promise.all([this.#readJournal(false), this.refresh()]));
    this.#stored = [];
    if (!(await this.#readJournal(false))) return;
    const redrive = pendingRedrive(this.#run.data, this.#stored, this.#nowMs);
    if (redrive !== undefined) await beforeRedrive(redrive.calls).then(() => this.append(redrive.entry));
    this.continued = continuedJournal(this.#stored);
    this.#stored = undefined;
    this.#apply(this.continued.entries.splice(0));
    await this.refresh();
  }

  /** Returns the number that tells a call from its executions before a restart or a redrive. */
  epochOf(call: WorkflowCallId): number {
    return this.continued?.epochs.get(workflowCallKey(call)) ?? this.#run.data.restart?.epoch ?? 0;
  }

  /** Stores the reply to a request, unless it has one. */
  reply(replyTo: string, reply: Reply): Promise<void> {
    const { store, jobId } = this.#run;
    return this.persist(() => store.reply(jobId, replyTo, reply));
  }

  /**
   * Returns a proof, which names the last record, for a write to a parent or a child. Undefined if the backend loses no
   * writes.
   */
  async proof(): Promise<Proof | undefined> {
    const { definition, jobId } = this.#run;
    if (definition.context.backend.guarantees.afterFailover === 'kept') return undefined;
    if ((this.#journal.last?.length ?? Infinity) > PROOF_MAX_LENGTH) await this.checkpoint();
    const position = this.#journal.length - 1;
    return { workflow: definition.name, jobId, position, digest: digestOf(jobId, position, this.#journal.last!) };
  }

  /** Writes a record without entries. Returns its position, if nothing else is in flight. */
  async checkpoint(): Promise<number> {
    await this.note({ kind: 'checkpoint', atMs: this.#nowMs });
    return this.#journal.length - 1;
  }

  note(note: Note): Promise<void> {
    return this.#join(note).written;
  }

  /**
   * Continues under a new claim after `suspend()`, and reads only the new records. Returns false if the stored journal
   * does not continue this one. Then this object and its kernel are of no further use.
   */
  async resume(run: ClaimedRun): Promise<boolean> {
    this.#run = run;
    this.hasWritten = false;
    const [journal, inbox] = await Promise.allSettled([this.#readJournal(true), this.refresh()]);
    if (journal.status === 'rejected' && journal.reason instanceof Diverged) return false;
    for (const read of [journal, inbox]) if (read.status === 'rejected') throw read.reason;
    return true;
  }

  /** Reads the new messages. Calls must not overlap. */
  async refresh(): Promise<void> {
    const asOfMs = this.#run.definition.context.serverClock.now() - this.#run.listsAtClaim.inboxAgeMs;
    this.isStale = false;
    let latestMs = Number.NEGATIVE_INFINITY;
    const take = async (record: string): Promise<void> => {
      for (const message of await this.#received(record))
        if (message.kind !== 'cancel') latestMs = Math.max(latestMs, message.atMs);
    };
    let isComplete = await this.#read('inbox', this.seen > this.#proven, take);
    // A signal that was committed before these messages were sent may still be on its way.
    if (isComplete && latestMs > Number.NEGATIVE_INFINITY && !this.#wasAllRelayed) {
      await this.#relayCommitted(latestMs);
      this.isStale = false;
      isComplete = await this.#read('inbox', true, take);
    }
    if (isComplete) this.#kernel.received([], asOfMs);
  }

  /**
   * Resolves when the entry is durable. Entries keep the order of these calls.
   *
   * @param isRestarting Whether the run goes on after the end of its function, and so still accepts signals.
   */
  append(entry: Entry, isRestarting: boolean = false): Promise<void> {
    const { record, written } = this.#join(entry);
    record.closesInbox ||= ENDINGS.includes(entry.kind) && !(isRestarting && entry.kind === 'returned');
    const untilMs = this.#waits.deadlinePassedBy(entry);
    if (untilMs !== undefined)
      record.timeout = {
        untilMs: Math.max(untilMs, record.timeout?.untilMs ?? 0),
        seen: record.timeout?.seen ?? this.seen,
      };
    return written;
  }

  /**
   * Applies entries that deliver nothing to the function before they are durable. No write may be in flight. The caller
   * must pass the result to `send` or to the settlement. It is undefined if the entries need an `append`.
   */
  anticipate(entries: readonly Entry[]): JournalWrite | undefined {
    const write = this.#writeOf(`[${entries.map((entry) => this.#textOf(entry))}]`);
    if (write.lastRead !== undefined || write.record.length > CARRIED_MAX_LENGTH) return undefined;
    this.#written(write);
    return write;
  }

  send(write: JournalWrite): Promise<void> {
    this.#tail = this.#tail.then(() => this.#send(() => this.#run.store.append(write, this.#run.ttlMs), write));
    return this.#tail;
  }

  /** Records that these children are about to be added, so that `terminate()` finds them whenever it is called. */
  async announce(children: readonly ChildRun[]): Promise<void> {
    const atMs = this.#nowMs;
    await Promise.all(
      children.map(({ workflow, id }) => this.note({ kind: 'starting', child: { workflow, id }, atMs })),
    );
  }

  /** Whether a stored record announces this child. */
  hasAnnounced(workflow: string, id: string): boolean {
    return this.#announced.has(childKey({ workflow, id }));
  }

  /** Prepares the release of a run that waits. Returns what the settlement must follow. */
  async suspend(): Promise<ListLengths> {
    if (this.seen > this.#proven) await this.checkpoint();
    return this.follows;
  }

  /** Prepares the completion of the run, by reading its last signals. Returns what the settlement must follow. */
  async finish(): Promise<ListLengths> {
    // The usual case needs no write. If a signal arrives now, the store rejects the completion, and the run replays.
    if (this.messages.unread.count === 0 && !this.isStale && this.seen === this.#proven)
      return { journal: this.#journal.length, inbox: this.seen };
    const { record, written } = this.#join({ kind: 'checkpoint', atMs: this.#nowMs });
    record.closesInbox = true;
    await written;
    if (this.isStale) await this.#read('inbox', false, (each) => this.#received(each));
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

  /** Sends a request, and retries it while that can help. */
  persist<T>(send: () => Promise<T>, sizeBytes?: number): Promise<T> {
    return persist(this.#run, send, sizeBytes);
  }

  get #nowMs(): number {
    return Math.round(this.#run.definition.context.serverClock.now());
  }

  /** Adds an item to the record that will be written next. */
  #join(item: Entry | Note): { readonly record: OpenRecord; readonly written: Promise<void> } {
    const text = this.#textOf(item);
    if (this.#open === undefined || this.#open.record.length + text.length > RECORD_LENGTH) {
      const record: OpenRecord = { texts: [], length: 0, closesInbox: false, timeout: undefined };
      this.#tail = this.#tail.then(() => this.#flush(record));
      this.#open = { record, written: this.#tail };
    }
    this.#open.record.texts.push(text);
    this.#open.record.length += text.length + 1;
    return this.#open;
  }

  async #flush(record: OpenRecord): Promise<void> {
    if (this.#open?.record === record) this.#open = undefined;
    const { store, ttlMs } = this.#run;
    if (record.timeout !== undefined && store.acceptsTransactions) await this.#checkTimeout(record.timeout);
    const write = this.#writeOf(`[${record.texts}]`, record.closesInbox || undefined);
    await this.#send(() => store.append(write, ttlMs), write);
    this.#written(write);
  }

  /** Throws if the kernel did not know of a signal that was committed in time. The replay then receives it. */
  async #checkTimeout({ untilMs, seen }: NonNullable<OpenRecord['timeout']>): Promise<void> {
    const { store, jobId } = this.#run;
    await this.#relayCommitted(untilMs);
    const isOvertaken = await this.persist(async () => {
      for await (const message of store.items(jobId, 'inbox', seen))
        if (message.kind === 'signal' && message.isTransactional && message.atMs <= untilMs) return true;
      return false;
    });
    if (isOvertaken) throw claimLost();
  }

  #relayCommitted(untilMs: number): Promise<void> {
    const { store, jobId, definition } = this.#run;
    return this.persist(() =>
      relayCommitted(store, jobId, definition, untilMs, (signal) => this.messages.isKnown(signal)),
    );
  }

  /** An `append` waits for the transaction and never overwrites, so what the position then holds is final. */
  async #resolve(entry: Entry): Promise<void> {
    const { store, ttlMs } = this.#run;
    const write = this.#writeOf(`[${this.#textOf(entry)}]`);
    await this.#send(() => store.appendAlone(write, ttlMs), write);
    await this.#readJournal(false);
  }

  #writeOf(record: string, closesInbox?: true): JournalWrite {
    const { jobId: id, claimId } = this.#run;
    const lastRead = this.seen > this.#proven ? { position: this.seen - 1, record: this.#inbox.last! } : undefined;
    return { id, claimId, position: this.#journal.length, record, lastRead, inboxSeen: this.seen, closesInbox };
  }

  async #send(append: () => Promise<number | undefined>, { record }: JournalWrite): Promise<void> {
    const { definition, isOver } = this.#run;
    if (isOver) throw claimLost();
    const asOfMs = definition.context.serverClock.now();
    const inboxLength = await this.persist(append, record.length);
    if (inboxLength === undefined) throw claimLost();
    if (inboxLength > this.seen) this.isStale = true;
    else this.#kernel.received([], asOfMs);
  }

  #written({ record, lastRead }: JournalWrite): void {
    if (lastRead !== undefined) this.#proven = lastRead.position + 1;
    if (this.#recorded(record) > 0) this.hasWritten = true;
  }

  /** Applies a stored record, and returns the number of its entries. */
  #recorded(record: string): number {
    const items = itemsIn<Entry | Note>(this.#run.definition.context.values, record, 'decode');
    for (const item of items) if (item.kind === 'starting') this.#announced.add(childKey(item.child));
    for (const item of items) this.events.addItem(item);
    const entries = items.filter((item): item is Entry => !isNote(item));
    this.progressAtMs = entries.at(-1)?.atMs ?? this.progressAtMs ?? items[0]?.atMs;
    this.#journal.add(record, entries.filter(isCounted).length);
    if (this.#stored === undefined) this.#apply(entries);
    else for (const entry of entries) this.#stored.push(entry);
    return entries.length;
  }

  #apply(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.summary.add(entry);
      this.messages.unread.addEntry(entry);
      this.#waits.add(entry);
      this.#errors.read(entry);
      this.earlier.add(entry);
      this.events.addEntry(entry);
      this.lostSenders.addEntry(entry);
      if (entry.kind === 'begun') this.begun = entry;
      if (entry.kind !== 'running') this.lastKind = entry.kind;
    }
    this.#kernel.recorded(entries);
  }

  async #received(record: string): Promise<readonly Message[]> {
    const { context, signals } = this.#run.definition;
    const messages = itemsIn<Message>(context.values, record, 'decode');
    const checked = signals && (await this.messages.check(messages));
    const hasNotices = this.events.addNotices(messages);
    if (hasNotices) this.#kernel.events.doubt();
    if (hasNotices || this.messages.isCopy(messages)) this.#inbox.skip(record);
    else this.#inbox.add(record, messages.length);
    this.#kernel.received(this.messages.add(record, messages, checked), Number.NEGATIVE_INFINITY);
    return messages;
  }

  #textOf(item: Entry | Note): string {
    this.#errors.written(item);
    return itemText(this.#run.definition.context.values, 'call' in item ? this.#kernel.order.stamp(item) : item);
  }

  #readJournal(isChecked: boolean): Promise<boolean> {
    this.#reading = this.#read('journal', isChecked, (record) => this.#recorded(record));
    return this.#reading;
  }

  /**
   * Reads the new records of a list. Returns false if it has stopped early, because the run has exceeded its limits.
   *
   * @param isChecked Whether to read the last known record again, and to throw unless it is unchanged.
   */
  async #read(list: 'journal' | 'inbox', isChecked: boolean, take: (record: string) => unknown): Promise<boolean> {
    const { store, jobId: id, listsAtClaim } = this.#run;
    const state = list === 'journal' ? this.#journal : this.#inbox;
    const keyQueue = list === 'inbox' && store.acceptsTransactions ? store.signalQueue.name : undefined;
    // A failover between two pages would otherwise join two different lists.
    for (let checks = isChecked; ; checks = true) {
      const overlap = checks && state.last !== undefined ? 1 : 0;
      const from = state.length - overlap;
      const { records, isComplete, isWithoutKeyJobs } =
        listsAtClaim.take(list, from) ?? (await this.persist(() => store.read({ id, list, from, keyQueue })));
      if (list === 'inbox') this.#wasAllRelayed = keyQueue === undefined || isWithoutKeyJobs;
      if (overlap > 0 && !state.endsWith(records[0])) throw new Diverged();
      if (list === 'inbox') await this.lostSenders.check(records.slice(overlap), this.#reading);
      for (const record of records.slice(overlap)) await take(record);
      if (isComplete || this.usage > 1) return isComplete;
    }
  }
}

/** Thrown if a list no longer has a record that was read from it. */
class Diverged extends EngineError {
  constructor() {
    super('lease-lost', 'the backend has lost records of this run');
  }
}
