/** Follows all keys with one prefix: a linearizable snapshot, then a watch, and a new snapshot if the watch ends. */
import { prefixEnd, toBytes, toText } from '@quorate/cluster/client';
import { type Core, coreError, type KeyValue, type WatchEvent, type WatchHandle } from '@quorate/cluster/core';
import type { Env } from '@quorate/env';
import { Instant, reasonOf } from '@quorate/patterns/base';

export interface FeedListener {
  /** Replaces everything that was delivered before. */
  loaded(entries: readonly KeyValue[], revision: number): void;
  /** Delivers the events of one or more whole revisions. */
  changed(events: readonly WatchEvent[]): void;
}

/** This many records of the maximum size fit into one response. */
const PAGE_KEYS = 64;
const RETRY_MS = 100;

export class PrefixFeed implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly #core: Core;
  readonly #range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  readonly #listener: FeedListener;
  readonly #closing = new AbortController();
  /** Undefined while a snapshot is being loaded. */
  #watch: WatchHandle | undefined;
  #retry: Disposable | undefined;
  /** Callers of `reach`. They are resolved or rejected when the next watch message or snapshot attempt arrives. */
  #waiting: { readonly revision: number; resolve(): void; reject(error: unknown): void }[] = [];

  constructor(env: Pick<Env, 'clock' | 'timers' | 'log'>, core: Core, prefix: string, listener: FeedListener) {
    const key = toBytes(prefix);
    this.#env = env;
    this.#core = core;
    this.#range = { key, rangeEnd: prefixEnd(key) };
    this.#listener = listener;
    void this.#load();
  }

  /** Whether the listener has received all changes up to `revision`. */
  hasReached(revision: number): boolean {
    return this.#watch !== undefined && this.#watch.revision >= revision;
  }

  /** Resolves once `hasReached(revision)`. This node must already have applied that revision. */
  async reach(revision: number): Promise<void> {
    if (this.#closing.signal.aborted) throw coreError('stopped');
    if (this.hasReached(revision)) return;
    this.#watch?.requestProgress();
    await new Promise<void>((resolve, reject) => this.#waiting.push({ revision, resolve, reject }));
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
    this.#retry?.[Symbol.dispose]();
    this.#watch?.[Symbol.dispose]();
    this.#watch = undefined;
    this.#fail(coreError('stopped'));
  }

  async #load(): Promise<void> {
    const { signal } = this.#closing;
    const entries: KeyValue[] = [];
    let revision = 0;
    try {
      for (let key = this.#range.key, more = true; more;) {
        const request = { kind: 'range', ...this.#range, key, revision, limit: PAGE_KEYS } as const;
        const page = await this.#core.range(request, { signal });
        entries.push(...page.kvs);
        revision ||= page.revision;
        more = page.more;
        if (more) key = Uint8Array.of(...page.kvs.at(-1)!.key, 0);
      }
    } catch (error) {
      this.#env.log.debug('cannot load keys yet', { prefix: toText(this.#range.key), reason: reasonOf(error) });
      this.#fail(error);
      return this.#loadLater();
    }
    if (signal.aborted) return;
    this.#listener.loaded(entries, revision);
    this.#watch = this.#core.watch({ ...this.#range, startRevision: revision + 1 }, (message) => {
      if (message.kind === 'canceled') return this.#loadLater();
      if (message.kind === 'events') this.#listener.changed(message.events);
      this.#resolveReached(message.kind === 'progress' ? message.revision : (this.#watch?.revision ?? 0));
    });
  }

  #loadLater(): void {
    this.#watch = undefined;
    if (this.#closing.signal.aborted) return;
    const { clock, timers } = this.#env;
    this.#retry = timers.at(Instant.add(clock.monotonic(), RETRY_MS), () => void this.#load());
  }

  #resolveReached(revision: number): void {
    if (this.#waiting.length === 0) return;
    for (const waiter of this.#waiting) if (waiter.revision <= revision) waiter.resolve();
    this.#waiting = this.#waiting.filter((waiter) => waiter.revision > revision);
    if (this.#waiting.length > 0) this.#watch?.requestProgress();
  }

  #fail(error: unknown): void {
    for (const waiter of this.#waiting.splice(0)) waiter.reject(error);
  }
}
