/** Offers a node's `RangeService` to native clients and to its own process. */
import type { CoreUsers } from '../core/core.ts';
import type { ServeKv } from '../core/server/served-client.ts';
import type { KvStore } from '../kv/store.ts';
import type { Principal } from '../protocol/users.ts';
import type { RangeAdministration } from '../ranges/client/range-administration.ts';
import { clientRequestCodec } from '../ranges/protocol/messages.ts';
import type { ReplicaSummary } from '../ranges/protocol/status.ts';
import type { RangeCounters, RangeService } from '../ranges/range-service.ts';

/** A node's part of the transactional key-value store. */
export interface NodeRanges {
  /** Returns the store with the permissions of `who`. Keep it: each store is one client to the ranges. */
  store(who: Principal): KvStore;
  /** Returns the operator's commands, with the permissions of `who`. */
  administration(who: Principal): RangeAdministration;
  /** Describes the ranges that have a replica on this node. */
  replicas(): readonly ReplicaSummary[];
  /** The work of the store on this node. Undefined if it has never had a replica. */
  counters(): RangeCounters | undefined;
}

export function nodeRanges(service: RangeService, { users }: { readonly users: Pick<CoreUsers, 'as'> }): NodeRanges {
  return {
    store: (who) => service.storeFor(users.as(who).users!),
    administration: (who) => service.administrationFor(users.as(who).users!),
    replicas: () => service.summaries(),
    counters: () => service.counters,
  };
}

export function kvServer(service: RangeService): ServeKv {
  return (request, users) => service.serve(clientRequestCodec.read(request), users);
}
