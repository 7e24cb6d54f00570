import type { RandomNumber } from '@quorate/patterns/base';
import type { Login } from '../auth/login.ts';
import type { Attempt } from '../connection/blocked-clients.ts';
import type { Transaction } from '../connection/transaction.ts';
import type { Client, GatewayContext } from '../context.ts';
import type { Keyspace } from '../data/keyspace.ts';
import type { Subscriptions } from '../pubsub/subscriptions.ts';
import { ErrorReply, type Reply } from '../resp/reply.ts';
import type { Costed } from '../work/cost.ts';

/** What a command can access: its client's state, and the state shared by all clients. */
export interface CommandContext extends Client {
  readonly gateway: GatewayContext;
  readonly keyspace: Keyspace;
  readonly random: RandomNumber;
  readonly subscriptions: Subscriptions;
  readonly login: Login;
  readonly transaction: Transaction;
  name: string;
  version: 2 | 3;
  /** The number of replies to suppress (`CLIENT REPLY`). */
  repliesToSkip: number;
  /** Retries `attempt` whenever one of the keys changes. Only for commands that set `blocksConnection`. */
  waitFor(keys: readonly string[], attempt: Attempt, timeoutMs: number, timeoutReply: Reply): Promise<Reply>;
  /** Delays the client's later commands until `done` settles. `onClose` is their fate if the socket closes first. */
  holdUntil(done: Promise<unknown>, onClose: 'continue' | 'drop'): void;
}

export interface Command extends Costed {
  /** The number of arguments including the name, as in Redis. A negative number is a minimum. */
  readonly arity: number;
  /** Whether the command runs immediately between `MULTI` and `EXEC` instead of being queued. */
  readonly runsInMulti?: boolean;
  /** Whether the command only replies with an error. `COMMAND` omits such commands. */
  readonly isUnsupported?: boolean;
  /** Whether these arguments need consensus, so that the command fails on any but consistent keys. */
  needsCore?(args: readonly Uint8Array[]): boolean;
  /** Whether the command is allowed before authentication. */
  readonly allowsAnonymous?: boolean;
  /** Whether the client's later commands wait until this one has finished. */
  readonly blocksConnection?: boolean;
  /** Whether the command slices its own work, so that its cost is limited only inside a transaction. */
  readonly isSliced?: boolean;
  /** Returns undefined if the command has sent its own replies. */
  run(args: readonly Uint8Array[], context: CommandContext): Reply | undefined | Promise<Reply | undefined>;
}

export type Commands = Readonly<Record<string, Command>>;

/** The start of the error for conditional writes such as `SETNX`. */
const UNCOORDINATED = 'ERR this command needs coordination, but every node accepts writes independently: ';
const LOCK_HINT = 'use a cluster lock (quorate lock, etcdctl lock)';
export const NEEDS_COORDINATION: string = UNCOORDINATED + LOCK_HINT;

/** The same error for string commands, which also suggests consistent keys. */
export const needsCoordination = ({ gateway }: CommandContext): ErrorReply =>
  new ErrorReply(UNCOORDINATED + consistentKeyHint(gateway) + LOCK_HINT);

/** Returns advice to use a consistent key, or nothing if there are no consistent prefixes. */
export function consistentKeyHint({ consistent }: GatewayContext): string {
  return consistent === undefined ? '' : `start the key with '${consistent.prefixes[0]}', or `;
}

/** Returns the same context with another keyspace. */
export const withKeyspace = (context: CommandContext, keyspace: Keyspace): CommandContext =>
  Object.create(context, { keyspace: { value: keyspace } });

/** Throws if the number of arguments is wrong. */
export function checkArity({ arity }: Command, name: string, { length }: readonly Uint8Array[]): void {
  if (arity < 0 ? length + 1 < -arity : length + 1 !== arity)
    throw new ErrorReply(`ERR wrong number of arguments for '${name.toLowerCase()}' command`);
}

/** Defines a Redis command that always fails with the given explanation. */
export const unsupported = (arity: number, why: string): Command => ({
  arity,
  isUnsupported: true,
  run: () => new ErrorReply(why),
});

export const syntaxError = (): ErrorReply => new ErrorReply('ERR syntax error');
