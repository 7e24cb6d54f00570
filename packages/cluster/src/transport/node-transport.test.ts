import type { ConnectionHandler } from '@quorate/env';
import { NodeId } from '@quorate/patterns/consensus/raft';
import { beforeEach, expect, test } from 'vitest';
import {
  decodeRefusal,
  encodeHello,
  FrameDecoder,
  FrameKind,
  FrameWriter,
  PREFACE,
  PROTOCOL_VERSION,
  type Refusal,
} from '../wire/index.ts';
import { type ClientConnection, NodeTransport, type TransportOptions } from './index.ts';
import { VirtualWorld } from './virtual-world.fixture.ts';

const CLUSTER = 77;
const PORT = 7410;
const address = (id: number): { host: string; port: number } => ({ host: `n${id}`, port: PORT });
const everybody = new Map([1, 2, 3].map((id) => [NodeId.of(id), address(id)]));
const bytes = (...values: number[]): Uint8Array => new Uint8Array(values);

let world: VirtualWorld;
beforeEach(() => {
  world = new VirtualWorld();
});

async function start(id: number, options: Partial<TransportOptions> = {}): Promise<NodeTransport> {
  const { env } = world.host(`n${id}`);
  const transport = await NodeTransport.listen({
    env,
    self: NodeId.of(id),
    clusterId: CLUSTER,
    listen: address(id),
    ...options,
  });
  transport.setPeers(everybody);
  return transport;
}

const warnings = (id: number): string[] =>
  world
    .host(`n${id}`)
    .log.filter((l) => l.level === 'warn')
    .map((l) => `${l.message}: ${l.fields?.['reason']}`);

/** A raw connection that writes `sent` on connect and records what it receives. */
function call(to: number, sent: Uint8Array[]): { received: Uint8Array[]; closed: boolean } {
  const seen = { received: [] as Uint8Array[], closed: false };
  const handler: ConnectionHandler = {
    connected: () => {
      for (const chunk of sent) connection.write(chunk);
    },
    data: (chunk) => void seen.received.push(chunk),
    closed: () => {
      seen.closed = true;
    },
  };
  const connection = world.host('stranger').env.net.connect(address(to), handler);
  return seen;
}

function hello(fields: Partial<Parameters<typeof encodeHello>[0]>): Uint8Array[] {
  const writer = new FrameWriter();
  writer.simple(
    FrameKind.hello,
    encodeHello({
      role: 'peer',
      versionMin: 7,
      versionMax: 7,
      clusterId: CLUSTER,
      from: NodeId.of(2),
      to: NodeId.of(1),
      incarnation: 5,
      ...fields,
    } as never),
  );
  return [PREFACE, ...writer.take()];
}

function refusalIn(chunks: readonly Uint8Array[]): Refusal | undefined {
  let refusal: Refusal | undefined;
  const decoder = new FrameDecoder((kind, payload) => {
    if (kind === FrameKind.refusal) refusal = decodeRefusal(payload);
  });
  for (const chunk of chunks) decoder.push(chunk);
  return refusal;
}

test('two nodes that dial each other concurrently keep one connection, and messages arrive in order', async () => {
  const [a, b] = [await start(1), await start(2)];
  await world.until(() => a.isReachable(NodeId.of(2)) && b.isReachable(NodeId.of(1)));
  await world.run(100);
  expect(world.host('n1').sockets.size).toBe(1);
  const heard: number[] = [];
  b.receive(1, (from, payload) => heard.push(from, payload[0]!));
  for (let i = 0; i < 5; i++) a.send(NodeId.of(2), 1, 'bulk', bytes(i));
  await world.run(10);
  expect(heard).toEqual([1, 0, 1, 1, 1, 2, 1, 3, 1, 4]);
});

test('concurrent dials converge on one connection for any delays and seeds', async () => {
  for (let seed = 1; seed <= 30; seed++) {
    world = new VirtualWorld(seed);
    world.delayMs = [0, 1, 7, 45, 60][seed % 5]!;
    const nodes = [await start(1), await start(2), await start(3)];
    await world.until(() => nodes.every((n) => nodes.every((m) => m === n || n.isReachable(m.self))));
    await world.run(1000);
    for (const n of nodes) {
      for (const m of nodes) if (m !== n) expect(n.isReachable(m.self)).toBe(true);
      expect(world.host(`n${n.self}`).sockets.size).toBe(2);
    }
  }
});

