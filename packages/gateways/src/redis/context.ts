/** What the clients of one port have in common. */
import type { Audit } from '@quorate/cluster/core';
import type { DataNode } from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import type { Neighbours } from './cluster/topology.ts';
import { Waiters } from './connection/blocked-clients.ts';
import type { Consistent } from './consistent/consistent-keys.ts';
import { type Keyspace, nameOf } from './data/keyspace.ts';
import { Expiry } from './expiry/expiry.ts';
import { Channels } from './pubsub/channels.ts';
import { type Reply, Status } from './resp/reply.ts';

const ESCAPES: Readonly<Record<string, string>> = {
  '\n': 'n',
  '\r': 'r',
  '\t': 't',
  '\x07': 'a',
  '\b': 'b',
  '"': '"',
  '\\': '\\',
};

/** As `redis-cli` reads it. */
function quoted(binary: string): string {
  const escaped = (byte: string): string =>
    `\\${ESCAPES[byte] ?? `x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`}`;
  return `"${binary.replace(/[^ -~]|["\\]/g, escaped)}"`;
}

/** A connected client, as others see it. */
export interface Client {
  readonly id: number;
  readonly name: string;
  readonly user: string;
  /** `host:port` */
  readonly address: string;
  readonly version: 2 | 3;
  readonly sinceMs: number;
  readonly lastMs: number;
  readonly lastCommand: string;
  readonly counts: { readonly channel: number; readonly pattern: number };
  readonly queued: number;
  /** Commands that were run, and are not answered yet. */
  readonly owed: number;
  /** Of commands that are not done, or not complete. */
  readonly heldBytes: number;
  readonly owedBytes: number;
  tell(reply: Reply): void;
  overhear(line: Reply): void;
  leave(): void;
}

interface PortParts {
  readonly env: Env;
  readonly node: DataNode;
  readonly keyspace: Keyspace;
  readonly copies: () => number;
  readonly connectionsMax: number | undefined;
  readonly audit?: Audit | undefined;
  readonly consistent?: Consistent | undefined;
}

/** Of commands that are not done, or not complete, for all clients together. */
const HELD_BYTES_MAX = 256 * 1024 * 1024;

export class Port implements Disposable {
  readonly keyspace: Keyspace;
  /** Keys of the core. */
  readonly consistent: Consistent | undefined;
  readonly channels: Channels;
  readonly waiters: Waiters;
  readonly expiry: Expiry;
  readonly clients: Map<number, Client> = new Map();
  /** They hear of every command. */
  readonly monitors: Set<Client> = new Set();
  /** How many nodes have a write before it is answered. */
  readonly copies: () => number;
  readonly connectionsMax: number | undefined;
  readonly audit: Audit | undefined;
  readonly startedMs: number;
  readonly random: () => number;
  readonly env: Env;
  readonly node: DataNode;
  /** Known once the port is open. */
  neighbours: Neighbours | undefined;
  port = 0;
  connections = 0;
  refused = 0;
  commands = 0;
  heldBytes = 0;
  /** See `ReadAhead`. */
  aheadBytes = 0;

  constructor({ env, node, keyspace, copies, connectionsMax, audit, consistent }: PortParts) {
    const random = env.random.stream('redis');
    this.env = env;
    this.node = node;
    this.keyspace = keyspace;
    this.consistent = consistent;
    this.copies = copies;
    this.connectionsMax = connectionsMax;
    this.audit = audit;
    this.random = () => random.float();
    this.channels = new Channels(node);
    this.waiters = new Waiters(env, keyspace);
    this.expiry = new Expiry(env, keyspace, () => node.heardUntilMs());
    this.startedMs = env.clock.wall();
  }

  get nowMs(): number {
    return this.env.clock.wall();
  }

  /** For the command that somebody is sending now. */
  get freeBytes(): number {
    return Math.max(0, HELD_BYTES_MAX - this.heldBytes);
  }

  /** Tells those who watch. What says who somebody is they do not hear. */
  watched(client: Client, name: string, args: readonly Uint8Array[], { isOpen }: { readonly isOpen?: boolean }): void {
    if (isOpen === true) return;
    const words = [name, ...args.map(nameOf)].map(quoted).join(' ');
    const line = new Status(`${(this.nowMs / 1000).toFixed(6)} [0 ${client.address}] ${words}`);
    for (const monitor of [...this.monitors]) if (monitor !== client) monitor.overhear(line);
  }

  [Symbol.dispose](): void {
    this.waiters[Symbol.dispose]();
    this.expiry[Symbol.dispose]();
  }
}
