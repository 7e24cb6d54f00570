/** A running consumer, from {@link Stream.consume} or {@link Stream.consumeBatches}. */
export interface StreamConsumer extends AsyncDisposable {
  /**
   * Stops taking events, and resolves when the running handlers have finished and the group's position is stored.
   * Inside one of those handlers, it waits for that handler only for a second. `shared.close()` stops all consumers.
   */
  stop(): Promise<void>;
  /**
   * Stops when the group has handled every event that was committed before this call, and resolves then. It is for
   * scripts and tests. It waits for retries and while the group is paused. It rejects with the reason `group-stopped`
   * if a partition needs an operator, and with `closed` if the consumer is stopped earlier.
   *
   * @example
   * await orders.consume('totals', project).stopWhenCaughtUp();
   */
  stopWhenCaughtUp(): Promise<void>;
}
