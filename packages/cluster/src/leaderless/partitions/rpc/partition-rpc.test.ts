import { NodeId } from '@quorate/patterns/consensus/raft';
import { PartitionTable } from '@quorate/patterns/partitioning';
import { expect, test } from 'vitest';
import type { PeerTransport } from '../../../transport/index.ts';
import { Placement } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import { PartitionRpc, RequestType } from './partition-rpc.ts';

const PLACE = { replicas: 2, partition: 7 };
const placed = (epoch: number, by: string, names: string) =>
  new Placement(epoch, by, { owners: [...names], next: [...names] });

/** A ring that knows one placement. */
function ringWith(known: Placement): Ring {
  let table = PartitionTable.empty<Placement>(1).adopt(0, known);
  const at = () => table.entries[0];
  const adopt = (_place: unknown, placement: Placement) => {
    table = table.adopt(0, placement);
    return at();
  };
  return { at, adopt } as unknown as Ring;
}

/** Two nodes, of which one sends requests to the other. */
function talking(asker: Placement, asked: Placement) {
  const rings = [ringWith(asker), ringWith(asked)] as const;
  let answer: Parameters<PeerTransport['answer']>[1];
  const transport = {
    answer: (_channel: number, handler: typeof answer) => {
      answer = handler;
    },
    request: (
      _to: NodeId,
      _channel: number,
      payload: Uint8Array,
      _ms: number,
      done: (e: undefined, r: Uint8Array) => void,
    ) => answer(NodeId.of(1), payload, (reply) => done(undefined, reply)),
  } as unknown as PeerTransport;
  const suspicions = { isSilent: () => false, expect: () => () => {}, heard: () => {}, ascertain: () => undefined };
  const [here, there] = rings.map(
    (ring, i) =>
      new PartitionRpc({ transport, ring, idOf: () => NodeId.of(2), reachable: new Set(), suspicions, self: 'ab'[i]! }),
  );
  const heard: number[] = [];
  there!.listen(
    (question) => {
      heard.push(question.asked);
      return new Uint8Array(0);
    },
    () => new Uint8Array(0),
    () => {},
  );
  return { rings, heard, ask: () => here!.ask('b', RequestType.changes, PLACE, new Uint8Array(0), 1000) };
}

test('a former owner serves nothing, and the sender learns the current owners', async () => {
  const later = placed(3, 'c', 'cd');
  const { rings, heard, ask } = talking(placed(2, 'a', 'ab'), later);
  expect(await ask()).toEqual({ kind: 'moved' });
  expect(heard).toEqual([]);
  expect(rings[0].at(PLACE)).toEqual(later);
  expect(await ask()).toMatchObject({ kind: 'done' });
});

test('a receiver adopts a newer placement before it serves the request', async () => {
  const later = placed(3, 'c', 'cd');
  const { rings, heard, ask } = talking(later, placed(2, 'a', 'ab'));
  expect(await ask()).toMatchObject({ kind: 'done' });
  expect(heard).toEqual([RequestType.changes]);
  expect(rings[1].at(PLACE)).toEqual(later);
});

test('of two placements with the same epoch, the same one wins on both nodes', async () => {
  const [one, other] = [placed(2, 'a', 'ab'), placed(2, 'b', 'cd')];
  for (const [asker, asked] of [
    [one, other],
    [other, one],
  ] as const) {
    const { rings, ask } = talking(asker, asked);
    await ask();
    expect(rings.map((ring) => ring.at(PLACE))).toEqual([other, other]);
  }
});
