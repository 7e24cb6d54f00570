import type { RandomNumber } from '@quorate/patterns/base';
import type { Login } from '../auth/login.ts';
import type { Attempt } from '../connection/blocked-clients.ts';
import type { Transaction } from '../connection/transaction.ts';
import type { Client, Port } from '../context.ts';
import type { Keyspace } from '../data/keyspace.ts';
import type { Subscriptions } from '../pubsub/subscriptions.ts';
import { Refusal, type Reply } from '../resp/reply.ts';

/** What a command can reach: who has sent it, and what he shares with others. */
export interface Caller extends Client {
  readonly port: Port;
  readonly keyspace: Keyspace;
  readonly random: RandomNumber;
  readonly subscriptions: Subscriptions;
  readonly login: Login;
  readonly transaction: Transaction;
  name: string;
  version: 2 | 3;
  /** So many answers are not sent. */
  muted: number;
  /** What `attempt` finds as soon as one of the keys changes. Only for commands that are awaited. */
  waitFor(keys: readonly string[], attempt: Attempt, timeoutMs: number, otherwise: Reply): Promise<Reply>;
}

export interface Command {
  /** As Redis counts: with the name; at least so many when below 0. */
  readonly arity: number;
  /** Also between `MULTI` and `EXEC`. */
  readonly isImmediate?: boolean;
  /** It says why it cannot be had here: `COMMAND` leaves it out. */
  readonly isRefused?: boolean;
  /** With these arguments somebody must decide: but for keys of the core it says why it cannot be had, and does nothing. */
  needsCore?(args: readonly Uint8Array[]): boolean;
  /** For those too who have not said who they are. */
  readonly isOpen?: boolean;
  /** What the client says next waits until it is done. */
  readonly isAwaited?: boolean;
  /** Undefined: it has answered by itself. */
  run(args: readonly Uint8Array[], caller: Caller): Reply | undefined | Promise<Reply | undefined>;
}

export type Commands = Readonly<Record<string, Command>>;

/** Of a key that only one may take. */
const UNDECIDED = 'ERR who comes first cannot be decided where every node answers by itself: ';
const LOCK = 'use a lock of the cluster (quorate lock, etcdctl lock)';
export const NOT_ALONE: string = UNDECIDED + LOCK;

/** The same of a text, which may be had where the core decides. */
export const notAlone = ({ port }: Caller): Refusal => new Refusal(UNDECIDED + beginWith(port) + LOCK);

/** Where the core decides, if it does. */
export function beginWith({ consistent }: Port): string {
  return consistent === undefined ? '' : `begin the key with '${consistent.prefixes[0]}', or `;
}

/** The same client, with other keys before him. */
export const withKeys = (caller: Caller, keyspace: Keyspace): Caller =>
  Object.create(caller, { keyspace: { value: keyspace } });

/** Throws when there are too few arguments, or too many. `name`: as it was given. */
export function checkCount({ arity }: Command, name: string, { length }: readonly Uint8Array[]): void {
  if (arity < 0 ? length + 1 < -arity : length + 1 !== arity)
    throw new Refusal(`ERR wrong number of arguments for '${name.toLowerCase()}' command`);
}

/** A command that Redis has, and why it cannot be had here. */
export const refusal = (arity: number, why: string): Command => ({
  arity,
  isRefused: true,
  run: () => new Refusal(why),
});

export const syntaxError = (): Refusal => new Refusal('ERR syntax error');
