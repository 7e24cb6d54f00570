/** The state that all clients of one gateway share. */

import type { Audit } from '@quorate/cluster/core';
import type { DataNode } from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import { PopOwnership } from './cluster/pop-ownership.ts';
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

/** Quotes and escapes an argument as `MONITOR` does in Redis. */
function quoted(binary: string): string {
  const escaped = (byte: string): string =>
    `\\${ESCAPES[byte] ?? `x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`}`;
  return `"${binary.replace(/[^ -~]|["\\]/g, escaped)}"`;
}

/** Escaping is slow, so `MONITOR` shows only this much of a command. */
const MONITORED_BYTES_MAX = 256 * 1024;
/** What quoting an argument costs, expressed in bytes. */
const MONITORED_ARGUMENT_BYTES = 16;

function monitored(args: readonly Uint8Array[]): string[] {
  const words: string[] = [];
  let remaining = MONITORED_BYTES_MAX;
  for (const arg of args) {
    words.push(toBinary(arg.subarray(0, remaining)));
    remaining -= arg.length + MONITORED_ARGUMENT_BYTES;
    if (remaining <= 0) return [...words, '...'];
  }
  return words;
}

/** The view of a connection that other clients' commands have. */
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
  /** The number of commands that have run but whose replies are not sent yet. */
  readonly pendingReplies: number;
  /** The size of queued and partly received commands. */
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

/** Limits the queued and partly received commands of all clients together. */
const INPUT_BYTES_MAX = 256 * 1024 * 1024;

export class GatewayContext implements Disposable {
  readonly keyspace: Keyspace;
  /** Undefined if no keys are stored in the core. */
  readonly consistent: ConsistentKeys | undefined;
  readonly channels: Channels;
  readonly ownership: PopOwnership;
  readonly blocked: BlockedClients;
  readonly expiry: Expiry;
  readonly clients: Map<number, Client> = new Map();
  /** The clients that have sent `MONITOR`. */
  readonly monitors: Set<Client> = new Set();
  /** How many nodes must store a write before it is acknowledged. */
  readonly copies: () => number;
  readonly connectionsMax: number | undefined;
  readonly audit: Audit | undefined;
  readonly startedMs: number;
  readonly random: () => number;
  readonly env: Env;
  readonly node: DataNode;
  /** Set once the gateway is listening. */
  topology: Topology | undefined;
  port = 0;
  connections = 0;
  refused = 0;
  commands = 0;
  inputBytes = 0;
  /** The total size of all `ReadAhead` buffers. */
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
    this.ownership = new PopOwnership(env, node, copies);
    this.blocked = new BlockedClients(env, keyspace, this.ownership);
    this.expiry = new Expiry(env, keyspace, () => node.heardUntilMs());
    this.startedMs = env.clock.wall();
  }

  get nowMs(): number {
    return this.env.clock.wall();
  }

  /** The remaining budget for incoming commands. */
  get freeBytes(): number {
    return Math.max(0, INPUT_BYTES_MAX - this.inputBytes);
  }

  /** Sends a command to the monitors. Commands that can contain a password are skipped. */
  notifyMonitors(
    client: Client,
    name: string,
    args: readonly Uint8Array[],
    { allowsAnonymous }: { readonly allowsAnonymous?: boolean },
  ): void {
    if (allowsAnonymous === true) return;
    const words = [name, ...monitored(args)].map(quoted).join(' ');
    const line = new Status(`${(this.nowMs / 1000).toFixed(6)} [0 ${client.address}] ${words}`);
    for (const monitor of [...this.monitors]) if (monitor !== client) monitor.sendMonitorLine(line);
  }

  [Symbol.dispose](): void {
    this.blocked[Symbol.dispose]();
    this.expiry[Symbol.dispose]();
  }
}
