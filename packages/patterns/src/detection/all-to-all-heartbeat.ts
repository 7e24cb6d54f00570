/**
 * All-to-all heartbeats: every member sends to and monitors every other member. All members detect a failure at the
 * same time, so nothing needs to be disseminated. It takes N·(N - 1) messages per interval, which suits up to a few
 * dozen members.
 *
 * Joshi, "Patterns of Distributed Systems", 2023, "HeartBeat". Pure.
 */
import type { Instant } from '../base/index.ts';
import { HeartbeatExchange, type HeartbeatOptions } from './heartbeat-exchange.ts';

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/membership/members.ts.
 */
export class AllToAllHeartbeat extends HeartbeatExchange {
  constructor(options: HeartbeatOptions, now: Instant) {
    const linksOf = (members: readonly string[]) => {
      const others = members.filter((member) => member !== options.self);
      return { sendTo: others, watch: others };
    };
    super(options, linksOf, now);
  }
}
