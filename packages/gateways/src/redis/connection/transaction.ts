import { RETRY_HINTS } from '@quorate/cluster/core';
import { nextTurn } from '@quorate/env/async';
import type { Login } from '../auth/login.ts';
import { keySpecOf } from '../commands/key-specs.ts';
import type { ConsistentKeys, CoreAccess } from '../consistent/consistent-keys.ts';
import type { GatewayContext } from '../context.ts';
import type { Keyspace } from '../data/keyspace.ts';
import { ErrorReply, NULL_ARRAY, type Reply, Status, toErrorReply } from '../resp/reply.ts';
import { COST_MAX, type Costed, checkTransactionCost } from '../work/cost.ts';
import { SMALL_COMMAND_BYTES_MAX } from './limits.ts';

/** What a command returns. Undefined means that it has sent its own replies. */
export type Result = Reply | undefined | Promise<Reply | undefined>;
/** A command bound to its arguments. */
export type Run = () => Result;

/** A command that waits for `EXEC`. */
export interface QueuedCommand {
  readonly name: string;
  readonly args: readonly Uint8Array[];
  readonly command: Costed;
  /** Set if the command accesses consistent keys. */
  readonly access: CoreAccess | undefined;
  /** Runs the command on `keyspace`, or on the ordinary keys. */
  run(keyspace?: Keyspace): Result;
  /** Calls `run`, and records its outcome in the audit log as that of this command. */
  audited(run: Run): Result;
  /** Repeats the checks, because permissions may have changed since the command was queued. */
  denial(): ErrorReply | undefined;
}

const QUEUED = new Status('QUEUED');
const BYTES_MAX = 64 * 1024 * 1024;
/** The approximate memory overhead of a queued argument. */
const ARGUMENT_BYTES = 100;

type State =
  | { readonly kind: 'none' }
  | { readonly kind: 'open'; readonly queue: QueuedCommand[]; bytes: number }
  /** A command was rejected. Later ones are still answered with `QUEUED`, but `EXEC` will fail. */
  | { readonly kind: 'failed' }
  | { readonly kind: 'running' };

/**
 * One client's `MULTI` block. `EXEC` runs it without interruption by other clients of this node, and other nodes
 * receive
 * its writes together.
 */
export class Transaction {
  /** The watched consistent keys, each with its modification revision. */
  readonly watched: Map<string, number> = new Map();
  #state: State = { kind: 'none' };

  get isOpen(): boolean {
    return this.#state.kind === 'open' || this.#state.kind === 'failed';
  }

  /** Whether `EXEC` is running the commands, which must then neither block nor yield. */
  get isRunning(): boolean {
    return this.#state.kind === 'running';
  }

  get commands(): readonly QueuedCommand[] {
    return this.#state.kind === 'open' ? this.#state.queue : [];
  }

  /** The memory held by the queued commands. */
  get bytes(): number {
    return this.#state.kind === 'open' ? this.#state.bytes : 0;
  }

  /** Whether it accesses or watches consistent keys. */
  get usesCore(): boolean {
    return this.watched.size > 0 || this.commands.some(({ access }) => access !== undefined);
  }

  begin(): void {
    if (this.isOpen) throw new ErrorReply('ERR MULTI calls can not be nested');
    this.#state = { kind: 'open', queue: [], bytes: 0 };
  }

  /** Queues a command. `freeBytes` is the gateway's remaining budget for incoming commands. */
  add(queued: QueuedCommand, freeBytes: number): Reply {
    const state = this.#state;
    if (state.kind !== 'open') return QUEUED;
    state.queue.push(queued);
    state.bytes += queued.args.reduce((sum, { length }) => sum + length + ARGUMENT_BYTES, ARGUMENT_BYTES);
    if (state.queue.length > COST_MAX) throw this.#reject(`the transaction exceeds ${COST_MAX} commands: split it`);
    if (state.bytes > BYTES_MAX) throw this.#reject('the transaction exceeds 64 MB: split it');
    if (state.bytes > SMALL_COMMAND_BYTES_MAX + freeBytes)
      throw this.#reject(`the node has no room for this transaction: ${RETRY_HINTS['temporarily-unavailable']} later`);
    return QUEUED;
  }

