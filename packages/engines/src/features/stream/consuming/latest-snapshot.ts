/**
 * The stream as a consumer last saw it, and what its wake-ups have added. With `StreamStore.exchange`, the consumer
 * plans from this instead of loading first. That is safe, because its writes depend on the versions of the header and
 * of their cursors, and the response shows which events exist.
 */
import { Instant } from '@quorate/patterns/base';
import type { StreamNews, StreamNumbering, StreamState } from '../../../ports/stream-store.ts';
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
  /** The numbering from a wake-up. Only one estimate uses it, because it may concern another stream. */
  #announced: StreamNumbering | undefined;

  set({ snapshot, sentAt }: View, receivedAt: Instant): void {
    this.#latest = { snapshot, sentAt, receivedAt, offsets: [...snapshot.state.offsets] };
  }

  /** Makes the next round load. */
  forget(): void {
    this.#latest = undefined;
  }

  add(news: StreamNews): void {
    const offsets = this.#latest?.offsets ?? [];
    if ('offsets' in news) this.#announced = news;
    else if (news.offset > offsets[news.partition]!) offsets[news.partition] = news.offset;
  }

  /** Estimates the stream at `now`, unless the snapshot is older than `ageMaxMs`. */
  estimate(stream: string, now: Instant, ageMaxMs: number): View | undefined {
    if (this.#latest === undefined || now - this.#latest.sentAt > ageMaxMs) return undefined;
    const { snapshot, sentAt, receivedAt, offsets } = this.#latest;
    const elapsedMs = Math.floor(now - receivedAt);
    const numbering = this.#takeNumbering(snapshot.state);
    const state = { ...snapshot.state, nowMs: snapshot.state.nowMs + elapsedMs, offsets: [...offsets], numbering };
    return { snapshot: new Snapshot(stream, state, snapshot.header), sentAt: Instant.add(sentAt, elapsedMs) };
  }

  /** Returns the announced numbering if it can still be applied, and goes further than that of the state. */
  #takeNumbering({ head, offsets, numbering }: StreamState): StreamNumbering | undefined {
    const announced = this.#announced;
    this.#announced = undefined;
    if (announced === undefined || announced.after < head || announced.offsets.length !== offsets.length)
      return numbering;
    return announced.head > (numbering?.head ?? head) ? announced : numbering;
  }
}
