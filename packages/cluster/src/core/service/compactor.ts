import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { revisionBefore } from '../../protocol/revision-gaps.ts';
import type { CoreMachine } from '../machine/index.ts';
import type { LeaderView } from './leader/leader-view.ts';

/** How much history to keep. An absent or 0 value sets no limit; the quota always applies. */
export interface HistoryLimits {
  /** Versions superseded more than this many milliseconds ago are compacted, up to 10% later. */
  readonly keepMs?: number;
  /** The number of recent revisions to keep. Up to 10% more may be kept. */
  readonly keepRevisions?: number;
}

export const HISTORY_LIMITS_DEFAULT: HistoryLimits = { keepMs: 60 * 60 * 1000 };

interface CompactorParts {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly limits: HistoryLimits;
  readonly quotaBytes: number;
  readonly machine: Pick<
    CoreMachine,
    'revision' | 'compactRevision' | 'sizeBytes' | 'bytesBelow' | 'alarms' | 'revisionGaps'
  >;
  readonly view: Pick<LeaderView, 'leads'>;
  readonly compact: (revision: number) => Promise<unknown>;
}

/** The number of checks per retention period. */
const LOOKS = 10;
const LOOK_MS_MIN = 100;
/**
 * History may fill this fraction of the space that live data leaves under the quota. Beyond that, it is compacted to
 * half of this allowance.
 */
const HISTORY_SHARE = 3 / 4;
/** During the `no-space` alarm, this fraction of the quota counts as space for history. */
const DRAINING_SHARE = 1 / 8;
/** Delay after a failed compaction. */
const RETRY_MS = 1000;

/**
 * Compacts history that exceeds the age or revision limit, or that would fill the quota. The leader proposes an
 * ordinary compaction, so members need not agree on the limits.
 */
export class Compactor implements Disposable {
  readonly #parts: CompactorParts;
  readonly #keepMs: number;
  readonly #keepRevisions: number;
  /** Samples of the revision over time. Followers keep them too, in case they become the leader. */
  readonly #seen: { readonly at: Instant; readonly revision: number }[] = [];
  /** Revisions below this one are older than `keepMs`. */
  #outdated = 0;
  /** The last revision of an alarm. An operator who follows etcd's procedure compacts it, which must not fail. */
  #spared = 0;
  #timer: Disposable | undefined;
  #compacting = false;
  #notBefore: Instant | undefined;

  constructor(parts: CompactorParts) {
    this.#parts = parts;
    this.#keepMs = parts.limits.keepMs ?? 0;
    this.#keepRevisions = parts.limits.keepRevisions ?? 0;
    if (this.#keepMs > 0) this.#look();
  }

  /** Compacts if necessary. Call it after entries have been applied. */
  check(): void {
    if (this.#compacting) return;
    const { machine, view, quotaBytes } = this.#parts;
    const { leads } = view;
    // A follower compacts only when over its quota, in case the leader does not.
    if (!leads && machine.sizeBytes <= quotaBytes) return;
    const before = machine.compactRevision;
    const revision = Math.max(leads ? this.#outdated : 0, leads ? this.#surplus(before) : 0, this.#filling());
    if (revision > Math.max(before, 1)) this.#compact(revision);
  }

  #surplus(compactRevision: number): number {
    if (this.#keepRevisions === 0) return 0;
    const { revision, revisionGaps } = this.#parts.machine;
    const surplus = revisionBefore(revision, this.#keepRevisions, revisionGaps);
    return surplus >= Math.max(compactRevision, 1) + this.#keepRevisions / LOOKS ? surplus : 0;
  }

  /** Returns the lowest revision whose compaction frees enough space, or 0 if space is not short. */
  #filling(): number {
    const { machine, quotaBytes } = this.#parts;
    const { sizeBytes, revision, alarms } = machine;
    if (sizeBytes <= quotaBytes * HISTORY_SHARE) return 0;
    if (alarms.some(({ alarm }) => alarm === 'corrupt')) return 0;
    if (alarms.length > 0) this.#spared = revision;
    const history = machine.bytesBelow(revision);
    const free = quotaBytes - (sizeBytes - history);
    // A full cluster is still being drained, and its readers and watchers need some history.
    const room = alarms.length > 0 ? Math.max(free, quotaBytes * DRAINING_SHARE) : free;
    if (room <= 0 || history <= room * HISTORY_SHARE) return 0;
    const wanted = history - (room * HISTORY_SHARE) / 2;
    let low = Math.max(machine.compactRevision, 1) + 1;
    let high = machine.revision;
    while (low < high) {
      const middle = low + Math.floor((high - low) / 2);
      if (machine.bytesBelow(middle) < wanted) low = middle + 1;
      else high = middle;
    }
    return high === this.#spared ? high - 1 : high;
  }

  #compact(revision: number): void {
    const { env, compact } = this.#parts;
    const now = env.clock.monotonic();
    if (this.#notBefore !== undefined && now < this.#notBefore) return;
    this.#compacting = true;
    const over = (failed: boolean): void => {
      this.#compacting = false;
      this.#notBefore = failed ? Instant.add(env.clock.monotonic(), RETRY_MS) : undefined;
    };
    compact(revision).then(
      () => {
        over(false);
        env.log.debug('history was compacted', { revision });
      },
      () => over(true),
    );
  }

  #look(): void {
    const { env, machine } = this.#parts;
    const now = env.clock.monotonic();
    this.#seen.push({ at: now, revision: machine.revision });
    while (this.#seen.length > 0 && now - this.#seen[0]!.at >= this.#keepMs)
      this.#outdated = this.#seen.shift()!.revision;
    this.check();
    const next = Instant.add(now, Math.max(LOOK_MS_MIN, this.#keepMs / LOOKS));
    this.#timer = env.timers.at(next, () => this.#look());
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }
}
