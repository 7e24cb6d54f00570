/**
 * Searches streams for the events that the `waitFor` calls of a claimed run need. Each wait is registered before the
 * last search that precedes the run's suspension. So an event is either found by that search, or is committed after the
 * registration and wakes the run. See docs/internals/workflows.md#triggers-and-event-waits.
 */
import {
  describeWorkflowCall,
  type WorkflowCallId,
  type WorkflowEffect,
  workflowCallKey,
} from '@quorate/patterns/workflow';
import { STREAM_PAGE_MAX } from '../../../../ports/stream-store.ts';
import { readEach } from '../../../../runtime/async/read-each.ts';
import { shown } from '../../../../runtime/errors/engine-error.ts';
import { Operation } from '../../../../runtime/tracing/operation.ts';
import type { Log } from '../../../stream/storage/log.ts';
import { cursorsOf, type Snapshot } from '../../../stream/storage/records.ts';
import type { SearchState, Wait } from '../../storage/events/marks.ts';
import { register, unregister } from '../../storage/events/registry.ts';
import type { SearchNote } from '../../storage/format/events.ts';
import type { CallEntry, Origin } from '../../storage/format/run.ts';
import type { FunctionHost } from '../function/function-host.ts';
import { type ClaimedRun, claimLost, type Journal } from '../journal/journal.ts';
import { hasGap, isGapHarmless, lacksRewound } from './deleted-events.ts';
import { type Match, Scan, type ScanningRun } from './scan.ts';
import type { Wakers } from './wakers.ts';

const WAIT = new Operation('workflow.waitFor');

/**
 * The threshold above which scans share one read of the stream. Each `waitFor` call has a `Scan`, which searches the
 * stream for the call's key. If more than this many scans are behind the stream's head, `#quietTest` first reads all
 * new events once. Only the scans whose keys occur in those events must then search.
 */
const FEW_CALLS = 4;
/**
 * The maximum number of ended waits that `removeLeftovers` unregisters. It chooses the run's latest ones. A crash or a
 * redrive can leave such waits registered.
 */
const LEFTOVERS_MAX = 100;

type Run = ClaimedRun & { readonly journal: Journal };
type Findings = Omit<SearchNote, 'kind' | 'wait' | 'atMs'>;

export interface SearchOptions {
  readonly wakers: Wakers;
  /** Keeps the run claimed until the work has ended. */
  track(work: Promise<unknown>): void;
  /** Like `track`, for a write of the journal. */
  trackWrite(written: Promise<void>): void;
}

export class EventSearches {
  readonly #run: Run;
  readonly #host: FunctionHost;
  readonly #state: SearchState;
  readonly #options: SearchOptions;

  constructor(run: Run, host: FunctionHost, options: SearchOptions) {
    this.#run = run;
    this.#host = host;
    this.#state = run.journal.events.state;
    this.#options = options;
  }

  /** Removes the registrations of ended waits that earlier claims may have left behind. */
  removeLeftovers(hasCrashed: boolean): void {
    const { ended } = this.#run.journal.events;
    const mayHaveLeftovers = hasCrashed || this.#run.data.redrive !== undefined;
    ended.splice(0, mayHaveLeftovers ? Math.max(0, ended.length - LEFTOVERS_MAX) : ended.length);
    if (ended.length > 0) this.#options.track(this.#removeEnded());
  }

