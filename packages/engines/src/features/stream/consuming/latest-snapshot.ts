/**
 * Keeps a consumer's latest snapshot of the stream, and the new events that wake-ups have announced since. If the store
 * has `exchange`, the consumer plans a round from these instead of loading first. An outdated plan is safe: each write
 * is conditional on the versions of the header and of its cursor, and the response shows which events exist.
 */
import { Instant } from '@quorate/patterns/base';
import type { StreamNews, StreamNumbering, StreamState } from '../../../ports/stream-store.ts';
import { Snapshot } from '../storage/records.ts';

export interface View {
  readonly snapshot: Snapshot;
  /** A local time just before the store's clock showed the snapshot's `nowMs`. */
  readonly sentAt: Instant;
}

export class LatestSnapshot {
  /** Whether the snapshot came with the previous round's writes, so that the next round need not load again. */
  isNew = false;
  #latest: (View & { readonly receivedAt: Instant; readonly offsets: number[] }) | undefined;
  /**
   * The positions that the latest wake-up has proposed for pending events. Only one call of `estimate` uses them,
   * because the wake-up may concern another stream of the same name.
   */
  #announced: StreamNumbering | undefined;

  set({ snapshot, sentAt }: View, receivedAt: Instant): void {
    this.#latest = { snapshot, sentAt, receivedAt, offsets: [...snapshot.state.offsets] };
  }

  /** Discards the snapshot, so that the next round loads a new one. */
  forget(): void {
    this.#latest = undefined;
  }

  add(news: StreamNews): void {
    const offsets = this.#latest?.offsets ?? [];
    if ('offsets' in news) this.#announced = news;
    else if (news.offset > offsets[news.partition]!) offsets[news.partition] = news.offset;
  }

  /** Estimates the stream's state at `now`. Returns undefined without a snapshot, or if it is older than `ageMaxMs`. */
  estimate(stream: string, now: Instant, ageMaxMs: number): View | undefined {
    if (this.#latest === undefined || now - this.#latest.sentAt > ageMaxMs) return undefined;
    const { snapshot, sentAt, receivedAt, offsets } = this.#latest;
    const elapsedMs = Math.floor(now - receivedAt);
    const numbering = this.#takeNumbering(snapshot.state);
    const state = { ...snapshot.state, nowMs: snapshot.state.nowMs + elapsedMs, offsets: [...offsets], numbering };
    return { snapshot: new Snapshot(stream, state, snapshot.header), sentAt: Instant.add(sentAt, elapsedMs) };
  }

  /**
   * Returns the numbering for an estimate, and clears `#announced`, the numbering from the latest wake-up. That one is
   * returned if it can still be applied and numbers more events than the snapshot's. Otherwise the snapshot's is.
   */
  #takeNumbering({ head, offsets, numbering }: StreamState): StreamNumbering | undefined {
    const announced = this.#announced;
    this.#announced = undefined;
    if (announced === undefined || announced.after < head || announced.offsets.length !== offsets.length)
      return numbering;
    return announced.head > (numbering?.head ?? head) ? announced : numbering;
  }
}