test('sends all messages of one tick in one write', async () => {
  const [a, b] = [await start(1), await start(2)];
  await world.until(() => a.isReachable(NodeId.of(2)) && b.isReachable(NodeId.of(1)));
  await world.run(10);
  const before = world.host('n2').chunksIn;
  let heard = 0;
  b.receive(1, () => void heard++);
  for (let i = 0; i < 50; i++) a.send(NodeId.of(2), 1, i % 2 === 0 ? 'bulk' : 'urgent', new Uint8Array(100 * i));
  await world.run(10);
  expect(heard).toBe(50);
  expect(world.host('n2').chunksIn).toBe(before + 1);
});

test('an urgent frame overtakes queued bulk frames', async () => {
  const [a, b] = [await start(1), await start(2)];
  await world.until(() => a.isReachable(NodeId.of(2)) && b.isReachable(NodeId.of(1)));
  world.host('n1').rate = 1024; // 1 MiB takes a second.
  const heard: string[] = [];
  b.receive(1, (_from, payload) => heard.push(payload.length === 1 ? `urgent after ${heard.length}` : 'bulk'));
  for (let i = 0; i < 40; i++) a.send(NodeId.of(2), 1, 'bulk', new Uint8Array(256 * 1024));
  a.send(NodeId.of(2), 1, 'urgent', bytes(1));
  expect(a.queuedBytes(NodeId.of(2))).toBeGreaterThan(9 * 1024 * 1024);
  await world.run(11_000);
  expect(heard.length).toBe(41);
  // The socket holds 1 MiB plus the frame that filled it.
  expect(heard.find((h) => h.startsWith('urgent'))).toBe('urgent after 4');
});

test('a request has one outcome: a reply, a rejection, a timeout or a lost connection', async () => {
  const [a, b] = [await start(1), await start(2)];
  await world.until(() => a.isReachable(NodeId.of(2)) && b.isReachable(NodeId.of(1)));
  b.answer(3, (from, payload, reply) => reply(bytes(from, ...payload)));
  b.answer(4, () => {});
  const outcomes: unknown[] = [];
  const done = (error: Error | undefined, reply: Uint8Array | undefined): void => {
    outcomes.push(
      error === undefined
        ? [...reply!]
        : `${(error as { code?: string }).code} ${(error as { outcome?: string }).outcome}`,
    );
  };
  a.request(NodeId.of(2), 3, bytes(9), 1000, done);
  a.request(NodeId.of(2), 99, bytes(), 1000, done);
  a.request(NodeId.of(2), 4, bytes(), 50, done);
  a.request(NodeId.of(3), 3, bytes(), 1000, done);
  expect(outcomes).toEqual([]);
  await world.run(200);
  a.request(NodeId.of(2), 4, bytes(), 60_000, done);
  await world.run(10);
  world.host('n2').crash();
  await world.run(10);
  expect(outcomes).toEqual([
    'unreachable not-applied',
    [1, 9],
    'no-handler not-applied',
    'timed-out unknown',
    'connection-lost unknown',
  ]);
});

test('reports reachability changes, and reconnects immediately to a restarted node', async () => {
  const a = await start(1);
  const events: string[] = [];
  a.onReachable((peer, reachable) => events.push(`${peer} ${reachable ? 'up' : 'down'}`));
  await start(2);
  await world.run(100);
  world.host('n2').crash();
  await world.run(2000);
  expect(events).toEqual(['2 up', '2 down']);
  const restartedAt = world.now;
  await start(2);
  await world.until(() => a.isReachable(NodeId.of(2)));
  expect(world.now - restartedAt).toBeLessThan(100);
});

test('disconnects an unresponsive peer, but not an idle one', async () => {
  const [a, b] = [await start(1), await start(2)];
  await world.until(() => a.isReachable(NodeId.of(2)) && b.isReachable(NodeId.of(1)));
  await world.run(60_000);
  expect(a.isReachable(NodeId.of(2))).toBe(true);
  world.cut('n1', 'n2');
  await world.run(4_000);
  expect([a.isReachable(NodeId.of(2)), b.isReachable(NodeId.of(1))]).toEqual([false, false]);
  world.heal();
  await world.until(() => a.isReachable(NodeId.of(2)) && b.isReachable(NodeId.of(1)), 5_000);
});

