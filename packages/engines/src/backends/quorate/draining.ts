/** Lets writes that are not new work continue while the cluster is at its quota. */
import { drain, type QuorateClient } from './client.ts';

/** Returns a client whose transactions may exceed the quota. */
export const draining = (client: QuorateClient): QuorateClient => ({
  txn: (parts) =>
    client
      .txn(parts)
      .catch((error: unknown) =>
        drain(client, { kind: 'txn', compare: parts.if, success: parts.then, failure: parts.else }, error),
      ),
  range: (keys, options) => client.range(keys, options),
  lease: (ttlSeconds, options) => client.lease(ttlSeconds, options),
  watch: (keys, options) => client.watch(keys, options),
  cluster: client.cluster,
});
