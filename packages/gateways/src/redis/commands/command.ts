import type { RandomNumber } from '@quorate/patterns/base';
import type { Login } from '../auth/login.ts';
import type { Attempt } from '../connection/blocked-clients.ts';
import type { Transaction } from '../connection/transaction.ts';
import type { Client, GatewayContext } from '../context.ts';
import type { Keyspace } from '../data/keyspace.ts';
import type { Subscriptions } from '../pubsub/subscriptions.ts';
import { ErrorReply, type Reply } from '../resp/reply.ts';

/** What a command can reach: who has sent it, and what he shares with others. */
export interface CommandContext extends Client {
  readonly gateway: GatewayContext;
  readonly keyspace: Keyspace;
  readonly random: RandomNumber;
  readonly subscriptions: Subscriptions;
  readonly login: Login;
  readonly transaction: Transaction;
  name: string;
  version: 2 | 3;
  /** So many answers are not sent. */
  repliesToSkip: number;
  /** What `attempt` finds as soon as one of the keys changes. Only for commands that are awaited. */
  waitFor(keys: readonly string[], attempt: Attempt, timeoutMs: number, otherwise: Reply): Promise<Reply>;
}

export interface Command {
  /** As Redis counts: with the name; at least so many when below 0. */
  readonly arity: number;
  /** Also between `MULTI` and `EXEC`. */
  readonly runsInMulti?: boolean;
  /** It says why it cannot be had here: `COMMAND` leaves it out. */
  readonly isUnsupported?: boolean;
  /** With these arguments somebody must decide: but for keys of the core it says why it cannot be had, and does nothing. */
  needsCore?(args: readonly Uint8Array[]): boolean;
  /** For those too who have not said who they are. */
  readonly allowsAnonymous?: boolean;
  /** What the client says next waits until it is done. */
  readonly blocksConnection?: boolean;
  /** Undefined: it has answered by itself. */
  run(args: readonly Uint8Array[], context: CommandContext): Reply | undefined | Promise<Reply | undefined>;
}

export type Commands = Readonly<Record<string, Command>>;

/** Of a key that only one may take. */
const UNDECIDED = 'ERR who comes first cannot be decided where every node answers by itself: ';
const LOCK = 'use a lock of the cluster (quorate lock, etcdctl lock)';
export const NEEDS_COORDINATION: string = UNDECIDED + LOCK;

/** The same of a text, which may be had where the core decides. */
export const needsCoordination = ({ gateway }: CommandContext): ErrorReply =>
  new ErrorReply(UNDECIDED + consistentKeyHint(gateway) + LOCK);

/** Where the core decides, if it does. */
export function consistentKeyHint({ consistent }: GatewayContext): string {
  return consistent === undefined ? '' : `begin the key with '${consistent.prefixes[0]}', or `;
}

/** The same client, with other keys before him. */
export const withKeyspace = (context: CommandContext, keyspace: Keyspace): CommandContext =>
  Object.create(context, { keyspace: { value: keyspace } });

/** Throws when there are too few arguments, or too many. `name`: as it was given. */
export function checkArity({ arity }: Command, name: string, { length }: readonly Uint8Array[]): void {
  if (arity < 0 ? length + 1 < -arity : length + 1 !== arity)
    throw new ErrorReply(`ERR wrong number of arguments for '${name.toLowerCase()}' command`);
}

/** A command that Redis has, and why it cannot be had here. */
export const unsupported = (arity: number, why: string): Command => ({
  arity,
  isUnsupported: true,
  run: () => new ErrorReply(why),
});

export const syntaxError = (): ErrorReply => new ErrorReply('ERR syntax error');
