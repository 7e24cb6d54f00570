/** Decides when `consumer.stopWhenCaughtUp()` is done: the group has handled all events from before that call. */
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { Log } from '../storage/log.ts';
import type { Cursor, Snapshot, Versioned } from '../storage/records.ts';

export class CatchUp<Tx> {
  /** Set once the consumer should stop. */
  result: { readonly error?: unknown } | undefined;
  readonly #log: Log<Tx>;
  readonly #group: string;
  /** The goal: the last offset of each partition when `stopWhenCaughtUp()` was called. */
  #offsets: readonly number[] | undefined;

  constructor(log: Log<Tx>, group: string) {
    this.#log = log;
    this.#group = group;
  }

  async prepare(): Promise<void> {
    this.#offsets ??= (await this.#log.loadLatest()).state.offsets;
  }

  /**
   * Sets `result` to success if every cursor has reached its goal in `#offsets`. Sets `result` to an error if all the
   * remaining cursors are stopped until an operator calls `redrive()` or `skip()`.
   */
  check(snapshot: Snapshot, cursors: readonly Versioned<Cursor>[]): void {
    const offsets = this.#offsets;
    if (offsets === undefined) return;
    // The goal is capped at the current last offset, because a failover may have lost some of the events.
    const left = cursors.filter(
      ({ slot, value }) => value.offset < Math.min(offsets[slot] ?? 0, snapshot.state.offsets[slot]!),
    );
    if (left.length === 0) this.result ??= {};
    else if (left.every((cursor) => cursor.value.isStopped || snapshot.isBehind(cursor))) {
      const message = `group ${this.#group} of stream ${this.#log.name} cannot catch up, because partition ${left[0]!.slot} has stopped: call redrive() or skip()`;
      this.result ??= { error: new EngineError('refused', message, { reason: 'group-stopped' }) };
    }
  }

  /** Throws unless the group has caught up. Call it after the consumer has stopped. */
  throwUnlessReached(): void {
    const message = `the consumer ${this.#group} of stream ${this.#log.name} was stopped before it had caught up`;
    if (this.result === undefined) throw new EngineError('closed', message);
    if ('error' in this.result) throw this.result.error;
  }
}
