import type { MemberUpdate, SwimMessage } from '@quorate/patterns/detection';
import { expect, test } from 'vitest';
import { packetsOf, readPacket } from './packets.ts';

const context = { clusterId: 7, overheadBytes: 60 };

test('splits a message across full datagrams without losing anything', () => {
  const updates = Array.from({ length: 1000 }, (_, at): MemberUpdate => {
    const state = {
      epoch: 1_700_000_000_000 + at,
      sequence: at % 3,
      rank: at % 5 === 0 ? 'suspect' : 'alive',
    } as const;
    return { member: `10.0.${at >> 8}.${at & 255}:7600`, state, ...(at % 5 === 0 ? { accuser: 'a:1' } : {}) };
  });
  for (const message of [
    { kind: 'sync', updates },
    { kind: 'ping', seq: 9, target: 'b:1', updates },
  ] as SwimMessage[]) {
    const packets = packetsOf('a:1', message, context);
    const read = packets.map((packet) => readPacket(packet, context)!);
    expect(read.flatMap(({ message }) => message.updates)).toEqual(updates);
    expect(read.at(-1)!.message).toMatchObject({ ...message, updates: read.at(-1)!.message.updates });
    expect(new Set(read.slice(0, -1).map(({ message }) => message.kind))).toEqual(new Set(['news']));
    for (const packet of packets) expect(packet.length).toBeLessThanOrEqual(1200 - 60);
    for (const packet of packets.slice(0, -1)) expect(packet.length).toBeGreaterThan(1200 - 120);
  }
});

test('ignores packets from another cluster', () => {
  const [packet] = packetsOf('a:1', { kind: 'ack', seq: 1, updates: [] }, context);
  expect(readPacket(packet!, { ...context, clusterId: 8 })).toBeUndefined();
  expect(readPacket(packet!, context)).toEqual({ from: 'a:1', message: { kind: 'ack', seq: 1, updates: [] } });
});
