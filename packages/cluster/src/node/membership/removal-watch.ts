import type { Address, Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import type { Instant } from '@quorate/patterns/base';
import { membersOf, NodeId } from '@quorate/patterns/consensus/raft';
import { connect } from '../../client/client.ts';
import type { Core } from '../../core/core.ts';
import { findAddress } from '../../protocol/addresses.ts';
import { CoreError } from '../../protocol/errors.ts';
import { leaderReport } from './leader-report.ts';

const CHECK_INTERVAL_MS = 250;
/**
 * How long a node without a leader waits before asking the other members whether it was removed. The delay doubles from
 * `first` up to `most`.
 */
const ASK_AFTER_MS = { first: 500, most: 10_000 };
const ANSWER_WITHIN_MS = 2000;

interface RemovalWatchParts {
  readonly env: Env;
  readonly core: Core;
  readonly clusterId: number;
  /** Whether a member can speak for this node's cluster. A cluster that was founded again has the same id. */
  readonly isTrusted: (member: NodeId) => boolean;
  /** Called once, when the leader confirms that this node is no longer a member. */
  readonly removed: () => void;
}

/**
 * Detects that this node was removed from its cluster.
 *
 * The remaining members stop replicating to a removed node, so its log may never contain the removal. A node without a
 * leader therefore asks the others. Ids are never reused, so a removal is permanent.
 */
export class RemovalWatch implements Disposable {
  readonly #parts: RemovalWatchParts;
  #timer: Disposable | undefined;
  #aloneSince: Instant | undefined;
  #patienceMs: number = ASK_AFTER_MS.first;
  #stopped = false;

  constructor(parts: RemovalWatchParts) {
    this.#parts = parts;
    this.#arm();
  }

  #arm(): void {
    if (this.#stopped) return;
    this.#timer = after(this.#parts.env, CHECK_INTERVAL_MS, () => void this.#look());
  }

  async #look(): Promise<void> {
    if (this.#isDue() && (await this.#isRemovalConfirmed()) && !this.#stopped) {
      this.#stopped = true;
      this.#parts.removed();
      return;
    }
    this.#arm();
  }

  #isDue(): boolean {
    const { core, env } = this.#parts;
    const { raft, memberId } = core.status;
    const now = env.clock.monotonic();
    if (raft.leader !== undefined && membersOf(raft.configuration).has(NodeId.of(memberId))) {
      this.#aloneSince = undefined;
      this.#patienceMs = ASK_AFTER_MS.first;
      return false;
    }
    this.#aloneSince ??= now;
    if (now - this.#aloneSince < this.#patienceMs) return false;
    this.#aloneSince = now;
    this.#patienceMs = Math.min(this.#patienceMs * 2, ASK_AFTER_MS.most);
    return true;
  }

  async #isRemovalConfirmed(): Promise<boolean> {
    const { env, core, clusterId, isTrusted } = this.#parts;
    const { memberId, name } = core.status;
    const endpoints = otherAddresses(core, isTrusted);
    if (endpoints.length === 0) return false;
    try {
      await using client = await connect({ env, endpoints, clusterId, name, timeoutMs: ANSWER_WITHIN_MS });
      const report = await leaderReport(client);
      return report !== undefined && !membersOf(report.configuration).has(NodeId.of(memberId));
    } catch (error) {
      if (!(error instanceof CoreError)) throw error;
      env.log.debug('cannot check whether this node is still a member', { node: name, reason: error.message });
      return false;
    }
  }

  [Symbol.dispose](): void {
    this.#stopped = true;
    this.#timer?.[Symbol.dispose]();
  }
}

function otherAddresses(core: Core, isTrusted: (member: NodeId) => boolean): Address[] {
  const { memberId } = core.status;
  const others = core.members.filter(({ id }) => id !== memberId && isTrusted(NodeId.of(id)));
  return others.flatMap(({ peerAddress }) => findAddress(peerAddress) ?? []);
}
