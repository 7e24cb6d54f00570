/** The addresses of all Redis gateways, for cluster clients. Each gateway is registered in a presence room. */

import type { DataNode, Presence } from '@quorate/cluster/store';
import type { Address } from '@quorate/env';
import type { GatewayRoster } from './gateway-roster.ts';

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

/** A gateway's entry in the room. */
interface Entry extends Address {
  /** The address of its data node. Release 0.1 omits it, and does not take part in pop ownership. */
  readonly member?: string;
}

export class Topology {
  readonly id: string;
  readonly #self: Address;
  readonly #room: Presence<Entry>;
  readonly #changes: AsyncIterableIterator<unknown>;

  private constructor(room: Presence<Entry>, id: string, self: Address) {
    this.#room = room;
    this.id = id;
    this.#self = self;
    this.#changes = room[Symbol.asyncIterator]();
  }

  /** Returns the data addresses of the live gateways. */
  static async members(node: DataNode): Promise<Set<string>> {
    return new Set((await node.presence<Entry>(ROOM).list()).flatMap(({ data }) => data?.member ?? []));
  }

  /** Registers this gateway, and keeps `roster` informed of the others. */
  static async join(node: DataNode, self: Address, random: () => number, roster: GatewayRoster): Promise<Topology> {
    const id = Array.from({ length: 40 }, () => Math.floor(random() * 16).toString(16)).join('');
    const room = node.presence<Entry>(ROOM);
    await room.join(id, { ...self, member: node.address });
    const topology = new Topology(room, id, self);
    const follow = async (): Promise<void> => {
      for await (const _ of topology.#changes) roster.setPresent(await Topology.members(node));
    };
    // The feed fails only if the node stops before the gateway.
    follow().catch(() => {});
    return topology;
  }

  async leave(): Promise<void> {
    await this.#changes.return?.();
    await this.#room.leave(this.id);
  }

  /** Returns the gateways in slot order. The list is never empty. */
  async list(): Promise<readonly GatewayNode[]> {
    const live = (await this.#room.list()).map(({ id, data }) => ({ ...data!, id }));
    const all = live.length > 0 ? live : [{ ...this.#self, id: this.id }];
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
