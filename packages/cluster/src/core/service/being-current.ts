import type { Env } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import type { CoreError } from '../../protocol/errors.ts';
import type { LeaderView } from './leader-view.ts';
import type { ReadQueue } from './read-queue.ts';

/** How far a node may be behind in time; more than this is not what is in flight. */
const BEHIND_MAX_MS = 5000;

/**
 * Whether this node has its data: all that was acknowledged when it came to know a leader has been applied here, and since then it has never been long
 * behind. The indexes at hand cannot tell: a node that has just started knows neither how far the others are, nor how much an entry holds.
 */
export class BeingCurrent implements Disposable {
  readonly #env: Pick<Env, 'clock'>;
  readonly #view: Pick<LeaderView, 'leader' | 'onChange'>;
  readonly #reads: Pick<ReadQueue, 'add'>;
  readonly #onConfirmed: (() => void) | undefined;
  readonly #subscription: Disposable;
  #confirmed = false;
  /** When the barrier that is still open was asked for. */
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

  /** Every look asks anew, so that the next one knows. */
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
    // Too many others ask: that says nothing of the data.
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
