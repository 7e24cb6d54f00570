/**
 * Ring heartbeats: each member sends to its k successors in name order and monitors its k predecessors. It takes k·N
 * messages per interval. A failure goes undetected only if all k monitors fail too, and then only until the membership
 * changes.
 *
 * Akka and Pekko use this topology with k = 9 (cluster specification, "Failure Detector"). Pure.
 */
import { assert, type Instant } from '../base/index.ts';
import { HeartbeatExchange, type HeartbeatOptions } from './heartbeat-exchange.ts';

export interface RingHeartbeatOptions extends HeartbeatOptions {
  /** The number of members that monitor each member. Default 2. */
  readonly successors?: number;
}

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/membership/members.ts.
 */
export class RingHeartbeat extends HeartbeatExchange {
  constructor(options: RingHeartbeatOptions, now: Instant) {
    const { self, successors = 2 } = options;
    assert(
      Number.isInteger(successors) && successors >= 1,
      `successors must be an integer of 1 or more, not ${successors}`,
    );
    super(options, (members) => ringLinks(self, members, successors), now);
  }
}

function ringLinks(self: string, members: readonly string[], count: number): { sendTo: string[]; watch: string[] } {
  const ring = [...new Set([...members, self])].sort();
  const at = ring.indexOf(self);
  const reach = Math.min(count, ring.length - 1);
  const around = (step: number): string[] =>
    Array.from({ length: reach }, (_, hop) => ring[(at + step * (hop + 1) + ring.length) % ring.length]!);
  return { sendTo: around(1), watch: around(-1) };
}