test('delivers a frame that takes longer than the idle timeout, and the next one', async () => {
  const [a, b] = [await start(1), await start(2)];
  await world.until(() => a.isReachable(NodeId.of(2)) && b.isReachable(NodeId.of(1)));
  await world.run(1000);
  // A thousand bytes in 100 ms.
  const handler = [...world.host('n2').sockets][0]!.handler!;
  const take = handler.data.bind(handler);
  let freeAt = 0;
  handler.data = (chunk) => {
    for (let at = 0; at < chunk.length; at += 1000) {
      const piece = chunk.slice(at, at + 1000);
      freeAt = Math.max(freeAt, world.now) + piece.length / 10;
      world.at(freeAt, undefined, () => take(piece));
    }
  };
  const heard: (number | boolean)[] = [];
  a.onReachable((_peer, isReachable) => heard.push(isReachable));
  b.receive(1, (_from, payload) => heard.push(payload.length));
  for (const size of [100_000, 1]) a.send(NodeId.of(2), 1, 'bulk', new Uint8Array(size));
  await world.run(12_000);
  expect(heard).toEqual([100_000, 1]);
});

test('a node reaches one that does not know it yet', async () => {
  const stranger = await start(2);
  const { env } = world.host('n1');
  const a = await NodeTransport.listen({ env, self: NodeId.of(1), clusterId: CLUSTER, listen: address(1) });
  await world.until(() => a.isReachable(NodeId.of(2)) && stranger.isReachable(NodeId.of(1)));
});

test('a node answers an unknown peer that redials before the old connection has closed', async () => {
  const { env } = world.host('n1');
  const a = await NodeTransport.listen({ env, self: NodeId.of(1), clusterId: CLUSTER, listen: address(1) });
  await start(2);
  await world.until(() => a.isReachable(NodeId.of(2)));
  world.cut('n1', 'n2');
  world.host('n2').crash();
  await world.run(10);
  expect(a.isReachable(NodeId.of(2))).toBe(true);
  world.heal();
  const heard: number[] = [];
  const again = await start(2);
  again.receive(1, (_from, payload) => void heard.push(...payload));
  await world.until(() => again.isReachable(NodeId.of(1)));
  a.send(NodeId.of(2), 1, 'urgent', bytes(7));
  await world.run(20);
  expect([a.isReachable(NodeId.of(2)), heard]).toEqual([true, [7]]);
});

test.each([
  [
    'another cluster',
    hello({ clusterId: 78 }),
    'wrong-cluster',
    /the node belongs to cluster 77, but the caller belongs to cluster 78: .*initialCluster .*--join/,
  ],
  [
    'another node',
    hello({ to: NodeId.of(9) } as never),
    'wrong-node',
    /node 2 tried to connect to node 9, but reached node 1/,
  ],
  [
    'another version',
    hello({ versionMin: 90, versionMax: 91 }),
    'wrong-version',
    /versions 90 to 91, but the node supports 7 to \d/,
  ],
  ['a removed peer', hello({ from: NodeId.of(66) } as never), 'unknown-peer', /node 66 was removed/],
  ['garbage', [bytes(1, 2, 3, 4)], 'wrong-protocol', /it starts with 01 02 03 04/],
  ['TLS', [bytes(0x16, 3, 1, 2, 0)], 'wrong-protocol', /looks like TLS/],
])('rejects and logs a caller with %s, without affecting others', async (_what, sent, code, reason) => {
  const a = await start(1, { admit: (peer) => (peer === 66 ? 'node 66 was removed from this cluster' : undefined) });
  const b = await start(2);
  await world.until(() => a.isReachable(NodeId.of(2)) && b.isReachable(NodeId.of(1)));
  const seen = call(1, sent);
  await world.run(20);
  expect(refusalIn(seen.received)).toEqual({ code, message: expect.stringMatching(reason) });
  expect(seen.closed).toBe(true);
  expect(warnings(1).join()).toMatch(reason);
  expect(a.isReachable(NodeId.of(2))).toBe(true);
});

test('an HTTP client gets an HTTP response that names the right port', async () => {
  await start(1);
  const seen = call(1, [new TextEncoder().encode('GET /health HTTP/1.1\r\nHost: n1\r\n\r\n')]);
  await world.run(20);
  expect(new TextDecoder().decode(seen.received[0])).toMatch(
    /^HTTP\/1.1 400 Bad Request[\s\S]*on the port one above it/,
  );
  expect(seen.closed).toBe(true);
});

