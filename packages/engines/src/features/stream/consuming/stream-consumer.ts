/** A running consumer, from {@link Stream.consume} or {@link Stream.consumeBatches}. */
export interface StreamConsumer extends AsyncDisposable {
  /**
   * Stops taking events, and resolves when the running handlers have finished and the group's position is stored. If
   * one of those handlers calls `stop()`, the call waits at most a second for that handler. `shared.close()` stops all
   * consumers.
   */
  stop(): Promise<void>;
  /**
   * Stops the consumer once the group has handled every event that was committed before this call, and then resolves.
   * Use it in scripts and tests. It keeps waiting while a failed event is being retried, or while the group is paused.
   *
   * It rejects with the reason `group-stopped` if the group cannot catch up, because a partition has stopped at a
   * failed event and needs `redrive()` or `skip()`. It rejects with `closed` if the consumer is stopped earlier.
   *
   * @example
   * await orders.consume('totals', project).stopWhenCaughtUp();
   */
  stopWhenCaughtUp(): Promise<void>;
}
