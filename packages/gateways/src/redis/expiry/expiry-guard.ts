/**
 * Delays writes to expired keys while this node is catching up.
 *
 * Such a write deletes the old value on all nodes, but this node may have missed an extension of the TTL. The write
 * waits until the node has caught up, and fails if that takes too long.
 */
import { RETRY_HINTS } from '@quorate/cluster/core';
import { extractKeys, keySpecOf } from '../commands/key-specs.ts';
import type { GatewayContext } from '../context.ts';
import { toBinary } from '../data/keyspace.ts';
import { ErrorReply } from '../resp/reply.ts';
import { waitWhile } from '../timing.ts';

/**
 * The code is not `LOADING`, because clients would then resend their whole pipeline, including commands that have run.
 */
const CATCHING_UP = `ERR this node is catching up and cannot tell yet whether the key has expired: ${RETRY_HINTS['temporarily-unavailable']}`;
/** Commands that replace the whole value, whether or not it has expired. */
const REPLACING = /^(DEL|UNLINK|M?SET|P?SETEX)$/;
const READS_OLD_VALUE = /^(XX|GET|KEEPTTL)$/i;

/** Each connection has its own guard. */
export class ExpiryGuard {
  readonly #gateway: GatewayContext;
  /** A pipeline waits once, not once per command. */
  #hasWaited = false;
  #isUncertain = false;
  /** The keys of a blocked command that must be retried after catching up. */
  #deferredKeys: readonly string[] | undefined;

  constructor(gateway: GatewayContext) {
    this.#gateway = gateway;
  }

  /** Returns a promise if the next command must wait. */
  waitBefore(name: string, args: readonly Uint8Array[]): Promise<void> | undefined {
    const { env, node } = this.#gateway;
    const { isBehind } = node;
    this.#hasWaited &&= isBehind;
    this.#isUncertain = isBehind && this.#writesExpiredKey(name, args);
    if (!this.#isUncertain || this.#hasWaited) return undefined;
    return waitWhile(env, () => node.isBehind).then(() => {
      this.#hasWaited = true;
    });
  }

  /** Throws if the node did not catch up in time for the command last passed to `waitBefore`. */
  check(): void {
    if (this.#isUncertain) throw new ErrorReply(CATCHING_UP);
  }

  /** Checks a command that runs later than it arrived, such as one in a transaction. */
  checkCommand(name: string, args: readonly Uint8Array[]): ErrorReply | undefined {
    return this.#gateway.node.isBehind && this.#writesExpiredKey(name, args) ? new ErrorReply(CATCHING_UP) : undefined;
  }

  /** Returns whether a command that is blocked on `keys` must stay blocked, and schedules its retry. */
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
