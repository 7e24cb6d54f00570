/**
 * Keeps a consumer's latest snapshot of the stream, and the new events that wake-ups have announced since. If the store
 * has the method `exchange`, the consumer plans a round from this data instead of loading a new snapshot first.
 *
 * A plan from outdated data is safe. Each write succeeds only if the stream's header and the written cursor still have
 * the expected versions, and the response shows which events exist.
 */
import { Instant } from '@quorate/patterns/base';
import type { StreamNews, StreamNumbering, StreamState } from '../../../ports/stream-store.ts';
import { Snapshot } from '../storage/records.ts';

export interface View {
  readonly snapshot: Snapshot;
  /**
   * The local monotonic time at which the request for the snapshot was sent. The store read its clock for the
   * snapshot's `nowMs` just after that. `estimate` advances both times by the same amount.
   */
  readonly sentAt: Instant;
}

export class LatestSnapshot {
  /**
   * Whether the snapshot came in the response to the previous round's writes. If so, the next round need not load one.
   */
  isNew = false;
  #latest: (View & { readonly receivedAt: Instant; readonly offsets: number[] }) | undefined;
  /**
   * The positions that pending events would get if they were numbered, according to the latest wake-up. Only the next
   * call of `estimate` uses them. They are not kept longer, because the wake-up may have come from another stream with
   * the same name.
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
   * Returns the numbering for an estimate, and clears `#announced`. It returns `#announced` if that numbering can still
   * be applied, and numbers more events than the snapshot's `numbering`. Otherwise it returns `numbering`.
   */
  #takeNumbering({ head, offsets, numbering }: StreamState): StreamNumbering | undefined {
    const announced = this.#announced;
    this.#announced = undefined;
    if (announced === undefined || announced.after < head || announced.offsets.length !== offsets.length)
      return numbering;
    return announced.head > (numbering?.head ?? head) ? announced : numbering;
  }
}
