import type { WatchMessage } from '@quorate/cluster/core';
import type { ResponseHeader } from '../messages/kv.ts';
import * as pb from '../messages/watch.ts';
import { encode, type MessageType } from '../protobuf/message.ts';
import { writeNumber, written } from '../protobuf/writer.ts';
import { endOfTurn } from '../timers.ts';
import type { Headers } from './call-support.ts';
import { fragment, fragmentInSlices } from './fragments.ts';
import { fromCoreEvent } from './watcher.ts';

type EventsMessage = Extract<WatchMessage, { readonly kind: 'events' }>;

const BLANK: pb.WatchResponse = pb.WatchResponse.create();
const NOTHING: Uint8Array = Buffer.alloc(0);

function encoded(fields: Partial<pb.WatchResponse>): Uint8Array {
  return encode(pb.WatchResponse, { ...BLANK, ...fields });
}

/**
 * A watch response that is shared by many watchers. Set `watchId` before each send: it is the only field that differs.
 * The fields before and after it are encoded once and reused.
 */
class EventsResponse implements pb.WatchResponse {
  readonly header: ResponseHeader;
  readonly events: readonly pb.Event[];
  readonly fragment: boolean;
  watchId = 0;
  readonly created = false;
  readonly canceled = false;
  readonly compactRevision = 0;
  readonly cancelReason = '';
  #isShared = false;
  #head: Uint8Array = NOTHING;
  #tail: Uint8Array = NOTHING;

  constructor(header: ResponseHeader, events: readonly pb.Event[], isFragment: boolean) {
    this.header = header;
    this.events = events;
    this.fragment = isFragment;
  }

  cachedParts(): readonly Uint8Array[] | undefined {
    if (this.#tail.length === 0) {
      // Most events have a single watcher, so cache the encoding only from the second send on.
      if (!this.#isShared) {
        this.#isShared = true;
        return undefined;
      }
      this.#head = encoded({ header: this.header });
      this.#tail = encoded({ fragment: this.fragment, events: this.events });
    }
    const id = this.watchId === 0 ? NOTHING : written((to) => writeNumber(to.uint32(WATCH_ID_TAG), this.watchId));
    return [this.#head, id, this.#tail];
  }
}

const WATCH_ID_TAG: number = pb.WatchResponse.fields.find(({ name }) => name === 'watchId')!.tag;

/**
 * The `WatchResponse` codec, with a fast path that reuses the encoding of an `EventsResponse`. The bytes are identical.
 */
export const WatchResponseType: MessageType<pb.WatchResponse> = {
  ...pb.WatchResponse,
  cachedParts: (response) => (response instanceof EventsResponse ? response.cachedParts() : undefined),
};

/** A batch with more events or bytes than this is converted and encoded in slices. */
const SLICE_EVENTS = 4096;
const SLICE_BYTES = 4 * 1024 * 1024;

function isLarge({ events }: EventsMessage): boolean {
  if (events.length > SLICE_EVENTS) return true;
  let bytes = 0;
  for (const { kv, prevKv } of events) bytes += kv.key.length + kv.value.length + (prevKv?.value.length ?? 0);
  return bytes > SLICE_BYTES;
}

/** Builds the responses for a batch of events once, for all watchers on any stream that receive that batch. */
export class EventResponses {
  readonly #headers: Headers;
  #message: EventsMessage | undefined;
  #whole: readonly EventsResponse[] = [];
  #fragments: readonly EventsResponse[] | undefined;

  constructor(headers: Headers) {
    this.#headers = headers;
  }

  /** Whether `message` needs `inSlices` instead of `of`. */
  isLarge(message: EventsMessage): boolean {
    return this.#message !== message && isLarge(message);
  }

  /** Builds one watcher's responses for a batch of any size. Yields between slices. */
  *inSlices(message: EventsMessage, watchId: number, inFragments: boolean): Generator<undefined, pb.WatchResponse[]> {
    const events: pb.Event[] = [];
    for (const event of message.events) if (events.push(fromCoreEvent(event)) % SLICE_EVENTS === 0) yield undefined;
    const response = { ...BLANK, header: this.#headers.at(message.revision), watchId, events };
    return inFragments ? yield* fragmentInSlices(response) : [response];
  }

  /** Returns the responses for `message`. They are valid until the end of this event loop iteration. */
  of(message: EventsMessage, inFragments: boolean): readonly EventsResponse[] {
    if (this.#message !== message) this.#begin(message);
    if (!inFragments) return this.#whole;
    this.#fragments ??= this.#cut();
    return this.#fragments;
  }

  #begin(message: EventsMessage): void {
    // Cache only briefly: events can be large, and the term in the header can change.
    if (this.#message === undefined) endOfTurn(() => this.#forget());
    this.#message = message;
    this.#whole = [new EventsResponse(this.#headers.at(message.revision), message.events.map(fromCoreEvent), false)];
    this.#fragments = undefined;
  }

  #cut(): readonly EventsResponse[] {
    const whole = this.#whole[0]!;
    const parts = fragment(whole);
    if (parts.length === 1) return this.#whole;
    return parts.map((part) => new EventsResponse(whole.header, part.events, part.fragment));
  }

  #forget(): void {
    this.#message = undefined;
    this.#whole = [];
    this.#fragments = undefined;
  }
}
