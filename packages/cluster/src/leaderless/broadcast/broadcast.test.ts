import { ByteReader } from '@quorate/patterns/base';
import { NodeId } from '@quorate/patterns/consensus/raft';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { BULK_QUEUED_BYTES_MAX, Channels, type PeerTransport } from '../../transport/index.ts';
import { SimApps } from '../testing/apps.fixture.ts';
import { Broadcast } from './broadcast.ts';
import { ReorderBuffer } from './reorder-buffer.ts';

type Handler = Parameters<PeerTransport['receive']>[1];

const LARGE = 10_000;
const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

/** Processes 1, 2, … on ordered connections with a latency of 1 to 5 ms. */
class Group {
  readonly world = new World({ seed: 1n });
  readonly all: Broadcast[] = [];
  /** The received messages, by process and publisher. */
  readonly heard: number[][][] = [];
  readonly sentBytes: number[] = [];
  /** Processes whose outgoing messages are dropped. */
  readonly mute: Set<number> = new Set();
  /** The backlog that each connection reports. */
  queuedBytes = 0;
  /** Processes of a release without trees. */
  readonly #old: readonly number[];
  readonly #handlers: Map<number, Handler>[] = [];
  readonly #listeners: Parameters<PeerTransport['onReachable']>[0][] = [];

  constructor(count: number, old: readonly number[] = []) {
    this.#old = old;
    this.world.node('all').start(() => {});
    const { env } = this.world.node('all');
    for (const at of upTo(count)) {
      const heard = upTo(count).map((): number[] => []);
      const deliver = (payload: Uint8Array): void => {
        const reader = new ByteReader(payload);
        heard[Number(reader.text())]!.push(Number.parseInt(reader.text(), 10));
      };
      this.heard.push(heard);
      this.all.push(new Broadcast({ env, transport: this.#transport(at), others: () => count - 1, deliver }));
    }
    for (const a of upTo(count)) for (const b of upTo(count)) if (a !== b) this.#listeners[a]!(NodeId.of(b + 1), true);
  }

  async publish(publishers: readonly number[], count: number, sizeOf: (nth: number) => number): Promise<void> {
    await this.world.run({ forMs: 20 });
    for (const nth of upTo(count)) {
      for (const at of publishers) this.all[at]!.send(String(at), `${nth} `.padEnd(sizeOf(nth)));
      await this.world.run({ forMs: 2 });
    }
  }

  #transport(at: number): PeerTransport {
    const handlers = new Map<number, Handler>();
    this.#handlers.push(handlers);
    this.sentBytes.push(0);
    const sendParts = (to: NodeId, channel: number, _lane: string, parts: Uint8Array[]): void => {
      const isUnknown = channel === Channels.trees && (this.#old.includes(at) || this.#old.includes(to - 1));
      if (this.mute.has(at) || isUnknown || this.queuedBytes > BULK_QUEUED_BYTES_MAX) return;
      const payload = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
      payload.set(parts[0]!);
      if (parts.length > 1) payload.set(parts[1]!, parts[0]!.length);
      this.sentBytes[at]! += payload.length;
      const arrive = (): void => this.#handlers[to - 1]!.get(channel)!(NodeId.of(at + 1), payload);
      this.world.at(this.world.nowMs + 1 + ((at * to) % 5), 'arrives', arrive);
    };
    return {
      self: NodeId.of(at + 1),
      sendParts,
      send: (to: NodeId, channel: number, lane: string, payload: Uint8Array) => sendParts(to, channel, lane, [payload]),
      queuedBytes: () => this.queuedBytes,
      receive: (channel: number, handler: Handler) => handlers.set(channel, handler),
      onReachable: (listener: never) => this.#listeners.push(listener),
    } as unknown as PeerTransport;
  }

  expectAll(publisher: number, count: number): void {
    for (const [at, heard] of this.heard.entries()) if (at !== publisher) expect(heard[publisher]).toEqual(upTo(count));
  }
}

test('with 30 processes, a publisher of large messages sends less than a third of what direct delivery would', async () => {
  const group = new Group(30);
  await group.publish([0], 50, () => LARGE);
  await group.world.run({ forMs: 200 });
  group.expectAll(0, 50);
  expect(group.sentBytes[0]).toBeLessThan((29 * 50 * LARGE) / 3);
  expect(group.all[0]!.behindBytes).toBe(0);
});

test('large and small messages of several publishers arrive once and in order, also in a release without trees', async () => {
  const group = new Group(16, [7]);
  await group.publish([0, 1, 2], 40, (nth) => (nth % 3 === 0 ? LARGE : 10));
  await group.world.run({ forMs: 200 });
  for (const publisher of [0, 1, 2]) group.expectAll(publisher, 40);
});

test('if no peer forwards messages, the publisher sees the backlog and resends them directly', async () => {
  const group = new Group(16);
  await group.world.run({ forMs: 20 });
  for (const at of upTo(16).slice(1)) group.mute.add(at);
  await group.publish([0], 10, (nth) => (nth % 2 === 0 ? LARGE : 10));
  expect(group.all[0]!.behindBytes).toBeGreaterThan(5 * LARGE);
  await group.world.run({ forMs: 800 });
  group.expectAll(0, 10);
});

test('a message that a full connection would drop does not count as sent', async () => {
  const group = new Group(16);
  await group.world.run({ forMs: 20 });
  for (const at of upTo(16).slice(1)) group.mute.add(at);
  await group.publish([0], 3, () => LARGE);
  group.queuedBytes = 70_000_000;
  await group.world.run({ forMs: 800 });
  group.queuedBytes = 0;
  await group.world.run({ forMs: 100 });
  group.expectAll(0, 3);
});

test('a message of several megabytes is sent directly, once to each peer', async () => {
  const group = new Group(14);
  await group.publish([0], 2, (nth) => (nth === 0 ? 5_000_000 : 10));
  await group.world.run({ forMs: 10 });
  group.expectAll(0, 2);
  expect(Math.floor(group.sentBytes.reduce((a, b) => a + b) / 5_000_000)).toBe(13);
  expect(group.sentBytes[0]).toBeGreaterThan(13 * 5_000_000);
});

test('a 70 MB message that overtakes another is buffered until that arrives', () => {
  const heard: number[] = [];
  const buffer = new ReorderBuffer(({ length }) => heard.push(length));
  buffer.take(2, 1, new Uint8Array(70_000_000));
  buffer.take(1, 0, new Uint8Array(1));
  expect(heard).toEqual([1, 70_000_000]);
});

test('a publisher that stops sends its unacknowledged messages directly', async () => {
  const group = new Group(16);
  await group.world.run({ forMs: 20 });
  for (const at of upTo(16).slice(1)) group.mute.add(at);
  await group.publish([0], 3, () => LARGE);
  group.all[0]![Symbol.dispose]();
  await group.world.run({ forMs: 10 });
  group.expectAll(0, 3);
});

test('a subscriber that is partitioned from the publisher receives through another peer, in order', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  const heard: unknown[] = [];
  await apps.within('b', async (node) => node.listen('prices', (price) => heard.push(price)));
  const cut = apps.world.net.cut([
    { from: 'a', to: 'b' },
    { from: 'b', to: 'a' },
  ]);
  await apps.within('a', (node) => node.channel('prices').publish('lost with the connection'));
  await apps.world.run({ forMs: 4000 });
  for (const nth of upTo(60)) {
    if (nth === 20) cut[Symbol.dispose]();
    await apps.within('a', (node) => node.channel('prices').publish(nth));
    await apps.world.run({ forMs: 200 });
  }
  expect(heard).toEqual(upTo(60));
});
