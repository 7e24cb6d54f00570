/** The Redis ports of all nodes, for clients that want to know them: each port is in a room with the others, and gone from it with its process. */
import type { DataNode, Presence } from '@quorate/cluster/store';
import type { Address } from '@quorate/env';

const ROOM = 'quorate/redis';
export const SLOTS = 16_384;

export interface GatewayNode extends Address {
  /** 40 hexadecimal digits. */
  readonly id: string;
  /** Every node takes every key. Clients that ask want an owner of each slot: so all have equal parts. */
  readonly first: number;
  readonly last: number;
}

export class Topology {
  readonly id: string;
  readonly #self: Address;
  readonly #room: Presence<Address>;

  private constructor(room: Presence<Address>, id: string, self: Address) {
    this.#room = room;
    this.id = id;
    this.#self = self;
  }

  static async join(node: DataNode, self: Address, random: () => number): Promise<Topology> {
    const id = Array.from({ length: 40 }, () => Math.floor(random() * 16).toString(16)).join('');
    const room = node.presence<Address>(ROOM);
    await room.join(id, self);
    return new Topology(room, id, self);
  }

  leave(): Promise<void> {
    return this.#room.leave(this.id);
  }

  /** Sorted by their slots; this one at least. */
  async list(): Promise<readonly GatewayNode[]> {
    const there = (await this.#room.list()).map(({ id, data }) => ({ ...data!, id }));
    const all = there.length > 0 ? there : [{ ...this.#self, id: this.id }];
    const bound = (at: number): number => Math.floor((at * SLOTS) / all.length);
    return all.map(({ id, host, port }, at) => ({ id, host, port, first: bound(at), last: bound(at + 1) - 1 }));
  }
}

/** The slot of a key: CRC-16 (XMODEM) of it, or of what it has between braces. */
export function slotOf(key: Uint8Array): number {
  const open = key.indexOf(0x7b);
  const close = open < 0 ? -1 : key.indexOf(0x7d, open + 1);
  const part = close > open + 1 ? key.subarray(open + 1, close) : key;
  let crc = 0;
  for (const byte of part) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = ((crc << 1) ^ ((crc & 0x8000) === 0 ? 0 : 0x1021)) & 0xffff;
  }
  return crc % SLOTS;
}
