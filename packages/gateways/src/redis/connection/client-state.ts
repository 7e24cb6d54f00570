import type { RandomNumber } from '@quorate/patterns/base';
import type { Login } from '../auth/login.ts';
import { type Permission, patternPermission } from '../auth/permissions.ts';
import type { CommandContext } from '../commands/command.ts';
import type { Client, GatewayContext } from '../context.ts';
import { type Keyspace, textToBinary } from '../data/keyspace.ts';
import type { SubscriptionKind } from '../pubsub/channels.ts';
import { Subscriptions } from '../pubsub/subscriptions.ts';
import type { Reply } from '../resp/reply.ts';
import type { Attempt } from './blocked-clients.ts';
import { Transaction } from './transaction.ts';

/** What commands need from the session that runs them. */
export type SessionControl = Pick<
  CommandContext,
  'pendingReplies' | 'inputBytes' | 'outputBytes' | 'push' | 'disconnect' | 'waitFor' | 'holdUntil'
>;

export interface ClientIdentity {
  readonly id: number;
  /** `host:port` */
  readonly address: string;
  readonly login: Login;
}

/** The state of one client that commands read and change. */
export class ClientState implements CommandContext {
  readonly id: number;
  readonly address: string;
  readonly login: Login;
  readonly gateway: GatewayContext;
  readonly keyspace: Keyspace;
  readonly subscriptions: Subscriptions;
  readonly transaction: Transaction = new Transaction();
  readonly connectedAtMs: number;
  lastCommandAtMs: number;
  lastCommand = '';
  name = '';
  version: 2 | 3 = 2;
  repliesToSkip = 0;
  readonly #session: SessionControl;

  constructor(gateway: GatewayContext, session: SessionControl, { id, address, login }: ClientIdentity) {
    this.id = id;
    this.address = address;
    this.login = login;
    this.gateway = gateway;
    this.keyspace = gateway.keyspace;
    this.subscriptions = new Subscriptions(gateway.channels, this);
    this.connectedAtMs = gateway.nowMs;
    this.lastCommandAtMs = this.connectedAtMs;
    this.#session = session;
  }

  get random(): RandomNumber {
    return this.gateway.random;
  }
  get user(): string {
    return textToBinary(this.login.name);
  }
  get counts(): Client['counts'] {
    return { channel: this.subscriptions.countOf('channel'), pattern: this.subscriptions.countOf('pattern') };
  }
  get pendingReplies(): number {
    return this.#session.pendingReplies;
  }
  get inputBytes(): number {
    return this.#session.inputBytes;
  }
  get outputBytes(): number {
    return this.#session.outputBytes;
  }

  push(reply: Reply): void {
    if (this.login.denial === undefined) this.#session.push(reply);
    else this.disconnect();
  }

  /** Sends another client's command to this monitor, or disconnects it if it has lost the permission. */
  sendMonitorLine(line: Reply): void {
    if (this.login.checkCommand('MONITOR', []) === undefined) this.push(line);
    else this.disconnect();
  }

  /** Sends a pub/sub message, or disconnects the client if it has lost the permission. */
  sendMessage(kind: SubscriptionKind, name: string, message: Reply): void {
    const permission: Permission =
      kind === 'pattern' ? patternPermission(name) : { access: 'read', name, isPrefix: false };
    if (this.login.checkPermissions([permission]) === undefined) this.push(message);
    else this.disconnect();
  }

  disconnect(): void {
    this.#session.disconnect();
  }

  waitFor(keys: readonly string[], attempt: Attempt, timeoutMs: number, timeoutReply: Reply): Promise<Reply> {
    return this.#session.waitFor(keys, attempt, timeoutMs, timeoutReply);
  }

  holdUntil(done: Promise<unknown>, onClose: 'continue' | 'drop'): void {
    this.#session.holdUntil(done, onClose);
  }
}
