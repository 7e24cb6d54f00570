/**
 * Derives the state of a run's `waitFor` calls from its journal and inbox: which events they have taken, and how far
 * they have searched.
 */

import {
  type WorkflowCallId,
  type WorkflowEventSource,
  workflowCallKey,
  workflowTraitsOf,
} from '@quorate/patterns/workflow';
import { fingerprintOf } from '../../../../runtime/fingerprint.ts';
import type { Scan } from '../../execution/events/scan.ts';
import type { RememberedEvents, SearchNote } from '../format/events.ts';
import type { CallEntry, Entry, Message, Note, Origin, RunData } from '../format/run.ts';
import { takesEventsOnce } from '../format/versions.ts';
import { Topic } from './topic.ts';

/**
 * The limit on the number of topics that a restart passes to the next generation of a run. For each of those topics,
 * the next generation learns which events the `waitFor` calls have already received. One name, stream and key need two
 * topics: their own and the shared one.
 */
const TOPICS_MAX = 1000;
/**
 * The limit on the number of taken events whose positions a restart remembers for one topic. An event is taken once a
 * `waitFor` call has received it. Beyond this limit, the restart drops the oldest positions and raises `Topic.floor`
 * past them. Later calls search only after that floor. Without the limit, each generation would read all the old events
 * again.
 */
const TAKEN_MAX = 100;
/**
 * The limit on the number of taken events whose positions a restart remembers for all topics together. The positions of
 * the most recently used topics are kept first.
 */
const ALL_TAKEN_MAX = 4000;
const OUTCOMES: readonly string[] = ['done', 'failed', 'abandoned'];

/** A `waitFor` call that has begun to wait. */
export interface Wait extends WorkflowEventSource {
  /** The id of the wait. The same call gets a new id after a restart or a redrive. */
  readonly id: string;
  readonly topic: Topic;
  /**
   * Which events the wait gets notices for, and so need not search for. Undefined until a journal note records that the
   * wait has been added to the registry (registry.ts).
   */
  coverage: SearchNote['coverage'];
}

/** The progress of a worker's searches for one run's events. It stays in memory while the run is suspended. */
export interface SearchState {
  origin: Origin | undefined;
  /** Each `waitFor` call's search of its stream for a matching event, by the key of the call. */
  readonly scans: Map<string, Scan>;
  /** The revision of each wait's record in the registry (registry.ts), by the id of the wait. */
  readonly revisions: Map<string, bigint>;
}

/** An event that a call has taken, and the place of that outcome among all outcomes. */
interface Taking {
  readonly topic: Topic;
  readonly shared: Topic | undefined;
  readonly position: number;
  readonly outcome: number;
}

export class EventMarks {
  readonly state: SearchState = { origin: undefined, scans: new Map(), revisions: new Map() };
  /** The number of notices that have been read. */
  notices = 0;
  /** The waits that have ended, but may still have a record in the registry (registry.ts). */
  readonly ended: Wait[] = [];
  /**
   * A restart remembers at most `TOPICS_MAX` topics and forgets the rest. This is the last time at which a call took an
   * event of a forgotten topic. Undefined if no topic has been forgotten.
   */
  readonly forgottenMs: number | undefined;
  readonly #data: Pick<RunData, 'token' | 'restart' | 'eventsOnce'>;
  /** The topics by their digests, from the least to the most recently used. */
  readonly #topics = new Map<string, Topic>();
  /** The waits that have not ended, by the key of the call. */
  readonly #open = new Map<string, Wait>();
  /**
   * The stream positions of the events that notices have announced to each wait, by the id of the wait. They are not
   * stored in the `Wait`, because a notice may be read before the journal entry that creates its wait.
   */
  readonly #announced = new Map<string, number[]>();
  /** The event that each call has taken, by the key of the call. */
  readonly #takers = new Map<string, Taking>();
  /** The number of calls that have ended. */
  #outcomes = 0;
  #redrives = 0;

  constructor(data: Pick<RunData, 'token' | 'restart' | 'eventsOnce'>) {
    this.#data = data;
    this.forgottenMs = data.restart?.events?.forgottenMs;
    for (const [digest, floor, examined, takenAtMs, ...taken] of data.restart?.events?.topics ?? []) {
      const lastTaken = taken.at(-1) ?? floor;
      const inherited = lastTaken === 0 ? undefined : { floor, count: taken.length };
      const topic = Object.assign(new Topic(), { inherited, lastTaken, floor, examined, takenAtMs });
      for (const position of taken) for (const set of [topic.taken, topic.everTaken]) set.add(position);
      this.#topics.set(digest, topic);
    }
  }

