/** Options of {@link Coordinator.close}. */
export interface CloseOptions {
  /** How long to wait for work to stop before its locks are released, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number;
  /**
   * Grace period for requests with an `Idempotency-Key`, in milliseconds, before anything is stopped. During it no job
   * starts, and everything else works. It covers requests whose client has disconnected, which `server.close()` does
   * not wait for. Default 0.
   */
  readonly requestsMs?: number | undefined;
  /**
   * Grace period for running jobs, outbox deliveries and sagas, in milliseconds, before their `signal` aborts.
   * Concurrent with `requestsMs`. Default 0.
   */
  readonly jobsMs?: number | undefined;
}