  async search({ calls, atMs }: WorkflowEffect & { readonly kind: 'search' }): Promise<undefined> {
    const { journal, definition, data, jobId } = this.#run;
    const asOfMs = Math.max(atMs, Math.floor(definition.context.serverClock.now()));
    const { notices } = journal.events;
    const readOrigin = async (): Promise<Origin> => ({
      atMs: (await journal.persist(() => this.#options.wakers.addedAtMs(jobId))) ?? (await Promise.reject(claimLost())),
    });
    this.#state.origin ??= data.origin ?? (await readOrigin());
    const scans = calls.map((call) => this.#scanOf(call));
    for (const [log, own] of Map.groupBy(scans, ({ query }) => query.source.log)) {
      const matches = await this.#searchIn(log, own);
      for (const scan of own) this.#host.kernel.events.searched(scan.call, matches.get(scan), asOfMs, scan.passedOver);
    }
    // Notices have arrived during the search, perhaps for events that it missed. Make the kernel search again.
    if (journal.events.notices > notices) this.#host.kernel.events.doubt();
  }

  /**
   * Appends a journal entry of a `waitFor` call, by calling `write`. If the entry ends the wait, the wait is
   * unregistered after the write. If the wait ends without an event, a note first records how far the call has searched
   * the stream.
   */
  append(entry: CallEntry, write: () => Promise<void>): Promise<void> {
    if (entry.kind === 'waiting') return write();
    const key = workflowCallKey(entry.call);
    const scan = this.#state.scans.get(key);
    this.#state.scans.delete(key);
    if (scan !== undefined && entry.event === undefined) void this.#note(scan, { through: scan.topic.examined });
    const written = write();
    this.#options.track(written.then(() => this.#removeEnded()));
    return written;
  }

  #scanOf(call: WorkflowCallId): Scan {
    const query = this.#host.taskOf(call).events!;
    const { events: marks } = this.#run.journal;
    const source = { stream: query.source.log.name, key: query.key };
    const { after } = this.#host.kernel.order.get(call)!;
    const known = { topic: marks.topicOf(call, source), shared: marks.sharedTopicOf(source), after };
    return this.#state.scans.getOrInsertComputed(workflowCallKey(call), () => new Scan(call, query, known));
  }

  async #searchIn(log: Log<unknown>, scans: readonly Scan[]): Promise<Map<Scan, Match | undefined>> {
    const { journal } = this.#run;
    const { events: marks } = journal;
    const origin = this.#state.origin!;
    const snapshot = await this.#subscribe(
      log,
      scans.flatMap(({ call }) => marks.waitOf(call) ?? []),
    );
    const { head } = snapshot.state;
    const run: ScanningRun = {
      origin,
      forgottenMs: marks.forgottenMs,
      afterMin: scans.reduce((min, { after }) => Math.min(min, after), Number.POSITIVE_INFINITY),
      reads: new Map(),
      persist: (send) => journal.persist(send),
    };
    const isQuiet = await this.#quietTest(log, scans, snapshot);
    const missesBefore = new Map(scans.map((scan) => [scan, scan.misses]));
    const matches = new Map<Scan, Match | undefined>();
    await readEach(scans, async (scan) => {
      // A new notice forces a scan even if the head is unchanged, because after a failover a new event can reuse a
      // position that the scan has passed.
      const wait = marks.waitOf(scan.call);
      const wasTold = scan.hasNews(wait === undefined ? 0 : marks.announcedTo(wait).length);
      if (!wasTold && isQuiet(scan)) scan.reached = head;
      else matches.set(scan, await scan.next(run, snapshot));
    });
    // Load the stream again, because retention may have deleted events during the scans.
    const hasRetention = snapshot.keepMs < Number.POSITIVE_INFINITY || snapshot.header.value.trimmed > 0;
    const latest = hasRetention
      ? await journal.persist(() => log.load([cursorsOf(this.#options.wakers.group)]))
      : snapshot;
    if (scans.some(({ topic }) => hasGap(latest, log.name, origin, topic))) await journal.refresh();
    const defects = new Map<Scan, string | undefined>();
    for (const scan of scans) defects.set(scan, await this.#defectOf(scan, latest));
    for (const scan of scans) {
      const why = defects.get(scan);
      if (why === undefined) this.#advance(scan, snapshot, matches.get(scan), scan.misses > missesBefore.get(scan)!);
      else matches.set(scan, { position: 0, atMs: 0, defect: { why: `${describeWorkflowCall(scan.call)} ${why}` } });
    }
    return matches;
  }

  /**
   * Registers the waits, and then returns a snapshot of the stream. An event that is not in the snapshot was committed
   * after the registration, so the waits for its key get a notice for it.
   */
  async #subscribe(log: Log<unknown>, waits: readonly Wait[]): Promise<Snapshot> {
    const { journal } = this.#run;
    const { wakers } = this.#options;
    const unregistered = waits.filter(({ id }) => !this.#state.revisions.has(id));
    await readEach(unregistered, (wait) => this.#register(wait));
    if (waits.length > 0 && !wakers.serves(log.name)) await journal.persist(() => wakers.join(log));
    for (;;) {
      const snapshot = await journal.persist(() => log.loadLatest());
      if (waits.length === 0 || snapshot.group(wakers.group) !== undefined) return snapshot;
      await journal.persist(() => wakers.join(log));
    }
  }

  /** Registers a wait. Returns false if its record existed already. */
  async #register(wait: Wait): Promise<boolean> {
    const { journal, store, jobId } = this.#run;
    const { stored, revision } = await journal.persist(() => register(store, jobId, wait));
    this.#state.revisions.set(wait.id, revision);
    return stored;
  }

  /** Returns a predicate that is true for a scan whose key certainly has no events since the scan last ran. */
  async #quietTest(log: Log<unknown>, scans: readonly Scan[], { state }: Snapshot): Promise<(scan: Scan) => boolean> {
    const behind = scans.flatMap(({ reached = state.head }) => (reached < state.head ? reached : []));
    const after = behind.reduce((min, reached) => Math.min(min, reached), state.head);
    const limit = state.head - after;
    if (behind.length <= FEW_CALLS || limit > STREAM_PAGE_MAX) return ({ reached }) => reached === state.head;
    const events = await this.#run.journal.persist(() => log.read([{ after, limit }], 0));
    const keys = new Set(events.map(({ key }) => key));
    return ({ reached, query }) => reached !== undefined && events.length === limit && !keys.has(query.key);
  }

  /** Checks that a scan's result can be trusted. If not, returns the reason, and the run becomes stuck. */
  async #defectOf(scan: Scan, snapshot: Snapshot): Promise<string | undefined> {
    const { journal } = this.#run;
    const { call, topic, query } = scan;
    const { name } = query.source.log;
    const wait = journal.events.waitOf(call);
    if (wait !== undefined && (wait.stream !== name || wait.key !== query.key))
      return `has waited for the key ${shown(wait.key)} of stream ${wait.stream}, but the function now passes ${shown(query.key)} of stream ${name}`;
    if (await this.#isReplaced(scan, wait, snapshot))
      return `has read stream ${name}, which has been deleted or lost since: cancel the run, and start a new one`;
    const epoch = journal.epochOf(call);
    if (topic.lost !== undefined && epoch > topic.lost.epoch)
      topic.accepted = Math.max(topic.accepted, topic.lost.through);
    const isHarmless = (): boolean =>
      wait !== undefined && isGapHarmless(snapshot, this.#options.wakers.group, wait, journal.events.announcedTo(wait));
    if (!lacksRewound(snapshot, topic) && (!hasGap(snapshot, name, this.#state.origin!, topic) || isHarmless()))
      return undefined;
    void this.#note(scan, { through: topic.examined, lost: { through: snapshot.header.value.trimmed, epoch } });
    const fromStep = call.occurrence === undefined ? call.name : `${call.name}#${call.occurrence + 1}`;
    return `may need events that retention has deleted from stream ${name}: raise its keepMs and keepMaxMs. To continue with the events that are left, redrive the run with fromStep ${shown(fromStep)}`;
  }

  /**
   * Whether the stream has been deleted or lost since the run last searched it for this topic. A stream that is created
   * again can be recognised, because it has none of its former consumer groups and numbers its events from 1.
   */
  async #isReplaced({ topic, shared, query }: Scan, wait: Wait | undefined, snapshot: Snapshot): Promise<boolean> {
    if (Math.max(topic.lastTaken, shared?.lastTaken ?? 0) > snapshot.state.head) return true;
    const isSameGroup = wait?.coverage?.epoch === snapshot.group(this.#options.wakers.group)?.epoch;
    if (wait?.coverage === undefined || isSameGroup || topic.examinedAtMs === undefined) return false;
    // The check below concludes that the stream is new if its oldest event is newer than the last search
    // (`examinedAtMs`). That is also true of the original stream once retention has deleted all the events that were
    // searched, so skip the check in that case.
    if (snapshot.header.value.trimmed >= topic.examined) return false;
    const [first] = await this.#run.journal.persist(() => query.source.log.peek([{ after: 0 }]));
    return first !== undefined && first.timeMs > topic.examinedAtMs;
  }

  /**
   * Records in the journal how far a scan has searched, and the stream position after which its wait gets notices. A
   * later worker needs both, because it cannot repeat the search once retention has deleted the events.
   */
  #advance(scan: Scan, snapshot: Snapshot, match: Match | undefined, hasMissed: boolean): void {
    const { topic, call } = scan;
    const { head } = snapshot.state;
    topic.examined = match === undefined ? head : Math.max(topic.examined, match.position - 1);
    const wait = this.#run.journal.events.waitOf(call);
    if (wait === undefined) return;
    const { epoch } = snapshot.group(this.#options.wakers.group)!;
    const coverage = wait.coverage?.epoch === epoch ? undefined : { epoch, after: head };
    const { definition, id } = this.#run;
    if (wait.coverage === undefined && WAIT.isObserved)
      WAIT.begin({
        engine: definition.context.backend.name,
        name: definition.name,
        id,
        step: call.name,
        stream: wait.stream,
      })();
    if (coverage === undefined && !(hasMissed && match === undefined)) return;
    const written = this.#note(scan, { through: topic.examined, coverage, accepted: topic.accepted || undefined });
    if (coverage !== undefined && definition.context.backend.guarantees.afterFailover !== 'kept')
      this.#options.trackWrite(written.then(() => this.#confirm(wait)));
  }

  /**
   * Checks that a wait is still registered. Call this once the journal note that records the registration is stored. If
   * the registration exists at that point, a failover cannot keep the note but lose the registration.
   *
   * If the registration is missing, this registers the wait again, writes a checkpoint and repeats the check. The
   * kernel then searches again.
   */
  async #confirm(wait: Wait): Promise<void> {
    if (!(await this.#register(wait))) return;
    await this.#run.journal.checkpoint();
    await this.#confirm(wait);
    this.#host.kernel.events.doubt();
  }

  #note({ call }: Scan, findings: Findings): Promise<void> {
    const { journal, definition } = this.#run;
    if (journal.events.waitOf(call) === undefined) return Promise.resolve();
    const atMs = Math.ceil(definition.context.serverClock.now());
    const written = journal.note({ kind: 'searched', wait: workflowCallKey(call), ...findings, atMs });
    this.#options.trackWrite(written);
    return written;
  }

  /**
   * Unregisters the waits that have ended. Never rejects. A registration that is left behind stays until the run has
   * finished. The waker then removes it when the next event with the wait's key arrives.
   */
  async #removeEnded(): Promise<void> {
    const { journal, store, jobId } = this.#run;
    const { revisions } = this.#state;
    await readEach(journal.events.ended.splice(0), async (wait) => {
      await store.send(() => unregister(store, jobId, wait, revisions.get(wait.id))).catch(() => {});
      revisions.delete(wait.id);
    });
  }
}
