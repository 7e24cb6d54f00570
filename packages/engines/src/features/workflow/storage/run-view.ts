/**
 * A typed view of one stored run: its payload, and what its journal and inbox say. It reads the lists of the current
 * generation, a page at a time, and caches nothing. A worker that executes the run follows them with a `Journal`
 * instead.
 */
import { continuedJournal, workflowCallKey, workflowTraitsOf } from '@quorate/patterns/workflow';
import type { Context } from '../../../runtime/context.ts';
import type { Reading } from '../../../runtime/values/values.ts';
import { EventMarks, type Wait } from './events/marks.ts';
import { isObsolete } from './format/generations.ts';
import { itemsIn, packedItemsIn } from './format/records.ts';
import {
  type ChildRun,
  childKey,
  type Entry,
  isNote,
  keyOf,
  type Message,
  messageKey,
  type Note,
  type RunPayload,
  type Signal,
} from './format/run.ts';
import { UnreadSignals } from './format/unread-signals.ts';

/** The items of each list. */
export interface ItemOf {
  readonly journal: Entry | Note;
  readonly inbox: Message;
}

type List = keyof ItemOf;

/** What a view needs of its `RunStore`. */
interface RecordSource {
  readonly context: Context<unknown>;
  readonly workflow: string;
  records(jobId: string, list: List, first?: number): AsyncIterable<string>;
}

/** A child that has not reported an outcome. */
export interface OpenChild extends ChildRun {
  /** True if the parent's journal has only the `starting` note for this child. The child's job may not exist yet. */
  readonly isStarting: boolean;
}

/** What a run leaves open if it ends now. */
export interface OpenWork {
  readonly children: readonly OpenChild[];
  readonly waits: readonly Wait[];
  /** Has the entries of the journal, and no messages yet. Pass it to `reportUnread`. */
  readonly unread: UnreadSignals;
}

/** What a finished run has received, and what it has not. */
export interface FinalSignals {
  /** The positions after the last records of the lists, at which the next generation begins. */
  readonly journal: number;
  readonly inbox: number;
  /** The received signals, without their values. */
  readonly received: readonly Signal[];
  readonly unread: readonly Signal[];
  readonly events: EventMarks;
}

export class RunView {
  readonly jobId: string;
  readonly data: RunPayload;
  readonly #source: RecordSource;

  constructor(source: RecordSource, jobId: string, data: RunPayload) {
    this.#source = source;
    this.jobId = jobId;
    this.data = data;
  }

  /** Whether a restart, or the replacement of an earlier run, has dropped records of the journal. */
  get hasDroppedJournal(): boolean {
    return this.#startOf('journal') > 0;
  }

