/**
 * A write to a key that has expired takes away what that was, at all nodes. One that has been away may not know yet that the key has got a later end: so while it catches up, such
 * a write waits, and is refused when that takes long.
 */
import { RETRY_HINTS } from '@quorate/cluster/core';
import { extractKeys, keySpecOf } from '../commands/key-specs.ts';
import { waitWhile } from '../connection/wait-while.ts';
import type { GatewayContext } from '../context.ts';
import { toBinary } from '../data/keyspace.ts';
import { ErrorReply } from '../resp/reply.ts';

/** Not `LOADING`, for which clients send their whole pipeline again: the commands beside it have been run. */
const CATCHING_UP = `ERR this node is catching up, and cannot tell yet whether that key has expired: ${RETRY_HINTS['temporarily-unavailable']}`;
/** They leave nothing of what a key was, expired or not. */
const REPLACING = /^(DEL|UNLINK|M?SET|P?SETEX)$/;
const READS_OLD_VALUE = /^(XX|GET|KEEPTTL)$/i;

/** Of one client. */
export class ExpiryGuard {
  readonly #gateway: GatewayContext;
  /** Once, and not for each command of a pipeline. */
  #hasWaited = false;
  #isUncertain = false;
  /** The keys of a command that waits, and is to try again. */
  #deferredKeys: readonly string[] | undefined;

  constructor(gateway: GatewayContext) {
    this.#gateway = gateway;
  }

  /** For the next command: what it is to wait for, if anything. */
  waitBefore(command: readonly Uint8Array[]): Promise<void> | undefined {
    const { env, node } = this.#gateway;
    const { isBehind } = node;
    this.#hasWaited &&= isBehind;
    this.#isUncertain = isBehind && this.#writesExpiredKey(toBinary(command[0]!).toUpperCase(), command.slice(1));
    if (!this.#isUncertain || this.#hasWaited) return undefined;
    return waitWhile(env, () => node.isBehind).then(() => {
      this.#hasWaited = true;
    });
  }

  /** Throws when the wait was in vain. */
  check(): void {
    if (this.#isUncertain) throw new ErrorReply(CATCHING_UP);
  }

  /** For a command of a transaction, which is run later than it came. */
  checkCommand(name: string, args: readonly Uint8Array[]): ErrorReply | undefined {
    return this.#gateway.node.isBehind && this.#writesExpiredKey(name, args) ? new ErrorReply(CATCHING_UP) : undefined;
  }

  /** For a command that waits for `keys`: whether it is to go on waiting for now. */
  defers(name: string, args: readonly Uint8Array[], keys: readonly string[]): boolean {
    if (this.checkCommand(name, args) === undefined) return false;
    if (this.#deferredKeys === undefined) void this.#retryLater();
    this.#deferredKeys = keys;
    return true;
  }

  async #retryLater(): Promise<void> {
    const { env, node, blocked } = this.#gateway;
    await waitWhile(env, () => node.isBehind);
    for (const key of this.#deferredKeys!) blocked.markReady(key);
    this.#deferredKeys = undefined;
  }

  #writesExpiredKey(name: string, args: readonly Uint8Array[]): boolean {
    const { keyspace } = this.#gateway;
    const spec = keySpecOf(name);
    const readsOldValue = name === 'SET' && args.slice(2).some((option) => READS_OLD_VALUE.test(toBinary(option)));
    if (spec === undefined || spec.reads || (REPLACING.test(name) && !readsOldValue)) return false;
    const isExpired = (key: Uint8Array): boolean =>
      (keyspace.read(toBinary(key)).expiresAt ?? Number.POSITIVE_INFINITY) <= keyspace.nowMs;
    return extractKeys(spec, args).some(isExpired);
  }
}
