/** Takes one client's commands from words to replies: waits for preconditions, validates, routes and runs them. */
import { RETRY_HINTS } from '@quorate/cluster/core';
import { AuditTrail } from '../auth/audit-trail.ts';
import { type Command, type CommandContext, checkArity, withKeyspace } from '../commands/command.ts';
import { hasDestructiveRead, isDestructiveRead } from '../commands/destructive-reads.ts';
import { extractKeys, keySpecOf } from '../commands/key-specs.ts';
import { commands } from '../commands/table.ts';
import type { CoreAccess } from '../consistent/consistent-keys.ts';
import { type Keyspace, toBinary } from '../data/keyspace.ts';
import { ExpiryGuard } from '../expiry/expiry-guard.ts';
import { ErrorReply, isPending, type Reply } from '../resp/reply.ts';
import { checkCost } from '../work/cost.ts';
import { prepareLargeValues } from '../work/large-values.ts';
import type { Attempt } from './blocked-clients.ts';
import type { ClientState } from './client-state.ts';
import type { Result, Run } from './transaction.ts';

/** The commands that a RESP2 subscriber may send. Other replies could not be told apart from messages. */
const WHILE_SUBSCRIBED = /^(P?(UN)?SUBSCRIBE|PING|QUIT|RESET)$/;
/** These send one reply per channel, which does not fit into the reply of `EXEC`. */
const NOT_IN_TRANSACTION = /^P?(UN)?SUBSCRIBE$/;

/** Keys would appear to be missing, and a delete would not remove them. Clients retry on the `LOADING` code. */
const LOADING = 'LOADING this node started without its data and is receiving it from the other nodes';
const NO_OWNERSHIP = `this command removes what it reads, which needs a majority of the Redis nodes: nothing was changed, ${RETRY_HINTS['temporarily-unavailable']}`;

/** `PING` is included because readiness probes use it. */
const needsData = (name: string): boolean => keySpecOf(name) !== undefined || /^(FLUSH|PING)/.test(name);

/** The longest name whose bytes fit into a safe integer. */
const SHORT_NAME_BYTES = 6;

export interface Request {
  /** The command name as the client sent it. */
  readonly rawName: string;
  /** The name in upper case. */
  readonly name: string;
  readonly args: readonly Uint8Array[];
  /** Set by `prepare` if the command needs pop ownership and cannot have it. */
  lacksOwnership: boolean;
}

export function toRequest(words: readonly Uint8Array[]): Request {
  const word = words[0]!;
  const known = word.length > SHORT_NAME_BYTES ? undefined : SHORT_NAMES.get(packName(word));
  const rawName = known?.[0] ?? toBinary(word);
  return { rawName, name: known?.[1] ?? rawName.toUpperCase(), args: words.slice(1), lacksOwnership: false };
}

function packName(word: Uint8Array): number {
  let packed = 1;
  for (let at = 0; at < word.length; at++) packed = packed * 256 + word[at]!;
  return packed;
}

/**
 * Short command names in upper and lower case, by their bytes as a number. A new string for each command would have to
 * be hashed and interned before it could be looked up.
 */
const SHORT_NAMES: ReadonlyMap<number, readonly [rawName: string, name: string]> = new Map(
  Object.keys(commands)
    .filter(({ length }) => length <= SHORT_NAME_BYTES)
    .flatMap((name) => [name, name.toLowerCase()].map((raw) => [packName(Buffer.from(raw)), [raw, name]] as const)),
);

export class Dispatcher {
  readonly #client: ClientState;
  readonly #audit: AuditTrail | undefined;
  readonly #expiryGuard: ExpiryGuard;
  /** Set while `run` is on the stack. */
  #current: Request | undefined;

  constructor(client: ClientState, host: string) {
    const { gateway, login } = client;
    this.#client = client;
    this.#audit = gateway.audit && new AuditTrail(gateway.audit, host, login);
    this.#expiryGuard = new ExpiryGuard(gateway);
  }

  /**
   * Returns a promise if the request cannot run yet. Call it again afterwards, and `run` as soon as it returns nothing.
   */
  prepare(request: Request): Promise<unknown> | undefined {
    const { name, args } = request;
    const { gateway, transaction, login } = this.#client;
    const caughtUp = this.#expiryGuard.waitBefore(name, args);
    if (caughtUp !== undefined || login.denial !== undefined) return caughtUp;
    if (transaction.isOpen && name !== 'EXEC') return undefined;
    if (gateway.keyspace.hasLargeValues) {
      const prepared = prepareLargeValues(gateway, transaction.isOpen ? transaction.commands : [request]);
      if (prepared !== undefined) return prepared;
    }
    const { ownership } = gateway;
    const pops = transaction.isOpen
      ? !transaction.usesCore && hasDestructiveRead(transaction.commands)
      : isDestructiveRead(name, args);
    if (!pops || ownership.isHeld) return undefined;
    // With nothing to remove, no other node needs to be asked. Consistent keys are never in this keyspace.
    const exists = (key: Uint8Array): boolean => gateway.keyspace.has(toBinary(key));
    if (!transaction.isOpen && !extractKeys(keySpecOf(name)!, args).some(exists)) return undefined;
    request.lacksOwnership = ownership.isUnavailable;
    return request.lacksOwnership ? undefined : ownership.acquire();
  }

