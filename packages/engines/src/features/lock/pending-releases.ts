import type { Context } from '../../runtime/context.ts';

const PENDING_MAX = 1000;

export interface PendingRelease {
  readonly name: string;
  readonly attempt: string;
  /**
   * When the lease has probably expired, by the monotonic clock. After that the release is tried only once more, in
   * case the backend restarted the TTL after an outage.
   */
  readonly until: number;
}

/**
 * Releases that have failed. Each blocks other processes until its lease expires, so they are retried whenever the
 * backend has responded to another request. A timer would keep the program from exiting.
 */
export class PendingReleases {
  readonly #context: Pick<Context<unknown>, 'env' | 'backend'>;
  #pending: PendingRelease[] = [];

  constructor(context: Context<unknown>) {
    this.#context = context;
    context.shutdown.join({ release: () => this.#flush() });
  }

  add(release: PendingRelease): void {
    if (this.#pending.push(release) > PENDING_MAX) this.#pending.shift();
  }

  /** Releases a lease, and remembers it if that fails. Never rejects. */
  async release(release: PendingRelease): Promise<void> {
    await this.#send(release).catch(() => this.add(release));
  }

  /** Call this when the backend has responded. */
  retry(): void {
    if (this.#pending.length === 0) return;
    const now = this.#context.env.clock.monotonic();
    for (const release of this.#pending.splice(0)) {
      if (now < release.until) void this.release(release);
      else this.#send(release).catch(() => {});
    }
  }

  /** The last attempt, at shutdown. Returns undefined if nothing is pending. */
  #flush(): Promise<unknown> | undefined {
    if (this.#pending.length === 0) return undefined;
    return Promise.allSettled(this.#pending.splice(0).map((release) => this.#send(release)));
  }

  #send({ name, attempt }: PendingRelease): Promise<boolean> {
    return this.#context.backend.leases.release(name, attempt);
  }
}
