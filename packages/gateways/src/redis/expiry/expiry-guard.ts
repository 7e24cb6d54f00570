/**
 * A write to a key that has expired takes away what that was, at all nodes. One that has been away may not know yet that the key has got a later end: so while it catches up, such
 * a write waits, and is refused when that takes long.
 */
import { RETRY_HINTS } from '@quorate/cluster/core';
import { keySpecOf, keysAmong } from '../commands/key-specs.ts';
import { whileLoading } from '../connection/wait-while.ts';
import type { Port } from '../context.ts';
import { nameOf } from '../data/keyspace.ts';
import { Refusal } from '../resp/reply.ts';

/** Not `LOADING`, for which clients send their whole pipeline again: the commands beside it have been run. */
const UNSURE = `ERR this node is catching up, and cannot tell yet whether that key has expired: ${RETRY_HINTS['temporarily-unavailable']}`;
/** They leave nothing of what a key was, expired or not. */
const REPLACING = /^(DEL|UNLINK|M?SET|P?SETEX)$/;
const LOOKING_BACK = /^(XX|GET|KEEPTTL)$/i;

/** Of one client. */
export class DoubtfulEnds {
  readonly #port: Port;
  /** Once, and not for each command of a pipeline. */
  #hasWaited = false;
  #isDoubtful = false;
  /** The keys of a command that waits, and is to try again. */
  #putOff: readonly string[] | undefined;

  constructor(port: Port) {
    this.#port = port;
  }

  /** For the next command: what it is to wait for, if anything. */
  waitBefore(command: readonly Uint8Array[]): Promise<void> | undefined {
    const { env, node } = this.#port;
    const { isBehind } = node;
    this.#hasWaited &&= isBehind;
    this.#isDoubtful = isBehind && this.#meetsEnd(nameOf(command[0]!).toUpperCase(), command.slice(1));
    if (!this.#isDoubtful || this.#hasWaited) return undefined;
    return whileLoading(env, () => node.isBehind).then(() => {
      this.#hasWaited = true;
    });
  }

  /** Throws when the wait was in vain. */
  check(): void {
    if (this.#isDoubtful) throw new Refusal(UNSURE);
  }

  /** For a command of a transaction, which is run later than it came. */
  objectionTo(name: string, args: readonly Uint8Array[]): Refusal | undefined {
    return this.#port.node.isBehind && this.#meetsEnd(name, args) ? new Refusal(UNSURE) : undefined;
  }

  /** For a command that waits for `keys`: whether it is to go on waiting for now. */
  putsOff(name: string, args: readonly Uint8Array[], keys: readonly string[]): boolean {
    if (this.objectionTo(name, args) === undefined) return false;
    if (this.#putOff === undefined) void this.#tryLater();
    this.#putOff = keys;
    return true;
  }

  async #tryLater(): Promise<void> {
    const { env, node, waiters } = this.#port;
    await whileLoading(env, () => node.isBehind);
    for (const key of this.#putOff!) waiters.lookAt(key);
    this.#putOff = undefined;
  }

  #meetsEnd(name: string, args: readonly Uint8Array[]): boolean {
    const { keyspace } = this.#port;
    const spec = keySpecOf(name);
    const looksBack = name === 'SET' && args.slice(2).some((option) => LOOKING_BACK.test(nameOf(option)));
    if (spec === undefined || spec.reads || (REPLACING.test(name) && !looksBack)) return false;
    const isOver = (key: Uint8Array): boolean =>
      (keyspace.read(nameOf(key)).expiresAt ?? Number.POSITIVE_INFINITY) <= keyspace.nowMs;
    return keysAmong(spec, args).some(isOver);
  }
}
