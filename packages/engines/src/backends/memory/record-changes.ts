import { offAbort, onAbort } from '@quorate/patterns/base';
import { Feed } from '@quorate/patterns/channels';
import { RevisionLog, StateWatch, type WatchRange } from '@quorate/patterns/leases';

export interface RecordChange {
  readonly key: string;
  /** Undefined if the record was deleted. */
  readonly revision: bigint | undefined;
}

interface Logged {
  readonly revision: number;
  readonly change: RecordChange;
}

/** Delivers changes to the current watchers, in order. No history is kept. */
export class RecordChanges {
  readonly log: RevisionLog<Logged> = new RevisionLog<Logged>();
  /** The number of changes so far. */
  revision = 0;
  readonly #watch: StateWatch<Logged> = new StateWatch<Logged>(this, { keyOf: ({ change }) => change.key });

  get compactRevision(): number {
    return this.log.size === 0 ? this.revision + 1 : this.log.at(this.log.first).revision;
  }

  add(change: RecordChange): void {
    this.revision += 1;
    if (this.#watch.size === 0) return;
    this.log.append({ revision: this.revision, change });
    this.#tell();
  }

  /** Yields the existing records and then each change under `prefix`, until `signal` aborts. */
  follow(prefix: string, present: readonly RecordChange[], signal: AbortSignal): AsyncIterable<RecordChange> {
    const end = { handleEvent: () => feed.end() };
    const feed = new Feed<RecordChange>({
      ended: () => {
        offAbort(signal, end);
        watcher.cancel();
      },
      tooSlow: (heldMax) => new Error(`a watcher of ${prefix} is ${heldMax} changes behind`),
    });
    const watcher = this.#watch.watch(rangeOf(prefix), 0, (notice) => {
      if (notice.kind === 'events') for (const { change } of notice.events) feed.push(change);
    });
    this.#tell();
    for (const each of present) feed.push(each);
    if (signal.aborted) feed.end();
    else onAbort(signal, end);
    return feed;
  }

  #tell(): void {
    while (this.#watch.flush());
    this.log.dropBefore(this.log.end);
  }
}

/** The range of all keys with a prefix. */
function rangeOf(prefix: string): WatchRange {
  return { low: prefix, high: after(prefix), single: false };
}

/** The first string after all that have the prefix, or undefined if there is none. */
function after(prefix: string): string | undefined {
  if (prefix === '') return undefined;
  const [start, last] = [prefix.slice(0, -1), prefix.charCodeAt(prefix.length - 1)];
  return last === 0xffff ? after(start) : start + String.fromCharCode(last + 1);
}
