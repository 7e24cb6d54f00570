/** Polls the cluster's status, and keeps polling while the server is unreachable. */
import { type Signal, signal } from '@preact/signals';
import type { ClusterStatus } from '../../../cluster/status.ts';
import { request } from '../../requests.ts';
import { read } from '../calls/calls.ts';
import { type Activity, activityBetween } from '../members/activity.ts';
import { type RequestRate, RequestRates } from './request-rates.ts';

const EVERY_MS = 1000;
/** The interval while the tab is hidden. */
const IDLE_EVERY_MS = 15_000;
const TIMEOUT_MS = 4000;
/** Limits the activity log, because a dashboard may stay open for weeks. */
const ACTIVITY_MAX = 200;

export interface TimedActivity extends Activity {
  readonly at: Date;
}

export class ClusterPoll {
  readonly status: Signal<ClusterStatus | undefined> = signal(undefined);
  /** When and why the node became unreachable. Undefined while it responds. */
  readonly problem: Signal<{ readonly since: Date; readonly reason: string } | undefined> = signal(undefined);
  /** The activity log, newest first. */
  readonly activity: Signal<readonly TimedActivity[]> = signal([]);
  /** Request rates by member id. */
  readonly rates: Signal<ReadonlyMap<number, RequestRate>> = signal(new Map());
  readonly #requestRates = new RequestRates();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isAsking = false;
  readonly #isNode: boolean;

  constructor(server: 'node' | 'client') {
    this.#isNode = server === 'node';
    document.addEventListener('visibilitychange', () => {
      if (!document.hidden) void this.ask();
    });
    void this.ask();
  }

  /** Polls immediately, and schedules the next poll. */
  async ask(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    clearTimeout(this.#timer);
    try {
      this.#take(
        await (this.#isNode
          ? read<ClusterStatus>('cluster', TIMEOUT_MS)
          : request<ClusterStatus>('GET', { api: 'cluster' })),
      );
    } catch (error) {
      this.problem.value = { since: this.problem.value?.since ?? new Date(), reason: (error as Error).message };
    }
    this.#isAsking = false;
    this.#timer = setTimeout(() => void this.ask(), document.hidden ? IDLE_EVERY_MS : EVERY_MS);
  }

  #take(status: ClusterStatus): void {
    const before = this.status.value;
    const found = before === undefined ? [] : activityBetween(before, status);
    if (found.length > 0) {
      const at = new Date();
      const added = found.map((one) => ({ ...one, at })).reverse();
      this.activity.value = [...added, ...this.activity.value].slice(0, ACTIVITY_MAX);
    }
    this.rates.value = this.#requestRates.update(status.members);
    this.status.value = status;
    this.problem.value = undefined;
  }
}
