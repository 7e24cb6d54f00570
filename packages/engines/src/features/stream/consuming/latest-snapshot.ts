/**
 * The stream as a consumer last saw it, and what its wake-ups have added. With `StreamStore.exchange`, the consumer
 * plans from this instead of loading first. That is safe, because its writes depend on the versions of the header and
 * of their cursors, and the response shows which events exist.
 */
import { Instant } from '@quorate/patterns/base';
import type { StreamNews } from '../../../ports/stream-store.ts';
import { Snapshot } from '../storage/records.ts';

export interface View {
  readonly snapshot: Snapshot;
  /** A moment before the store's clock showed the snapshot's time. */
  readonly sentAt: Instant;
}

export class LatestSnapshot {
  /** Whether the next round only has to act on the response that has just arrived. */
  isNew = false;
  #latest: (View & { readonly receivedAt: Instant; readonly offsets: number[] }) | undefined;

  set({ snapshot, sentAt }: View, receivedAt: Instant): void {
    this.#latest = { snapshot, sentAt, receivedAt, offsets: [...snapshot.state.offsets] };
  }

  add({ partition, offset }: StreamNews): void {
    const offsets = this.#latest?.offsets ?? [];
    if (offset > offsets[partition]!) offsets[partition] = offset;
  }

  /** Estimates the stream at `now`, unless the snapshot is older than `ageMaxMs`. */
  estimate(stream: string, now: Instant, ageMaxMs: number): View | undefined {
    if (this.#latest === undefined || now - this.#latest.sentAt > ageMaxMs) return undefined;
    const { snapshot, sentAt, receivedAt, offsets } = this.#latest;
    const elapsedMs = Math.floor(now - receivedAt);
    const state = { ...snapshot.state, nowMs: snapshot.state.nowMs + elapsedMs, offsets: [...offsets] };
    return { snapshot: new Snapshot(stream, state, snapshot.header), sentAt: Instant.add(sentAt, elapsedMs) };
  }
}
