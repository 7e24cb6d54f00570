import type { Env } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import type { CoreError } from '../../../protocol/errors.ts';
import type { LeaderView } from '../leader/leader-view.ts';
import type { ReadQueue } from './read-queue.ts';

/** A node whose read barrier takes longer than this counts as lagging. */
const BEHIND_MAX_MS = 5000;

/**
 * Tracks whether this node is up to date: its last read barrier succeeded, and no barrier has been pending for long.
 * Log indexes cannot tell that, because a node that has just started does not know how far ahead the others are.
 */
export class FreshnessTracker implements Disposable {
  readonly #env: Pick<Env, 'clock'>;
  readonly #view: Pick<LeaderView, 'leader' | 'onChange'>;
  readonly #reads: Pick<ReadQueue, 'add'>;
  readonly #onConfirmed: (() => void) | undefined;
  readonly #subscription: Disposable;
  #confirmed = false;
  /** When the pending barrier was requested. */
  #askedAt: Instant | undefined;
  #stopped = false;

  constructor(
    env: Pick<Env, 'clock'>,
    view: Pick<LeaderView, 'leader' | 'onChange'>,
    reads: Pick<ReadQueue, 'add'>,
    onConfirmed?: () => void,
  ) {
    this.#onConfirmed = onConfirmed;
    this.#env = env;
    this.#view = view;
    this.#reads = reads;
    this.#subscription = view.onChange(() => this.#look());
    this.#look();
  }

  /** Whether the node is up to date. Each read also starts a new barrier, to refresh the value. */
  get value(): boolean {
    this.#look();
    const waitedMs = this.#askedAt === undefined ? 0 : this.#env.clock.monotonic() - this.#askedAt;
    return this.#confirmed && waitedMs <= BEHIND_MAX_MS;
  }

  #look(): void {
    if (this.#view.leader === undefined) this.#confirmed = false;
    else if (this.#askedAt === undefined && !this.#stopped) this.#ask();
  }

  #ask(): void {
    this.#askedAt = this.#env.clock.monotonic();
    const refused = this.#reads.add({ ready: (error) => this.#answered(error) });
    // A full read queue says nothing about whether this node is behind.
    if (refused !== undefined) this.#askedAt = undefined;
  }

  #answered(error: CoreError | undefined): void {
    this.#askedAt = undefined;
    this.#confirmed = error === undefined && this.#view.leader !== undefined;
    if (this.#confirmed) this.#onConfirmed?.();
  }

  [Symbol.dispose](): void {
    this.#stopped = true;
    this.#subscription[Symbol.dispose]();
  }
}
