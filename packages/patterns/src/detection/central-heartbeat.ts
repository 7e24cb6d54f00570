/**
 * Centralised heartbeats: every member sends to one monitor, which receives all N - 1 messages per interval. A failure
 * of the monitor itself is not detected.
 *
 * Joshi, "Patterns of Distributed Systems", 2023, "HeartBeat" (for small clusters, or with a consistent core as the
 * monitor). Pure.
 */
import type { Instant } from '../base/index.ts';
import { HeartbeatExchange, type HeartbeatOptions } from './heartbeat-exchange.ts';

export interface CentralHeartbeatOptions extends HeartbeatOptions {
  readonly monitor: string;
}

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/membership/members.ts.
 */
export class CentralHeartbeat extends HeartbeatExchange {
  constructor(options: CentralHeartbeatOptions, now: Instant) {
    const { self, monitor } = options;
    const linksOf = (members: readonly string[]) =>
      self === monitor
        ? { sendTo: [], watch: members.filter((member) => member !== self) }
        : { sendTo: [monitor], watch: [] };
    super(options, linksOf, now);
  }
}
