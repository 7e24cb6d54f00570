/**
 * Keeps the data of handed-off partitions on disk across a restart.
 *
 * A stopping node cannot know whether it will return with its disk, so it hands its partitions over but keeps its
 * copies. After a restart it lists them in its status, and the planner assigns it the same partitions again. Only what
 * changed in the meantime is then transferred. An outdated copy is harmless: it is not read until it has been
 * synchronized, and the owners' tombstones override its deleted keys.
 */
import type { Env } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import type { Shares } from '../../disk/shares.ts';
import { keyOf } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import type { Holding } from '../replicas/holding.ts';
import type { Holdings } from '../replicas/holdings.ts';

/** Retained copies are given up when no partition has moved for this long. */
const STALLED_MS = 10_000;

export interface RetentionOptions {
  readonly env: Pick<Env, 'clock'>;
  readonly ring: Ring;
  readonly self: string;
  readonly holdings: Holdings;
  readonly shares: Shares;
  /** Called when copies that were retained can be handed off and dropped. */
  readonly onReleased: () => void;
}

type State =
  /** After a restart: the copies wait to be assigned to this node again. */
  | {
      readonly kind: 'reclaiming';
      readonly partitions: ReadonlySet<string>;
      progress: { readonly ringVersion: number; readonly at: Instant };
    }
  /** Copies of partitions that other nodes own are handed off and then dropped. */
  | { readonly kind: 'releasing' }
  /** During `stop()`: copies are handed off and kept. */
  | { readonly kind: 'keeping' };

export class Retention {
  readonly #options: RetentionOptions;
  #state: State = { kind: 'releasing' };

  constructor(options: RetentionOptions) {
    this.#options = options;
    const { ring, self, holdings, shares } = options;
    const lastName = shares.run?.name;
    // An owner that changed its address keeps its partitions through `address-change.ts` instead.
    if (lastName === undefined || (lastName !== self && ring.heldBy(lastName).length > 0)) return;
    const partitions = new Set([...holdings].flatMap(({ place, wasWhole }) => (wasWhole ? [keyOf(place)] : [])));
    if (partitions.size > 0) this.#state = { kind: 'reclaiming', partitions, progress: this.#progress };
  }

  /** The partitions to ask the planner for. */
  get retained(): string[] | undefined {
    return this.#state.kind === 'reclaiming' ? [...this.#state.partitions] : undefined;
  }

  /** Whether to postpone the handoff of this copy. */
  postpones({ place }: Holding): boolean {
    return this.#state.kind === 'reclaiming' && this.#state.partitions.has(keyOf(place));
  }

  /** Whether to keep this copy after its handoff. */
  keeps({ wasWhole }: Holding): boolean {
    return this.#state.kind === 'keeping' && wasWhole;
  }

  tick({ isRestarting, hasShare }: { readonly isRestarting: boolean; hasShare(): boolean }): void {
    const state = this.#state;
    if (state.kind !== 'reclaiming') return;
    const now = this.#progress;
    if (isRestarting || now.ringVersion !== state.progress.ringVersion) state.progress = now;
    if (now.at - state.progress.at >= STALLED_MS || hasShare()) this.release();
  }

  release(): void {
    if (this.#state.kind !== 'reclaiming') return;
    const { ring, self, onReleased } = this.#options;
    this.#state = { kind: 'releasing' };
    if (ring.statusOf(self).retained !== undefined) ring.announce({ retained: undefined });
    onReleased();
  }

  stopping(): void {
    if (this.#options.shares.isKept) this.#state = { kind: 'keeping' };
  }

  get #progress(): { readonly ringVersion: number; readonly at: Instant } {
    const { env, ring } = this.#options;
    return { ringVersion: ring.version, at: env.clock.monotonic() };
  }
}
