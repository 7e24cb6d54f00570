import { binaryFromBytes } from '@quorate/patterns/base';
import { encodeKey, type KvKey } from '../../kv/encoding/keys.ts';
import { KvError } from '../../kv/store.ts';
import { type Administration, retry } from '../protocol/messages.ts';
import type { RangesStatus } from '../protocol/status.ts';
import { type CallerEnv, type Deadline, RangeCaller, type SendToRanges } from './range-caller.ts';
import { unexpected } from './range-store.ts';

/** Options of an operator's call. */
export interface RangeCallOptions {
  /** Stops waiting. A change that has begun goes on. */
  readonly signal?: AbortSignal | undefined;
  /** How long to wait, in milliseconds. Default: the client's timeout for `status`, and ten minutes for a change. */
  readonly timeoutMs?: number | undefined;
}

/** Options of {@link RangeAdministration.drain}. */
export interface DrainOptions extends RangeCallOptions {
  /**
   * Starts the drain although it is not safe now. Each range still waits to move until a majority of its remaining
   * replicas responds. Default: false.
   */
  readonly force?: boolean | undefined;
}

const CHANGE_TIMEOUT_MS = 600_000;

/**
 * Operator commands for the ranges of the key-value store. Ranges split, merge and move by themselves, so these are
 * rarely needed. Each change resolves when it is complete. Methods reject with a `KvError`.
 */
export class RangeAdministration {
  readonly #caller: RangeCaller;

  /** @internal */
  constructor(env: CallerEnv, send: SendToRanges, timeoutMs: number) {
    this.#caller = new RangeCaller(env, send, timeoutMs);
  }

  /** Lists the ranges and each node's share of them. It does not start a store that has never been used. */
  async status({ signal, timeoutMs }: RangeCallOptions = {}): Promise<RangesStatus> {
    return this.#status(this.#caller.deadline(signal, timeoutMs));
  }

  /** Makes a range start at `key`, and keeps it from being merged with its predecessor automatically. */
  async split(key: KvKey | Uint8Array, options?: RangeCallOptions): Promise<void> {
    await this.#change({ kind: 'split', key: binaryOf(key) }, options);
  }

  /** Merges the range that starts at `key`, if there is one, with its predecessor. */
  async merge(key: KvKey | Uint8Array, options?: RangeCallOptions): Promise<void> {
    await this.#change({ kind: 'merge', key: binaryOf(key) }, options);
  }

  /**
   * Moves all replicas off a member, and keeps new ones away from it. Removing a member does this by itself.
   *
   * Rejects with `invalid-argument` and the reason if a range would lose its majority, and with `aborted` if the drain
   * is cancelled meanwhile.
   */
  async drain(memberId: number, { signal, timeoutMs = CHANGE_TIMEOUT_MS, force }: DrainOptions = {}): Promise<void> {
    const caller = this.#caller;
    const deadline = caller.deadline(signal, timeoutMs);
    const request = {
      kind: 'drain',
      node: memberId,
      isDraining: true,
      start: force === true ? 'forced' : 'if-safe',
    } as const;
    await caller.call({ kind: 'administer', request }, deadline);
    // From here on only watch, because repeating the request would undo a cancellation.
    for (;;) {
      const node = (await this.#status(deadline)).nodes.find(({ id }) => id === memberId);
      if (node === undefined) return;
      if (!node.isDraining) throw new KvError('aborted', `the drain of ${node.name} was cancelled`);
      if (node.replicas === 0) return;
      await caller.backOff(deadline, retry(`${node.replicas} of its replicas have yet to move`));
    }
  }

  /** Lets a drained member have replicas again. */
  undrain(memberId: number, options?: RangeCallOptions): Promise<void> {
    return this.#change({ kind: 'drain', node: memberId, isDraining: false }, options);
  }

  async #status(deadline: Deadline): Promise<RangesStatus> {
    const reply = await this.#caller.call({ kind: 'administer', request: { kind: 'status' } }, deadline);
    if (reply.kind !== 'status') throw unexpected(reply);
    return JSON.parse(reply.json) as RangesStatus;
  }

  async #change(
    request: Administration,
    { signal, timeoutMs = CHANGE_TIMEOUT_MS }: RangeCallOptions = {},
  ): Promise<void> {
    await this.#caller.call({ kind: 'administer', request }, this.#caller.deadline(signal, timeoutMs));
  }
}

function binaryOf(key: KvKey | Uint8Array): string {
  return binaryFromBytes(key instanceof Uint8Array ? key : encodeKey(key));
}
