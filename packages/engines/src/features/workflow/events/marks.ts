/** What the journal and the inbox of a run say about its events: which it has taken, and how far it has searched. */
import {
  type WorkflowCallId,
  type WorkflowEventSource,
  workflowCallKey,
  workflowTraitsOf,
} from '@quorate/patterns/workflow';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import type { Entry, Message, Note, Origin, RememberedEvents, RunData, SearchNote } from '../storage/format.ts';
import type { Scan } from './scan.ts';
import { Topic } from './topic.ts';

/** This many topics are remembered across restarts. */
const TOPICS_MAX = 500;
/**
 * An event that calls have passed over stays available after a restart, until they have got this many later ones.
 * Without a limit, each generation would read the history of the key again.
 */
const TAKEN_MAX = 100;
/** Like `TAKEN_MAX`, for all topics together. The topics that were used last take precedence. */
const ALL_TAKEN_MAX = 2000;
const OUTCOMES: readonly string[] = ['done', 'failed', 'abandoned'];

/** A call that has begun to wait. */
export interface Wait extends WorkflowEventSource {
  /** A unique id of the wait, which no other has, even after a restart or a redrive. */
  readonly id: string;
  readonly topic: Topic;
  /** Set once the wait is known to be registered. */
  coverage: SearchNote['coverage'];
}

/** What a worker has found out about a run. It stays in memory while the run is suspended. */
export interface SearchState {
  origin: Origin | undefined;
  /** The scan of each `waitFor`, by the key of the call. */
  readonly scans: Map<string, Scan>;
  /** The revisions of the registrations, by the id of the wait. */
  readonly revisions: Map<string, bigint>;
}

export class EventMarks {
  readonly state: SearchState = { origin: undefined, scans: new Map(), revisions: new Map() };
  /** The number of notices that have been read. */
  notices = 0;
  /** The waits that have ended, and may still be registered. */
  readonly ended: Wait[] = [];
  /** The topics that restarts have forgotten took their last event no later than this. */
  readonly forgottenMs: number | undefined;
  readonly #data: Pick<RunData, 'token' | 'restart'>;
  /** The topics by their digests, from the least to the most recently used. */
  readonly #topics = new Map<string, Topic>();
  /** The waits that have not ended, by the key of the call. */
  readonly #open = new Map<string, Wait>();
  /** The positions that each wait has been told of, by its id. The inbox may be read before the journal. */
  readonly #announced = new Map<string, number[]>();
  /** The event that each call has taken, by the key of the call. */
  readonly #takers = new Map<string, { readonly topic: Topic; readonly position: number }>();
  #redrives = 0;

  constructor(data: Pick<RunData, 'token' | 'restart'>) {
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
    const digest = fingerprintOf([name, stream, key]).slice(0, 16);
    const topic = this.#topics.get(digest) ?? new Topic();
    this.#topics.delete(digest);
    this.#topics.set(digest, topic);
    return topic;
  }

  /** Returns the positions that a wait has been told of. */
  announcedTo({ id }: Wait): readonly number[] {
    return this.#announced.get(id) ?? [];
  }

  /** Returns whether a record of the inbox has notices. These do not count towards the limits of the run. */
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

  /** Call this for each item of the stored journal. */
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

  /** Call this for each entry that the function sees. */
  addEntry(entry: Entry): void {
    if (entry.kind === 'untaken') this.#giveBack(entry.waitFor);
    if (!('call' in entry) || entry.event?.position === undefined) return;
    const topic = this.topicOf(entry.call, entry.event);
    this.#takers.set(workflowCallKey(entry.call), { topic, position: entry.event.position });
    topic.taken.add(entry.event.position);
    topic.lastTaken = Math.max(topic.lastTaken, entry.event.position);
    topic.takenAtMs = entry.atMs;
    topic.examined = Math.max(topic.examined, entry.event.position);
  }

  /**
   * Returns what the next generation needs to know, as it is stored.
   *
   * @param sinceMs Its origin, if it has a new one. It cannot get the events from before that anyway.
   */
  remembered(sinceMs: number = 0): RememberedEvents | undefined {
    const all = [...this.#topics].filter(([, { takenAtMs }]) => takenAtMs >= sinceMs);
    if (all.length === 0) return undefined;
    const forgottenMs = all
      .splice(0, Math.max(0, all.length - TOPICS_MAX))
      .reduce((max, [, { takenAtMs }]) => Math.max(max, takenAtMs), this.forgottenMs ?? 0);
    let room = ALL_TAKEN_MAX;
    const topics = all.toReversed().map(([digest, topic]): RememberedEvents['topics'][number] => {
      // If restarts have forgotten topics, this one may be among them, and may have got the events that it has now
      // passed over.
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
    const { topic, position } = this.#takers.get(call)!;
    topic.taken.delete(position);
    topic.floor = Math.min(topic.floor, position - 1);
    topic.lastTaken = topic.taken.values().reduce((max, each) => Math.max(max, each), topic.inherited?.floor ?? 0);
    for (const [key, scan] of this.state.scans) if (scan.topic === topic) this.state.scans.delete(key);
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
