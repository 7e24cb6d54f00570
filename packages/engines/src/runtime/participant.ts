/** Work in progress, such as a `PendingSet`. */
export interface Pending {
  readonly size: number;
  emptied(): Promise<unknown>;
}

/** The options of `close()` that limit how long running work may take to finish. */
export type Grace = 'jobsMs' | 'requestsMs';

/** A feature's part in the shutdown sequence. The members are in the order of the sequence, and all are optional. */
export interface Participant {
  /** Step 1: stop taking work. Called once. */
  drain?(): void;
  /** Step 2: work that may finish while every feature still answers, by the option that limits the wait. */
  readonly running?: { readonly [grace in Grace]?: Pending };
  /** Step 2: the same for work that has a time limit of its own. It also runs after an unhandled SIGTERM. */
  finish?(): Promise<unknown>;
  /**
   * Step 3: stop answering other features, now that their work has finished. It limits its own duration, and also runs
   * after an unhandled SIGTERM.
   */
  handOver?(): Promise<unknown>;
  /** Step 4: work to wait for after `closing` has aborted, for up to `timeoutMs`. Holdings are always waited for. */
  readonly stopping?: Pending;
  /** Step 4, last: requests that the stopped work has left in flight. Returns undefined if there are none. */
  flush?(): Promise<unknown> | undefined;
  /** Step 5: a last, brief request after the holdings have been released. Returns undefined if none is needed. */
  release?(): Promise<unknown> | undefined;
}