  /** Makes the open transaction fail at `EXEC`. Does nothing outside a transaction. */
  markFailed(): void {
    if (this.isOpen) this.#state = { kind: 'failed' };
  }

  /** Ends the transaction. Throws if there is none, naming `command`. */
  discard(command: string): void {
    if (!this.isOpen) throw new ErrorReply(`ERR ${command} without MULTI`);
    this.end();
  }

  /** Forgets the queued commands and the watched keys. */
  end(): void {
    this.#state = { kind: 'none' };
    this.watched.clear();
  }

  /** Runs the queued commands, and resolves with their replies. */
  async execute(gateway: GatewayContext, login: Login): Promise<Reply> {
    const { usesCore, commands: queue } = this;
    const { consistent } = gateway;
    const hasFailed = this.#state.kind === 'failed';
    const watched = new Map(this.watched);
    this.discard('EXEC');
    if (hasFailed) throw new ErrorReply('EXECABORT Transaction discarded because of previous errors.');
    checkTransactionCost(queue, gateway.keyspace);
    for (const each of queue) {
      const denial = each.denial();
      if (denial !== undefined) throw denial;
    }
    if (usesCore && consistent !== undefined) {
      if (queue.some(({ access, name }) => access === undefined && keySpecOf(name) !== undefined))
        throw new ErrorReply(
          `EXECABORT a transaction cannot use or watch both ${consistent.description} and other keys`,
        );
      return executeInCore(queue, watched, consistent, gateway, login);
    }
    this.#state = { kind: 'running' };
    const replies = queue.map((each) => replyOf(() => each.audited(() => each.run())));
    this.#state = { kind: 'none' };
    return Promise.all(replies);
  }

  #reject(message: string): ErrorReply {
    this.markFailed();
    return new ErrorReply(`ERR ${message}`);
  }
}

/** Commits the commands on consistent keys atomically. The others cannot be undone, so they run afterwards. */
async function executeInCore(
  queue: readonly QueuedCommand[],
  watched: ReadonlyMap<string, number>,
  consistent: ConsistentKeys,
  gateway: GatewayContext,
  login: Login,
): Promise<Reply> {
  const inCore = queue.filter(({ access }) => access !== undefined);
  const replies = await consistent
    .run(combinedAccess(inCore, watched), login, async (view) => {
      const results: Reply[] = [];
      for (const [at, each] of inCore.entries()) {
        // Each script has a budget of its own. The view is private, so other clients can run in between.
        if (at > 0 && each.name.startsWith('EVAL')) await nextTurn(gateway.env);
        results.push(await replyOf(() => view.withRollback(() => each.run(view.keyspace))));
      }
      return results;
    })
    .catch(async (error: unknown) => {
      await Promise.all(inCore.map((each) => replyOf(() => each.audited(() => Promise.reject(error)))));
      throw error;
    });
  if (replies === NULL_ARRAY) return NULL_ARRAY;
  const remaining = [...(replies as readonly Reply[])];
  const runs = queue.map((each): Run => {
    if (each.access === undefined) return () => each.run();
    const reply = remaining.shift()!;
    return () => reply;
  });
  return Promise.all(queue.map((each, at) => replyOf(() => each.audited(runs[at]!))));
}

function combinedAccess(queue: readonly QueuedCommand[], watched: ReadonlyMap<string, number>): CoreAccess {
  const accesses = queue.flatMap(({ access }) => access ?? []);
  return {
    keys: [...new Set([...watched.keys(), ...accesses.flatMap(({ keys }) => keys)])],
    reads: accesses.every(({ reads }) => reads),
    needsTtl: accesses.some(({ needsTtl }) => needsTtl),
    watched,
  };
}

async function replyOf(run: Run): Promise<Reply> {
  try {
    return (await run()) ?? null;
  } catch (error) {
    return toErrorReply(error);
  }
}
