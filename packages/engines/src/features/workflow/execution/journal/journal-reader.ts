/** Reads the journal and the inbox of a claimed run, and passes their entries and messages to the kernel. */
import {
  type ContinuedJournal,
  type WorkflowCallId,
  type WorkflowReplay,
  workflowCallKey,
  workflowTraitsOf,
} from '@quorate/patterns/workflow';
import type { ListLengths } from '../../../../ports/queue-store.ts';
import { EngineError } from '../../../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../../../runtime/errors/error-details.ts';
import { EventMarks } from '../../storage/events/marks.ts';
import { itemsIn } from '../../storage/format/records.ts';
import { childKey, type Entry, isNote, type Message, type Note } from '../../storage/format/run.ts';
import { isLost } from '../../storage/proofs.ts';
import type { Reply } from '../../storage/replies.ts';
import { relayCommitted } from '../../storage/signal-relay.ts';
import type { ClaimedRun } from '../claimed-run.ts';
import { WrittenErrors } from '../function/original-errors.ts';
import { JournalSummary } from './journal-summary.ts';
import { ListState } from './list-state.ts';
import { LostSenders } from './lost-senders.ts';
import { Messages } from './messages.ts';
import { OpenWaits } from './open-waits.ts';
import { persist } from './persist.ts';

/**
 * Whether an entry counts towards `entriesMax`. An entry does not count if it only records that a step is running or is
 * waiting for a limit.
 */
const isCounted = (entry: Entry): boolean =>
  entry.kind !== 'running' && !(entry.kind === 'waiting' && workflowTraitsOf(entry.call).hasLimits);

const isEntry = (item: Entry | Note): item is Entry => !isNote(item);

/** Thrown if the stored journal or inbox no longer has a record that this worker knows, as after a failover. */
export class Diverged extends EngineError {
  constructor() {
    super('lease-lost', 'the backend has lost records of this run');
  }
}

export class JournalReader {
  /** Set if the inbox may have new messages, and must be read again. */
  isStale = false;
  readonly messages: Messages;
  readonly events: EventMarks;
  readonly lostSenders: LostSenders = new LostSenders((proof) =>
    this.persist(() => isLost(this.run.definition.context, proof)),
  );
  /**
   * The journal's `begun` entry, if it has one. It precedes all calls, and has the start time or the validated input.
   */
  begun: (Entry & { readonly kind: 'begun' }) | undefined;
  /** The entries to replay and the call outcomes to reuse after a redrive. Undefined if the run was never redriven. */
  continued: ContinuedJournal<ErrorDetails> | undefined;
  /** The kind of the last entry that was not `running`. */
  lastKind: Entry['kind'] | undefined;
  /** When the run last made progress: the time of its last entry, or of its first note if it has no entry. */
  progressAtMs: number | undefined;
  /**
   * Buffers the entries of a redriven run while its journal is read. A redrive later in the journal can discard earlier
   * entries, so none is applied until all have been read.
   */
  protected stored: Entry[] | undefined;
  protected run: ClaimedRun;
  protected readonly kernel: WorkflowReplay<ErrorDetails>;
  protected readonly journalState: ListState;
  protected readonly inboxState: ListState;
  readonly #announced = new Set<string>();
  readonly summary: JournalSummary = new JournalSummary();
  protected readonly errors: WrittenErrors = new WrittenErrors();
  protected readonly waits: OpenWaits = new OpenWaits();
  /**
   * The number of inbox records that this worker had read at its last write to the journal. The store accepted that
   * write only because the stored inbox had those records. So if the write survives a failover, those inbox records
   * survive too.
   */
  protected proven: number;
  /** Whether the last read of the inbox showed that the signal queue had no signal left to relay to this run. */
  #wasAllRelayed = false;
  #reading: Promise<boolean> | undefined;

  constructor(run: ClaimedRun, kernel: WorkflowReplay<ErrorDetails>) {
    this.run = run;
    this.kernel = kernel;
    const { definition, data } = run;
    this.journalState = new ListState(data.restart?.journal);
    this.inboxState = new ListState(data.restart?.inbox);
    this.proven = this.seen;
    this.events = new EventMarks(data);
    this.messages = new Messages({
      definition,
      data,
      epochOf: (call) => this.epochOf(call),
      reply: (replyTo, reply) => this.reply(replyTo, reply),
      isLost: (message) => this.lostSenders.haveSent(message),
    });
  }

  /** The number of journal entries or of inbox messages, whichever is greater. `entriesMax` limits it. */
  get count(): number {
    return Math.max(this.journalState.count, this.inboxState.count);
  }

  /** The size of the journal or of the inbox, whichever is greater. */
  get sizeBytes(): number {
    return Math.max(this.journalState.sizeBytes, this.inboxState.sizeBytes);
  }

  /** The number of records that have been read from the inbox. */
  get seen(): number {
    return this.inboxState.length;
  }

  /** The number of known records in the journal and the inbox together. */
  get records(): number {
    return this.journalState.length + this.inboxState.length;
  }

  /**
   * The value for the field `follows` of the settlement that ends the claim. The store rejects the settlement if the
   * stored journal has fewer records than this worker knows.
   */
  get follows(): ListLengths {
    return { journal: this.journalState.length };
  }

  /** The fraction of its limits that the run has used. */
  get usage(): number {
    const { entriesMax, sizeMaxBytes } = this.run.definition;
    return Math.max(this.count / entriesMax, this.sizeBytes / sizeMaxBytes);
  }

