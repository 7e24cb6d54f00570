/** The addresses of all Redis gateways, for cluster clients. Each gateway is registered in a presence room. */
import type { DataNode, Presence } from '@quorate/cluster/store';
import type { Address } from '@quorate/env';

const ROOM = 'quorate/redis';
export const SLOTS = 16_384;

export interface GatewayNode extends Address {
  /** 40 hexadecimal digits. */
  readonly id: string;
  /**
   * The node's range of hash slots. Every node serves every key, but cluster clients need one owner per slot, so the
   * slots are divided evenly.
   */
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

  /** Returns the gateways in slot order. The list is never empty. */
  async list(): Promise<readonly GatewayNode[]> {
    const there = (await this.#room.list()).map(({ id, data }) => ({ ...data!, id }));
    const all = there.length > 0 ? there : [{ ...this.#self, id: this.id }];
    const bound = (at: number): number => Math.floor((at * SLOTS) / all.length);
    return all.map(({ id, host, port }, at) => ({ id, host, port, first: bound(at), last: bound(at + 1) - 1 }));
  }
}

/** Returns the hash slot of a key: the CRC-16 (XMODEM) of its `{hash tag}`, or of the whole key if it has none. */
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
