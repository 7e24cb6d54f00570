import type { Core, WatchEvent, WatchHandle, WatchMessage, WatchRequest } from '@quorate/cluster/core';
import { type Event, EventType, FilterType, type WatchCreateRequest } from '../messages/watch.ts';

/** A progress request for a whole stream. It completes when every watcher in `waiting` has reported its revision. */
export type ProgressRound = { readonly kind: 'round'; readonly waiting: Set<Watcher>; revision: number };
type ProgressPurpose = ProgressRound | { readonly kind: 'notice' };

interface WatcherOptions {
  readonly id: number;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  readonly deliver: (watcher: Watcher, message: WatchMessage) => void;
}

/** One watcher of a stream. */
export class Watcher {
  readonly id: number;
  readonly request: WatchRequest;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  /** Whether events were sent since the last periodic tick, which makes the next progress notification unnecessary. */
  active = false;
  readonly #handle: WatchHandle;
  /** The pending progress requests. The core satisfies all of them with a single progress message. */
  readonly #purposes: ProgressPurpose[] = [];

  constructor(core: Core, request: WatchRequest, options: WatcherOptions) {
    this.id = options.id;
    this.request = request;
    this.fragment = options.fragment;
    this.progressNotify = options.progressNotify;
    this.#handle = core.watch(request, (message) => options.deliver(this, message));
  }

  requestProgress(purpose: ProgressPurpose): void {
    // One pending periodic notification is enough.
    if (purpose.kind === 'notice' && this.#purposes.some((other) => other.kind === 'notice')) return;
    this.#purposes.push(purpose);
    this.#handle.requestProgress();
  }

  /** Removes and returns the requests that the latest progress message satisfies. */
  takePurposes(): ProgressPurpose[] {
    return this.#purposes.splice(0);
  }

  /** Removes and returns the stream-wide progress requests that are still waiting for this watcher. */
  abandon(): ProgressRound[] {
    return this.takePurposes().filter((purpose) => purpose.kind === 'round');
  }

  pause(): void {
    this.#handle.pause();
  }
  resume(): void {
    this.#handle.resume();
  }
  dispose(): void {
    this.#handle[Symbol.dispose]();
  }
}

const FIRST_KEY: Uint8Array = Buffer.from([0]);
const NOTHING: Uint8Array = Buffer.alloc(0);

/** Converts a create request. The keys are copied, because the watcher outlives the request's buffer. */
export function toCoreWatch(request: WatchCreateRequest): WatchRequest {
  const { startRevision, prevKv, filters } = request;
  return {
    key: request.key.length === 0 ? FIRST_KEY : Uint8Array.from(request.key),
    rangeEnd: Uint8Array.from(request.rangeEnd),
    // A negative start revision means the first revision.
    startRevision: startRevision < 0 ? 1 : Math.min(startRevision, Number.MAX_SAFE_INTEGER),
    prevKv,
    withoutPuts: filters.includes(FilterType.noPut),
    withoutDeletes: filters.includes(FilterType.noDelete),
  };
}

/** Whether the range ends at or before its start. An end of `\0` means that the range is unbounded. */
export function isEmptyRange({ key, rangeEnd }: WatchRequest): boolean {
  if (rangeEnd === undefined || rangeEnd.length === 0) return false;
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return false;
  return Buffer.compare(key, rangeEnd) >= 0;
}

/**
 * Converts an event to etcd's form. A delete event carries only the key and its revision. A newly created key has no
 * `prevKv`, even if the same transaction deleted an earlier version.
 */
export function fromCoreEvent(event: WatchEvent): Event {
  const { kv, prevKv } = event;
  if (event.type === 'put') {
    return { type: EventType.put, kv, prevKv: kv.createRevision === kv.modRevision ? undefined : prevKv };
  }
  const { key, modRevision } = kv;
  const deleted = { key, modRevision, createRevision: 0, version: 0, value: NOTHING, lease: 0 };
  return { type: EventType.delete, kv: deleted, prevKv };
}