  get open(): Wait[] {
    return [...this.#open.values()];
  }

  waitOf(call: WorkflowCallId): Wait | undefined {
    return this.#open.get(workflowCallKey(call));
  }

  topicOf({ name }: WorkflowCallId, { stream, key }: WorkflowEventSource): Topic {
    return this.#topic([name, stream, key]);
  }

  /** Returns the shared topic of a stream and key, or undefined for a run that keeps its names apart. */
  sharedTopicOf({ stream, key }: WorkflowEventSource): Topic | undefined {
    return takesEventsOnce(this.#data) ? this.#topic([stream, key]) : undefined;
  }

  #topic(parts: string[]): Topic {
    const digest = fingerprintOf(parts).slice(0, 16);
    const topic = this.#topics.get(digest) ?? new Topic();
    this.#topics.delete(digest);
    this.#topics.set(digest, topic);
    return topic;
  }

  /** Returns the positions of the events for which a wait has had notices. */
  announcedTo({ id }: Wait): readonly number[] {
    return this.#announced.get(id) ?? [];
  }

  /**
   * Collects the notices among the messages of an inbox record, and returns whether there were any. The caller needs
   * that result because a record with notices must not count towards the run's `entriesMax` and `sizeMaxBytes`.
   */
  addNotices(messages: readonly Message[]): boolean {
    const notices = messages.filter((message) => message.kind === 'events');
    for (const { wait, positions } of notices) {
      const announced = this.#announced.get(wait) ?? [];
      announced.push(...positions);
      this.#announced.set(wait, announced);
    }
    this.notices += notices.length;
    return notices.length > 0;
  }

  /** Tracks which waits are open. Call it for each item of the stored journal, even those that a redrive replaces. */
  addItem(item: Entry | Note): void {
    if (item.kind === 'searched') this.#addNote(item);
    else if (item.kind === 'redriven') {
      this.#redrives++;
      this.ended.push(...this.#open.values());
      this.#open.clear();
    } else if ('call' in item && workflowTraitsOf(item.call).takesEvent) {
      const key = workflowCallKey(item.call);
      if (item.kind === 'waiting') this.#open.set(key, this.#newWait(item.call, item.event!));
      if (!OUTCOMES.includes(item.kind)) return;
      if (this.#open.has(key)) this.ended.push(this.#open.get(key)!);
      this.#open.delete(key);
      if (item.event?.position !== undefined) this.topicOf(item.call, item.event).everTaken.add(item.event.position);
    }
  }

  /** Tracks which events have been taken. Call it for each entry that is delivered to the workflow function. */
  addEntry(entry: Entry): void {
    if (entry.kind === 'untaken') this.#giveBack(entry.waitFor);
    if ('call' in entry && OUTCOMES.includes(entry.kind)) this.#take(entry, ++this.#outcomes);
  }

  /** Counts the event of a call that a redrive has replaced as taken before all present calls. */
  addSpent(entry: CallEntry): void {
    this.#take(entry, 0);
  }

  #take({ call, event, atMs }: CallEntry, outcome: number): void {
    if (event?.position === undefined) return;
    const { position } = event;
    const topic = this.topicOf(call, event);
    const shared = this.sharedTopicOf(event);
    this.#takers.set(workflowCallKey(call), { topic, shared, position, outcome });
    topic.take(position, atMs);
    topic.examined = Math.max(topic.examined, position);
    shared?.take(position, atMs);
    shared?.takers.getOrInsert(position, new Set()).add(outcome);
  }

  /**
   * Returns which events the run's `waitFor` calls have taken, by topic, for the payload of the run's next generation.
   *
   * @param sinceMs If set, the next generation gets no events from before this time. Topics whose last event was taken
   * before then are therefore left out.
   */
  remembered(sinceMs: number = 0): RememberedEvents | undefined {
    const all = [...this.#topics].filter(([, { takenAtMs }]) => takenAtMs >= sinceMs);
    if (all.length === 0) return undefined;
    const forgottenMs = all
      .splice(0, Math.max(0, all.length - TOPICS_MAX))
      .reduce((max, [, { takenAtMs }]) => Math.max(max, takenAtMs), this.forgottenMs ?? 0);
    let room = ALL_TAKEN_MAX;
    const topics = all.toReversed().map(([digest, topic]): RememberedEvents['topics'][number] => {
      // `isComplete` is false if an earlier restart may have forgotten this topic (see `forgottenMs`). In that case,
      // `topic.taken` may lack the events that earlier generations took. So the result lists no positions for the
      // topic, and instead raises its floor to the last taken event.
      const isComplete = this.forgottenMs === undefined || topic.inherited !== undefined;
      const taken = [...topic.taken].filter((position) => position > topic.floor).sort((a, b) => a - b);
      const dropped = taken.splice(0, taken.length - (isComplete ? Math.min(TAKEN_MAX, room, taken.length) : 0));
      room -= taken.length;
      return [
        digest,
        dropped.at(-1) ?? Math.min(topic.floor, topic.lastTaken),
        topic.examined,
        topic.takenAtMs,
        ...taken,
      ];
    });
    return { topics: topics.reverse(), forgottenMs: forgottenMs || undefined };
  }

  #giveBack(call: string): void {
    const { topic, shared, position, outcome } = this.#takers.get(call)!;
    topic.giveBack(position);
    const takers = shared?.takers.get(position);
    if (takers?.delete(outcome) === true && takers.size === 0) {
      shared!.takers.delete(position);
      shared!.giveBack(position);
    }
    for (const [key, scan] of this.state.scans)
      if (scan.topic === topic || (shared !== undefined && scan.shared === shared)) this.state.scans.delete(key);
  }

  #newWait(call: WorkflowCallId, { stream, key }: WorkflowEventSource): Wait {
    const { token, restart } = this.#data;
    const id = fingerprintOf([`${token} ${restart?.epoch} ${this.#redrives}`, workflowCallKey(call)]).slice(0, 16);
    return { id, stream, key, topic: this.topicOf(call, { stream, key }), coverage: undefined };
  }

  #addNote({ wait: key, through, coverage, lost, accepted = 0, atMs }: SearchNote): void {
    const wait = this.#open.get(key);
    if (wait === undefined) return;
    const { topic } = wait;
    wait.coverage = coverage ?? wait.coverage;
    topic.lost = lost ?? topic.lost;
    topic.accepted = Math.max(topic.accepted, accepted);
    topic.examined = Math.max(topic.examined, through);
    if (through > 0) topic.examinedAtMs = atMs;
  }
}
