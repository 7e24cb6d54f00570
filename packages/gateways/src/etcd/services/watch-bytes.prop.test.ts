import type { Core, WatchEvent, WatchMessage } from '@quorate/cluster/core';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { frame } from '../grpc/call.ts';
import type { ServerStream, StreamListener, StreamMethod } from '../grpc/method.ts';
import { WatchCreateRequest, WatchRequest, WatchResponse } from '../messages/watch.ts';
import type { MessageType } from '../protobuf/message.ts';
import { Headers } from './call-support.ts';
import { fragment } from './fragments.ts';
import { watchService } from './watch.ts';
import { fromCoreEvent } from './watcher.ts';

type Events = Extract<WatchMessage, { readonly kind: 'events' }>;

function hexOf(type: MessageType<WatchResponse>, response: WatchResponse): string {
  const bytes = frame(type, response);
  // Compare large messages by their length and both ends only.
  return `${bytes.length} ${bytes.toString('hex', 0, 200)} ${bytes.toString('hex', Math.max(0, bytes.length - 200))}`;
}

/** Streams with watchers on a scripted core. It also encodes each response separately, for comparison. */
class World {
  readonly received: string[] = [];
  readonly expected: string[] = [];
  term = 1;
  readonly #deliver: ((message: WatchMessage) => void)[] = [];
  readonly #watchers: { readonly stream: number; readonly watchId: number; readonly fragment: boolean }[] = [];
  readonly #headers: Headers;
  readonly #streams: StreamListener<WatchRequest>[];

  constructor(streams: number) {
    const world = this;
    const handle = { requestProgress() {}, pause() {}, resume() {}, [Symbol.dispose]() {} };
    const core = {
      get status() {
        return { clusterId: 2 ** 52 + 1, memberId: 7, revision: 3, raft: { term: world.term } };
      },
      watch: (_request: unknown, deliver: (message: WatchMessage) => void) => {
        this.#deliver.push(deliver);
        return handle;
      },
    } as unknown as Core;
    this.#headers = new Headers(core);
    const method = watchService(core, new Headers(core))[0]![1] as StreamMethod<WatchRequest, WatchResponse>;
    this.#streams = Array.from({ length: streams }, (_, at) =>
      method.open({
        congested: false,
        send: (response: WatchResponse) => {
          if (!response.created) this.received.push(`${at}: ${hexOf(method.response, response)}`);
        },
      } as unknown as ServerStream<WatchResponse>),
    );
  }

  watch(stream: number, watchId: number, inFragments: boolean): void {
    if (this.#watchers.some((other) => other.stream === stream && other.watchId === watchId)) return;
    const createRequest = { ...WatchCreateRequest.create(), watchId, fragment: inFragments };
    this.#streams[stream]!.message({ ...WatchRequest.create(), createRequest });
    this.#watchers.push({ stream, watchId, fragment: inFragments });
  }

  tell(message: Events): void {
    for (const [at, { stream, watchId, fragment: inFragments }] of this.#watchers.entries()) {
      // Alternate between the same message object and a copy that shares its event list.
      this.#deliver[at]!(at % 3 === 0 ? { ...message } : message);
      const header = this.#headers.at(message.revision);
      const whole = { ...WatchResponse.create(), header, watchId, events: message.events.map(fromCoreEvent) };
      const parts = inFragments ? fragment(whole) : [whole];
      this.expected.push(...parts.map((part) => `${stream}: ${hexOf(WatchResponse, part)}`));
    }
  }

  close(): void {
    for (const stream of this.#streams) stream.closed();
  }
}

const kv = fc.record({
  key: fc.constantFrom(Buffer.from('a'), Buffer.from('long'.repeat(50))),
  value: fc.constantFrom(Buffer.alloc(0), Buffer.from('v'), Buffer.alloc(5000, 'v')),
  createRevision: fc.nat(3),
  modRevision: fc.constantFrom(2, 300, 2 ** 40),
  version: fc.nat(2),
  lease: fc.constantFrom(0, 2 ** 45),
});
const event: fc.Arbitrary<WatchEvent> = fc.record({
  type: fc.constantFrom('put', 'delete'),
  kv,
  prevKv: fc.option(kv, { nil: undefined }),
});
/** A value large enough that several events need more than one fragment. */
const large = { key: Buffer.from('a'), value: Buffer.alloc(1_100_000, 'v'), createRevision: 2, version: 1, lease: 0 };
const cut: WatchEvent[] = [2, 3, 4].map((modRevision) => ({ type: 'put', kv: { ...large, modRevision } }));
const events = fc.oneof(
  { weight: 19, arbitrary: fc.array(event, { minLength: 1, maxLength: 4 }) },
  { weight: 1, arbitrary: fc.constant(cut) },
);
const watcher = fc.tuple(fc.nat(2), fc.constantFrom(1, 127, 128, 2 ** 40), fc.boolean());
const told = fc.record({
  revision: fc.constantFrom(5, 6, 2 ** 40),
  events,
  /** One entry per delivery of the same event list: whether the event loop advances after it. */
  turns: fc.array(fc.boolean(), { minLength: 1, maxLength: 3 }),
});

test('shared responses have the same bytes as responses encoded for each watcher', async () => {
  await fc.assert(
    fc.property(fc.array(watcher, { maxLength: 8 }), fc.array(told, { maxLength: 4 }), async (watchers, all) => {
      const world = new World(3);
      // Assigned ids start at 0, which protobuf omits from the encoding.
      for (let stream = 0; stream < 3; stream++) world.watch(stream, 0, stream === 1);
      for (const one of watchers) world.watch(...one);
      for (const { revision, events: list, turns } of all) {
        for (const isEnd of turns) {
          world.tell({ kind: 'events', revision, events: list });
          if (!isEnd) continue;
          await new Promise((resolve) => setImmediate(resolve));
          world.term += 1;
        }
      }
      world.close();
      expect(world.received).toEqual(world.expected);
    }),
    { numRuns: 100 },
  );
});