test('closes silent connections after a timeout, and the oldest immediately when there are too many', async () => {
  await start(1, { handshakesMax: 3 });
  const silent = [call(1, []), call(1, []), call(1, []), call(1, [])];
  await world.run(100);
  expect(silent.map((s) => s.closed)).toEqual([true, false, false, false]);
  await world.run(2_000);
  expect(silent.map((s) => s.closed)).toEqual([true, true, true, true]);
});

test('rate-limits log lines about rejected connections', async () => {
  await start(1);
  for (let i = 0; i < 200; i++) call(1, [bytes(9, 9, 9)]);
  await world.run(100);
  expect(warnings(1).length).toBe(20);
  await world.run(10_000);
  call(1, [bytes(9)]);
  await world.run(100);
  expect(world.host('n1').log.at(-1)?.fields).toMatchObject({ suppressedBefore: 180 });
});

test('a malformed frame closes the peer connection, which then reconnects', async () => {
  const [a, b] = [await start(1), await start(2)];
  await world.until(() => a.isReachable(NodeId.of(2)) && b.isReachable(NodeId.of(1)));
  const downs: boolean[] = [];
  a.onReachable((_peer, reachable) => downs.push(reachable));
  const [socket] = [...world.host('n2').sockets];
  socket!.write(bytes(2, 0, 0, 0, 63, 1));
  await world.run(1000);
  expect(downs).toEqual([false, true]);
});

test('serves a native client on the same port, and its malformed frames close only its connection', async () => {
  const clients: ClientConnection[] = [];
  const frames: number[][] = [];
  await start(1, {
    onClient: (client, id) => {
      clients.push(client);
      expect(id).toBe('me');
      return { frame: (kind, payload) => frames.push([kind, ...payload]), closed: () => frames.push([]) };
    },
  });
  const seen = call(1, [
    ...hello({ role: 'client', clientId: 'me', clusterId: 0 } as never),
    bytes(2, 0, 0, 0, 64, 5, 1, 0, 0, 0, 4),
  ]);
  await world.run(20);
  expect(frames).toEqual([[64, 5]]);
  clients[0]!.send(65, bytes(1));
  await world.run(20);
  const kinds: number[] = [];
  const decoder = new FrameDecoder((kind) => void kinds.push(kind));
  for (const chunk of seen.received) decoder.push(chunk);
  expect(kinds).toEqual([FrameKind.welcome, FrameKind.pong, 65]);
  const bad = call(1, [...hello({ role: 'client', clientId: 'me' } as never), bytes(1, 0, 0, 0, 17)]);
  await world.run(20);
  expect([bad.closed, seen.closed]).toEqual([true, false]);
});

test('closing notifies peers and clients, and fails pending requests', async () => {
  const [a, b] = [await start(1), await start(2)];
  await world.until(() => a.isReachable(NodeId.of(2)) && b.isReachable(NodeId.of(1)));
  b.answer(3, () => {});
  const errors: unknown[] = [];
  a.request(NodeId.of(2), 3, bytes(), 60_000, (error) => errors.push((error as { code?: string }).code));
  await world.run(5);
  await a.close();
  a.request(NodeId.of(2), 3, bytes(), 60_000, (error) => errors.push((error as { code?: string }).code));
  await world.run(20);
  expect(errors).toEqual(['connection-lost', 'stopped']);
  expect(b.isReachable(NodeId.of(1))).toBe(false);
});

test('rejects a node whose protocol version is too old, and disconnects it when the minimum rises', async () => {
  let least = 1;
  const a = await start(1, { peerVersionMin: () => least });
  const b = await start(2);
  await world.until(() => a.isReachable(NodeId.of(2)));
  expect([a.versionOf(NodeId.of(2)), b.versionOf(NodeId.of(1)), a.versionOf(NodeId.of(3))]).toEqual([
    PROTOCOL_VERSION,
    PROTOCOL_VERSION,
    undefined,
  ]);
  least = PROTOCOL_VERSION + 1;
  await world.until(() => !a.isReachable(NodeId.of(2)));
  const seen = call(1, hello({ versionMax: 7 }));
  await world.until(() => seen.closed);
  expect(refusalIn(seen.received)).toEqual({
    code: 'wrong-version',
    message: 'node 2 supports only protocol version 7, but this cluster now requires a later one: upgrade that node',
  });
  await a.close();
  await b.close();
});
