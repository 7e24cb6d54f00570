/**
 * Checks etcd's watch guarantees (etcd, "API guarantees"): ordered, unique, reliable, atomic, resumable and
 * bookmarkable. Each batch must contain exactly the changes to the watched keys since the previous batch, with previous
 * values if requested.
 */
import type { WatchBatch } from '@quorate/cluster/client';
import type { WatchEvent } from '@quorate/cluster/core';
import { showVersion, textOf, versionOf } from '../oracle/answers.ts';
import type { Change } from '../oracle/key-history.ts';
import type { ReferenceStore } from '../oracle/reference-store.ts';
import type { Violations } from '../violations.ts';

export interface Watched {
  readonly name: string;
  readonly from: string;
  readonly to: string | undefined;
  readonly previous: boolean;
  readonly without: 'puts' | 'deletes' | undefined;
}

export class WatchCheck {
  readonly #reference: ReferenceStore;
  readonly #violations: Violations;
  readonly watched: Watched;
  /** The next revision that the watcher must receive. */
  next: number;

  constructor(reference: ReferenceStore, violations: Violations, watched: Watched, next: number) {
    this.#reference = reference;
    this.#violations = violations;
    this.watched = watched;
    this.next = next;
  }

  seen(batch: WatchBatch): void {
    if (batch.revision > this.#reference.revision) {
      this.#report(`received revision ${batch.revision}, but only ${this.#reference.revision} is committed`);
    }
    const changes = this.#expected(batch.revision);
    const expected = changes.map((change, i) => showChange(change, this.#showsBefore(change, batch.events[i])));
    const received = batch.events.map((event, i) => showEvent(event, this.#showsBefore(changes[i], event)));
    if (expected.join('\n') !== received.join('\n')) {
      const range = `from revision ${this.next} to ${batch.revision}`;
      this.#report(
        `received ${range}: ${received.join('; ') || 'nothing'}\n    expected: ${expected.join('; ') || 'nothing'}`,
      );
    }
    this.next = Math.max(this.next, batch.revision + 1);
  }

  /** Decides whether to compare the previous value. An event may omit it if it has been compacted. */
  #showsBefore(change: Change | undefined, event: WatchEvent | undefined): boolean {
    if (!this.watched.previous || change === undefined) return this.watched.previous;
    return event?.prevKv !== undefined || change.revision > this.#reference.compactRevision;
  }

  /** Checks a compaction error that the watcher received. */
  compacted(requested: number, available: number): void {
    if (available > requested && available <= this.#reference.compactRevision + 1) return;
    const what = `was told that revision ${requested} is compacted and ${available} is the oldest available, but compaction is at ${this.#reference.compactRevision}`;
    this.#report(what);
  }

  /** Number of changes that the watcher has yet to receive. */
  get outstanding(): number {
    return this.#expected(this.#reference.revision).length;
  }

  #expected(upTo: number): Change[] {
    const { from, to, without } = this.watched;
    const changes = this.#reference.history.changesBetween(this.next, upTo, from, to);
    return changes.filter(({ now }) => (now === undefined ? without !== 'deletes' : without !== 'puts'));
  }

  #report(what: string): void {
    const { name, from, to } = this.watched;
    this.#violations.report('watch', `${name} watches ${from}${to === undefined ? '' : ` to ${to}`} and ${what}`);
  }
}

function showChange({ revision, key, now, before }: Change, previous: boolean): string {
  const what = now === undefined ? `delete ${key} at ${revision}` : `put ${showVersion(now)}`;
  return previous ? `${what} after ${showVersion(before)}` : what;
}

function showEvent({ type, kv, prevKv }: WatchEvent, previous: boolean): string {
  const what =
    type === 'delete' ? `delete ${textOf(kv.key)} at ${kv.modRevision}` : `put ${showVersion(versionOf(kv))}`;
  return previous ? `${what} after ${showVersion(prevKv === undefined ? undefined : versionOf(prevKv))}` : what;
}
