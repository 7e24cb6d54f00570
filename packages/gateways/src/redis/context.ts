/** What the clients of one port have in common. */
import type { Audit } from '@quorate/cluster/core';
import type { DataNode } from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import type { Topology } from './cluster/topology.ts';
import { BlockedClients } from './connection/blocked-clients.ts';
import type { ConsistentKeys } from './consistent/consistent-keys.ts';
import { type Keyspace, toBinary } from './data/keyspace.ts';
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
  readonly connectedAtMs: number;
  readonly lastCommandAtMs: number;
  readonly lastCommand: string;
  readonly counts: { readonly channel: number; readonly pattern: number };
  readonly queued: number;
  /** Commands that were run, and are not answered yet. */
  readonly pendingReplies: number;
  /** Of commands that are not done, or not complete. */
  readonly inputBytes: number;
  readonly outputBytes: number;
  push(reply: Reply): void;
  sendMonitorLine(line: Reply): void;
  disconnect(): void;
}

interface GatewayContextOptions {
  readonly env: Env;
  readonly node: DataNode;
  readonly keyspace: Keyspace;
  readonly copies: () => number;
  readonly connectionsMax: number | undefined;
  readonly audit?: Audit | undefined;
  readonly consistent?: ConsistentKeys | undefined;
}

/** Of commands that are not done, or not complete, for all clients together. */
const HELD_BYTES_MAX = 256 * 1024 * 1024;

export class GatewayContext implements Disposable {
  readonly keyspace: Keyspace;
  /** Keys of the core. */
  readonly consistent: ConsistentKeys | undefined;
  readonly channels: Channels;
  readonly blocked: BlockedClients;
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
  topology: Topology | undefined;
  port = 0;
  connections = 0;
  refused = 0;
  commands = 0;
  inputBytes = 0;
  /** See `ReadAhead`. */
  readAheadBytes = 0;

  constructor({ env, node, keyspace, copies, connectionsMax, audit, consistent }: GatewayContextOptions) {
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
    this.blocked = new BlockedClients(env, keyspace);
    this.expiry = new Expiry(env, keyspace, () => node.heardUntilMs());
    this.startedMs = env.clock.wall();
  }

  get nowMs(): number {
    return this.env.clock.wall();
  }

  /** For the command that somebody is sending now. */
  get freeBytes(): number {
    return Math.max(0, HELD_BYTES_MAX - this.inputBytes);
  }

  /** Tells those who watch. What says who somebody is they do not hear. */
  notifyMonitors(
    client: Client,
    name: string,
    args: readonly Uint8Array[],
    { allowsAnonymous }: { readonly allowsAnonymous?: boolean },
  ): void {
    if (allowsAnonymous === true) return;
    const words = [name, ...args.map(toBinary)].map(quoted).join(' ');
    const line = new Status(`${(this.nowMs / 1000).toFixed(6)} [0 ${client.address}] ${words}`);
    for (const monitor of [...this.monitors]) if (monitor !== client) monitor.sendMonitorLine(line);
  }

  [Symbol.dispose](): void {
    this.blocked[Symbol.dispose]();
    this.expiry[Symbol.dispose]();
  }
}