  /**
   * Reads the entries of the journal, without its notes, or the messages of the inbox. It stops early once it has read
   * more than `lengthMax` characters, and `isComplete` is then false.
   */
  async readAll<L extends List>(
    list: L,
    lengthMax: number,
    reading: Reading,
  ): Promise<{ items: Exclude<ItemOf[L], Note>[]; isComplete: boolean }> {
    const items: Exclude<ItemOf[L], Note>[] = [];
    let length = 0;
    for await (const record of this.#records(list)) {
      if (length > lengthMax) return { items, isComplete: false };
      for (const item of itemsIn<(typeof items)[number] | Note>(this.#source.context.values, record, reading))
        if (!isNote(item)) items.push(item);
      length += record.length;
    }
    return { items, isComplete: true };
  }

  /** Reads the entries of the journal without their values. */
  async outline(): Promise<Entry[]> {
    const entries: Entry[] = [];
    for await (const item of this.#items('journal'))
      if (!isNote(item)) entries.push('value' in item ? { ...item, value: undefined } : item);
    return entries;
  }

  /** Returns the last entry of the call with this `workflowCallKey`. */
  async lastEntryOf(callKey: string): Promise<Entry | undefined> {
    let last: Entry | undefined;
    for await (const item of this.#items('journal'))
      if ('call' in item && workflowCallKey(item.call) === callKey) last = item;
    return last;
  }

  /** Returns the workflows in which the current generation has started or announced a child. */
  async childWorkflows(): Promise<Set<string>> {
    const workflows = new Set<string>();
    for await (const item of this.#items('journal')) {
      if (item.kind === 'starting') workflows.add(item.child.workflow);
      else if (item.kind === 'waiting' && item.workflow !== undefined) workflows.add(item.workflow);
    }
    return workflows;
  }

  /** Reads the journal once, and keeps no results of steps in memory. */
  async openWork(): Promise<OpenWork> {
    const unread = new UnreadSignals();
    const events = new EventMarks(this.data);
    const open = new Map<string, OpenChild>();
    const byCall = new Map<string, string>();
    for await (const item of this.#items('journal')) {
      if (item.kind === 'starting') open.set(childKey(item.child), { ...item.child, isStarting: true });
      events.addItem(item);
      if (isNote(item)) continue;
      unread.addEntry(item);
      if (!('call' in item) || workflowTraitsOf(item.call).work !== 'child') continue;
      if (item.kind === 'waiting') {
        const id = keyOf(this.#source.workflow, this.data.id, item.call, item.epoch);
        const child = { workflow: item.workflow!, id };
        byCall.set(workflowCallKey(item.call), childKey(child));
        open.set(childKey(child), { ...child, isStarting: false });
      } else if (item.kind === 'done' || item.kind === 'failed') open.delete(byCall.get(workflowCallKey(item.call))!);
    }
    return { children: [...open.values()], waits: events.open, unread };
  }

  /** Counts the messages of the inbox, including those that the run ignores. */
  async countMessages(): Promise<number> {
    let count = 0;
    for await (const _ of this.#items('inbox')) count++;
    return count;
  }

  /** Returns the decoded messages at these positions of the inbox, as the journal counts them. */
  async messagesAt(positions: ReadonlySet<number>): Promise<Map<number, Message>> {
    const found = new Map<number, Message>();
    let position = -1;
    for await (const message of this.#items('inbox', 'decode'))
      if (positions.has(++position)) found.set(position, message);
    return found;
  }

  /** Whether the inbox has a cancellation or termination that came after the latest redrive. */
  async isCancelled(): Promise<boolean> {
    let position = -1;
    for await (const message of this.#items('inbox')) {
      position++;
      const isStop = message.kind === 'cancel' || message.kind === 'terminate';
      if (isStop && !isObsolete(this.data, message, position)) return true;
    }
    return false;
  }

  /** Whether the inbox has the cancellation of this action of a trigger, even from before a redrive. */
  async hasCancellationBy(actionId: string): Promise<boolean> {
    for await (const message of this.#items('inbox'))
      if (message.kind === 'cancel' && message.actionId === actionId) return true;
    return false;
  }

  /**
   * Warns of the unreceived signals of a run that was terminated, or cancelled before any worker claimed it.
   *
   * @param unread From `openWork`. Omit it if the run has no journal.
   */
  async reportUnread(unread: UnreadSignals = new UnreadSignals()): Promise<void> {
    let position = 0;
    for await (const message of this.#items('inbox'))
      unread.addMessage(message, isObsolete(this.data, message, position++));
    unread.report(this.#source.context, this.#source.workflow, this.data.id ?? this.jobId);
  }

  /** Reads both lists of a finished run, for the run that replaces it. */
  async finalSignals(): Promise<FinalSignals> {
    let journal = this.#startOf('journal');
    const entries: Entry[] = [];
    for await (const record of this.#records('journal')) {
      journal++;
      // Results may be large, and are not needed.
      for (const item of packedItemsIn<Entry | Note>(record))
        if (!isNote(item)) entries.push(Object.assign(item, { value: undefined, $value: undefined }));
    }
    const continued = continuedJournal(entries);
    const current = [...continued.spent, ...continued.entries];
    const taken = new Set(current.map((entry) => ('call' in entry ? entry.message : undefined)));
    const events = new EventMarks(this.data);
    for (const entry of current) events.addEntry(entry);
    const [received, unread, keys]: [Signal[], Signal[], Set<string>] = [[], [], new Set()];
    let inbox = this.#startOf('inbox');
    let position = -1;
    for await (const record of this.#records('inbox')) {
      inbox++;
      for (const message of itemsIn<Message>(this.#source.context.values, record, 'decode')) {
        if (isObsolete(this.data, message, ++position) || message.kind !== 'signal') continue;
        if (keys.size === keys.add(messageKey(message)).size) continue;
        if (taken.has(position)) received.push({ ...message, value: undefined });
        else unread.push(message);
      }
    }
    // Signals copied from the previous generation are the oldest, so they go first, even if newer signals precede them
    // in the inbox.
    unread.sort((a, b) => Number(a.carriedBy === undefined) - Number(b.carriedBy === undefined));
    return { journal, inbox, received, unread, events };
  }

  #startOf(list: List): number {
    return this.data.restart?.[list] ?? 0;
  }

  #records(list: List): AsyncIterable<string> {
    return this.#source.records(this.jobId, list, this.#startOf(list));
  }

  async *#items<L extends List>(list: L, reading: Reading = 'inspect'): AsyncGenerator<ItemOf[L]> {
    for await (const record of this.#records(list))
      yield* itemsIn<ItemOf[L]>(this.#source.context.values, record, reading);
  }
}
