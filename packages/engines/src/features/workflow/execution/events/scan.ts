/** Reads the events of one key for one `waitFor` call, until an event matches. */
import { reasonOf } from '@quorate/patterns/base';
import { describeWorkflowCall, type WorkflowCallId, type WorkflowMatch } from '@quorate/patterns/workflow';
import type { StoredStreamEvent } from '../../../../ports/stream-store.ts';
import { isCallbackFailure } from '../../../../runtime/errors/classify.ts';
import { EngineError } from '../../../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../../../runtime/errors/error-details.ts';
import { validated } from '../../../queue-jobs/schema.ts';
import { eventOf, type StreamEvent } from '../../../stream/events.ts';
import type { StreamSource } from '../../../stream/source.ts';
import type { Snapshot } from '../../../stream/storage/records.ts';
import { eventsAt, positionBefore, positionsOfKey } from '../../../stream/storage/search.ts';
import { isAfterOrigin } from '../../storage/events/origin.ts';
import type { Topic } from '../../storage/events/topic.ts';
import { type Origin, storable } from '../../storage/format/run.ts';
import { detailsOfThrown } from '../function/original-errors.ts';

/** The size of a scan's first page. It is small, because usually the first event matches. */
const PAGE_MIN = 16;
const PAGE_MAX = 512;
/** How many of the latest skipped events a scan tests, to show the operator a match that it has passed over. */
const SKIPPED_MAX = 16;

/** The validated arguments of `wf.waitFor()`. */
export interface EventQuery {
  readonly source: StreamSource;
  readonly key: string;
  readonly when: ((event: StreamEvent) => unknown) | undefined;
}

export type Match = WorkflowMatch<ErrorDetails>;

interface Page {
  readonly positions: readonly number[];
  readonly events: ReadonlyMap<number, StoredStreamEvent>;
  readonly isLast: boolean;
}

/** The state and methods of a run that a `Scan` uses during one search. */
export interface ScanningRun {
  readonly origin: Origin;
  /**
   * A restart remembers the taken events of only some topics, to limit the size of `RememberedEvents`. This is the
   * latest time at which a call took an event of any topic that was left out. Undefined if no topic was left out.
   */
  readonly forgottenMs: number | undefined;
  /** The lowest `after` of the scans of this search. None of them needs an event that the run had received by then. */
  readonly afterMin: number;
  /** The page read that is in flight for each topic. Calls of one topic that need the same page share the read. */
  readonly reads: Map<Topic, { readonly beyond: number; readonly limit: number; readonly page: Promise<Page> }>;
  /** Sends a request to the store, and retries it for as long as a retry can succeed. */
  persist<T>(send: () => Promise<T>): Promise<T>;
}

export class Scan {
  readonly call: WorkflowCallId;
  readonly query: EventQuery;
  readonly topic: Topic;
  /** The events that calls of any name have taken. Undefined for a run that keeps its names apart. */
  readonly shared: Topic | undefined;
  /** The number of outcomes that the function had seen when it made the call. */
  readonly after: number;
  /** The position of a match that the scan has skipped, because a call with another name had received it. */
  passedOver: number | undefined;
  /**
   * The stream's head at the last call of `next()`, if that call found no match up to the head. Otherwise undefined.
   */
  reached: number | undefined;
  /** The number of events of the key that the call's `when` predicate has rejected. */
  misses = 0;
  /** The position of the last event of the key that the scan has passed. */
  #cursor: number;
  /** Whether `#cursor` is known to be past the events from before the run's origin. */
  #isPlaced: boolean;
  #announced = 0;
  /** The latest positions that the scan has skipped for that reason, and has not tested. */
  #skipped: number[] = [];

  constructor(
    call: WorkflowCallId,
    query: EventQuery,
    { topic, shared, after }: Pick<Scan, 'topic' | 'shared' | 'after'>,
  ) {
    this.call = call;
    this.shared = shared;
    this.after = after;
    this.query = query;
    this.topic = topic;
    this.#cursor = topic.floor;
    this.#isPlaced = topic.floor > 0;
  }

  /**
   * Returns whether notices have announced more events to this scan's `waitFor` call since `hasNews()` was last called.
   *
   * @param announced The total number of events that have been announced to that call.
   */
  hasNews(announced: number): boolean {
    const before = this.#announced;
    this.#announced = announced;
    return announced > before;
  }