  /** Runs the request, or queues it in the open transaction. Throws `ErrorReply` if it is rejected. */
  run(request: Request): Result {
    const client = this.#client;
    const { gateway, transaction } = client;
    gateway.commands += 1;
    client.lastCommandAtMs = client.keyspace.nowMs;
    client.lastCommand = request.name;
    let command: Command;
    let access: CoreAccess | undefined;
    try {
      command = this.#validate(request);
      if (gateway.monitors.size > 0) gateway.notifyMonitors(client, request.rawName, request.args, command);
      access = gateway.consistent?.accessOf(request.name, request.args);
    } catch (error) {
      transaction.markFailed();
      throw error;
    }
    if (transaction.isOpen && command.runsInMulti !== true) {
      const isUnsupported =
        command.isUnsupported === true || (access === undefined && command.needsCore?.(request.args) === true);
      if (!isUnsupported) return this.#enqueue(request, command, access);
      // Running it produces the error that explains why.
      transaction.markFailed();
    }
    if (command.isSliced !== true || access !== undefined)
      checkCost(request.name, command, request.args, client.keyspace);
    // `EXEC` ends the transaction, so this must be read first.
    const usesCore = access !== undefined || (request.name === 'EXEC' && transaction.usesCore);
    this.#current = request;
    try {
      const reply = this.#execute(request, command, access);
      if ((usesCore || command.blocksConnection === true) && isPending(reply)) client.holdUntil(reply, 'drop');
      return reply;
    } finally {
      this.#current = undefined;
    }
  }

  /** Wraps the attempt of the running blocking command in the checks that must be repeated when it is retried. */
  guardAttempt(keys: readonly string[], attempt: Attempt): Attempt {
    const { name, args } = this.#current!;
    return (among) => {
      const denial = this.#client.login.checkCommand(name, args);
      if (denial !== undefined) return Promise.reject(denial);
      return this.#expiryGuard.defers(name, args, keys) ? undefined : attempt(among);
    };
  }

  #validate({ rawName, name, args, lacksOwnership }: Request): Command {
    const { gateway, login, transaction, subscriptions, version } = this.#client;
    const command = commands[name];
    if (command === undefined) throw new ErrorReply(`ERR unknown command '${rawName.slice(0, 128)}'`);
    checkArity(command, rawName, args);
    const denial = command.allowsAnonymous === true ? undefined : login.checkCommand(name, args);
    if (denial !== undefined) {
      this.#audit?.refused(name, args, denial);
      // Otherwise the client's next `AUTH` would be queued.
      if (name === 'EXEC' || name === 'DISCARD') transaction.end();
      throw denial;
    }
    if (gateway.node.isFilling && needsData(name)) throw new ErrorReply(LOADING);
    this.#expiryGuard.check();
    if (version === 2 && subscriptions.count > 0 && !WHILE_SUBSCRIBED.test(name))
      throw new ErrorReply(
        `ERR Can't execute '${rawName.toLowerCase()}' while subscribed: use RESP3, or another connection`,
      );
    if (lacksOwnership) {
      if (name === 'EXEC') transaction.end();
      throw new ErrorReply(`${name === 'EXEC' ? 'EXECABORT' : 'ERR'} ${NO_OWNERSHIP}`);
    }
    if (!transaction.isOpen) return command;
    // The reply of `EXEC` is encoded in a single protocol version.
    const changesVersion = name === 'HELLO' && args.length > 0 && toBinary(args[0]!) !== String(version);
    if (changesVersion || NOT_IN_TRANSACTION.test(name))
      throw new ErrorReply('ERR Command not allowed inside a transaction');
    return command;
  }

  #execute({ name, args }: Request, command: Command, access: CoreAccess | undefined): Result {
    const client = this.#client;
    const run: Run =
      access === undefined
        ? () => command.run(args, client)
        : () =>
            client.gateway.consistent!.run(access, client.login, ({ keyspace }) =>
              command.run(args, withKeyspace(client, keyspace)),
            );
    return this.#audit === undefined ? run() : this.#audit.run(name, args, run);
  }

  #enqueue({ name, args }: Request, command: Command, access: CoreAccess | undefined): Reply {
    const [client, audit] = [this.#client, this.#audit];
    const contextFor = (keyspace?: Keyspace): CommandContext =>
      keyspace === undefined ? client : withKeyspace(client, keyspace);
    return client.transaction.add(
      {
        name,
        args,
        command,
        access,
        run: (keyspace) => client.keyspace.trackReply(command.run(args, contextFor(keyspace))),
        audited: (run) => (audit === undefined ? run() : audit.run(name, args, run)),
        denial: () => {
          const denial = command.allowsAnonymous === true ? undefined : client.login.checkCommand(name, args);
          if (denial !== undefined) audit?.refused(name, args, denial);
          return denial ?? this.#expiryGuard.checkCommand(name, args);
        },
      },
      client.gateway.freeBytes,
    );
  }
}