  /** Returns the epoch of a call, which distinguishes it from its executions before a restart or a redrive. */
  epochOf(call: WorkflowCallId): number {
    return this.continued?.epochs.get(workflowCallKey(call)) ?? this.run.data.restart?.epoch ?? 0;
  }

  /** Stores the reply to a request, unless the request already has a reply. */
  reply(replyTo: string, reply: Reply): Promise<void> {
    const { store, jobId } = this.run;
    return this.persist(() => store.reply(jobId, replyTo, reply));
  }

  /** Reads the inbox's new messages, and passes them to the kernel. Calls of this method must not overlap. */
  async refresh(): Promise<void> {
    const asOfMs = this.run.definition.context.serverClock.now() - this.run.listsAtClaim.inboxAgeMs;
    this.isStale = false;
    let latestMs = Number.NEGATIVE_INFINITY;
    const take = async (record: string): Promise<void> => {
      for (const message of await this.received(record))
        if (message.kind !== 'cancel') latestMs = Math.max(latestMs, message.atMs);
    };
    let isComplete = await this.read('inbox', this.seen > this.proven, take);
    // A signal that is sent in a transaction waits in the signal queue until it is relayed to the inbox. Such a signal
    // may be older than the messages just read. Relay it now, so that the run sees them in the right order.
    if (isComplete && latestMs > Number.NEGATIVE_INFINITY && !this.#wasAllRelayed) {
      await this.relayCommitted(latestMs);
      this.isStale = false;
      isComplete = await this.read('inbox', true, take);
    }
    if (isComplete) this.kernel.received([], asOfMs);
  }

  /** Whether the journal has a `starting` note for this child, which is written before the child's job is added. */
  hasAnnounced(workflow: string, id: string): boolean {
    return this.#announced.has(childKey({ workflow, id }));
  }

  /** Sends a request, and retries it until the claim ends or the error is permanent. */
  persist<T>(send: () => Promise<T>, sizeBytes?: number): Promise<T> {
    return persist(this.run, send, sizeBytes);
  }

  protected relayCommitted(untilMs: number): Promise<void> {
    const { store, jobId, definition } = this.run;
    return this.persist(() =>
      relayCommitted(store, jobId, definition, untilMs, (signal) => this.messages.isKnown(signal)),
    );
  }

  /** Applies a stored record, and returns the number of its entries. */
  protected recorded(record: string): number {
    const items = itemsIn<Entry | Note>(this.run.definition.context.values, record, 'decode');
    let count = 0;
    for (const item of items) {
      if (item.kind === 'starting') this.#announced.add(childKey(item.child));
      this.events.addItem(item);
      if (isEntry(item) && isCounted(item)) count++;
    }
    const entries = items.every(isEntry) ? items : items.filter(isEntry);
    this.progressAtMs = entries.at(-1)?.atMs ?? this.progressAtMs ?? items[0]?.atMs;
    this.journalState.add(record, count);
    if (this.stored === undefined) this.apply(entries);
    else for (const entry of entries) this.stored.push(entry);
    return entries.length;
  }

  protected apply(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.summary.add(entry);
      this.messages.unread.addEntry(entry);
      this.waits.add(entry);
      this.errors.read(entry);
      this.events.addEntry(entry);
      this.lostSenders.addEntry(entry);
      if (entry.kind === 'begun') this.begun = entry;
      if (entry.kind !== 'running') this.lastKind = entry.kind;
    }
    this.kernel.recorded(entries);
  }

  protected async received(record: string): Promise<readonly Message[]> {
    const { context, signals } = this.run.definition;
    const messages = itemsIn<Message>(context.values, record, 'decode');
    const checked = signals && (await this.messages.check(messages));
    const hasNotices = this.events.addNotices(messages);
    if (hasNotices) this.kernel.events.doubt();
    if (hasNotices || this.messages.isCopy(messages)) this.inboxState.skip(record);
    else this.inboxState.add(record, messages.length);
    this.kernel.received(this.messages.add(record, messages, checked), Number.NEGATIVE_INFINITY);
    return messages;
  }

  protected readJournal(isChecked: boolean): Promise<boolean> {
    this.#reading = this.read('journal', isChecked, (record) => this.recorded(record));
    return this.#reading;
  }

  /**
   * Reads the new records of a list. Returns false if it has stopped early, because the run has exceeded its limits.
   *
   * @param isChecked Whether to read the last known record again, and to throw unless it is unchanged.
   */
  protected async read(
    list: 'journal' | 'inbox',
    isChecked: boolean,
    take: (record: string) => unknown,
  ): Promise<boolean> {
    const { store, jobId: id, listsAtClaim } = this.run;
    const state = list === 'journal' ? this.journalState : this.inboxState;
    const keyQueue = list === 'inbox' && store.acceptsTransactions ? store.signalQueue.name : undefined;
    // Each further page reads the previous page's last record again. That detects a failover between two pages, which
    // could have replaced the end of the list.
    for (let checks = isChecked; ; checks = true) {
      const overlap = checks && state.last !== undefined ? 1 : 0;
      const from = state.length - overlap;
      const { records, isComplete, isWithoutKeyJobs } =
        listsAtClaim.take(list, from) ?? (await this.persist(() => store.read({ id, list, from, keyQueue })));
      if (list === 'inbox') this.#wasAllRelayed = keyQueue === undefined || isWithoutKeyJobs;
      if (overlap > 0 && !state.endsWith(records[0])) throw new Diverged();
      if (list === 'inbox' && records.length > overlap)
        await this.lostSenders.check(records.slice(overlap), this.#reading);
      for (const record of records.slice(overlap)) await take(record);
      if (isComplete || this.usage > 1) return isComplete;
    }
  }
}
