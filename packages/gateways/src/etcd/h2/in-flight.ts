/** Above this many request bytes in flight, the connection stops reading until the total has fallen to half. */
const MAX_BYTES = 32 * 1024 * 1024;

/** Tracks the requests of one connection that are being handled. */
export class InFlightRequests {
  requests = 0;
  bytes = 0;
  /** True while the connection should not read more requests. */
  isOverLimit = false;

  /** Counts a request of the given size that has started (+1) or finished (−1). */
  count(change: 1 | -1, bytes: number): void {
    this.requests += change;
    this.bytes += change * bytes;
    if (this.bytes > MAX_BYTES) this.isOverLimit = true;
    else if (this.bytes <= MAX_BYTES / 2) this.isOverLimit = false;
  }
}