  /** Returns the next matching event up to the head of `snapshot`. Events that retention has deleted are skipped. */
  async next(run: ScanningRun, snapshot: Snapshot): Promise<Match | undefined> {
    const { topic, query } = this;
    const { log } = query.source;
    const { head } = snapshot.state;
    // The cursor is beyond the head, so a failover has lost events. New events will reuse their positions, so rewind.
    if (this.#cursor > head) this.#cursor = topic.floor = Math.min(topic.inherited?.floor ?? 0, head);
    this.reached = undefined;
    // After a restart, events that the run took before the restart may still lie ahead of the cursor. Enlarge the first
    // page by twice their number, so that one read usually gets past them and the unmatched events between them.
    const first = PAGE_MIN + (this.#cursor < topic.lastTaken ? 2 * (topic.inherited?.count ?? 0) : 0);
    for (let limit = first; this.#cursor < head; limit = Math.min(2 * limit, PAGE_MAX)) {
      const beyond = Math.max(this.#cursor, snapshot.header.value.trimmed);
      const { positions, events, isLast } = await this.#sharedPage(run, beyond, limit, head);
      for (const position of positions) {
        if (!topic.taken.has(position) && this.shared?.wasTaken(position, this.after) === true) {
          this.#skipped = [...this.#skipped.slice(1 - SKIPPED_MAX), position];
          this.#cursor = position;
          continue;
        }
        const event = events.get(position);
        const isCandidate = event?.key === query.key && isAfterOrigin(run.origin, log.name, position, event.timeMs);
        const match = isCandidate ? await this.#test(run, event) : undefined;
        if (match !== undefined) return match;
        if (isCandidate) this.misses++;
        else if (topic.floor === this.#cursor) topic.floor = position;
        this.#isPlaced ||= isCandidate || event === undefined;
        this.#cursor = position;
      }
      if (isLast) break;
      if (this.#isPlaced) continue;
      const before = await run.persist(() => positionBefore(log, snapshot, run.origin.atMs));
      this.#cursor = topic.floor = Math.max(this.#cursor, before);
      this.#isPlaced = true;
    }
    await this.#testSkipped(run);
    this.reached = head;
    return undefined;
  }

  async #testSkipped(run: ScanningRun): Promise<void> {
    if (this.#skipped.length === 0) return;
    const { log } = this.query.source;
    for (const event of (await run.persist(() => eventsAt(log, this.#skipped))).toReversed()) {
      const isCandidate =
        event.key === this.query.key && isAfterOrigin(run.origin, log.name, event.position, event.timeMs);
      if (!isCandidate || (await this.#test(run, event)) === undefined) continue;
      this.passedOver = event.position;
      break;
    }
    this.#skipped = [];
  }

  #sharedPage(run: ScanningRun, beyond: number, limit: number, head: number): Promise<Page> {
    const read = run.reads.get(this.topic);
    if (read?.beyond === beyond && read.limit === limit) return read.page;
    const page = run.persist(() => this.#page(run, beyond, limit, head)).finally(() => run.reads.delete(this.topic));
    run.reads.set(this.topic, { beyond, limit, page });
    return page;
  }

  /**
   * Returns the positions of up to `limit` events that have the query's key, after position `beyond` and up to `head`.
   * It also reads those events, except the ones that a call has already taken.
   */
  async #page({ afterMin }: ScanningRun, beyond: number, limit: number, head: number): Promise<Page> {
    const { source, key } = this.query;
    const found = await positionsOfKey(source.log, { key, beyond, isReversed: false, limit });
    const known = found.filter((position) => position <= head);
    const wanted = known.filter(
      (position) => !this.topic.taken.has(position) && !this.shared?.wasTaken(position, afterMin),
    );
    const read = await eventsAt(source.log, wanted);
    if (read.some(({ position }, at) => position !== wanted[at]) || (read.length === 0 && wanted.length > 0))
      throw new EngineError('unavailable', `events of stream ${source.log.name} are being deleted`);
    const positions = known.filter((position) => position < (wanted[read.length] ?? Number.POSITIVE_INFINITY));
    return {
      positions,
      events: new Map(read.map((event) => [event.position, event])),
      isLast: positions.length === known.length && known.length < limit,
    };
  }

  async #test({ forgottenMs = -1 }: ScanningRun, stored: StoredStreamEvent): Promise<Match | undefined> {
    const { source, when } = this.query;
    const { name, context } = source.log;
    const { position, timeMs: atMs } = stored;
    const subject = `the event at position ${position} of stream ${name}`;
    const defect = (why: string, error?: unknown): Match => ({
      position,
      atMs,
      defect: {
        why: `${describeWorkflowCall(this.call)} ${why}`,
        error: error === undefined ? undefined : detailsOfThrown(error),
      },
    });
    let event: StreamEvent;
    try {
      const body = context.values.decode(stored.body);
      event = eventOf(
        context.values,
        stored,
        source.schema ? await validated(source.schema, body, 'the body', 'stream') : body,
      );
    } catch (error) {
      if (isCallbackFailure(error)) throw error;
      return defect(`cannot read ${subject}: ${reasonOf(error)}`, error);
    }
    try {
      const verdict = when === undefined || when(event);
      if (verdict instanceof Promise) {
        verdict.catch(() => {});
        return defect('has an asynchronous when: it must return true or false');
      }
      if (!verdict) return undefined;
    } catch (error) {
      return defect(`has a when that threw for ${subject}`, error);
    }
    if (atMs <= forgottenMs && (this.shared ?? this.topic).inherited === undefined)
      return defect(`may have got ${subject} before: the run has waited for too many keys since. Start a new run`);
    try {
      return { position, atMs, value: storable('the event', { ...event }) };
    } catch (error) {
      return defect(`cannot record ${subject}: ${reasonOf(error)}`, error);
    }
  }
}
