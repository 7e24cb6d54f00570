/** Lets writes that are not new work continue while the cluster is at its quota. */
import type { QuorateClient, RawRequest } from './client.ts';

export const isFull = (error: unknown): boolean => Object(error).code === 'no-space';

/**
 * Repeats a write that the `no-space` alarm has refused as the command `drain`. Only a full cluster ever sees that
 * command, so members of an earlier release matter only then.
 */
export async function drain<T>(client: QuorateClient, request: RawRequest, refusal: unknown): Promise<T> {
  if (!isFull(refusal) || client.drain === undefined) throw refusal;
  return (client.drain(request) as Promise<T>).catch((error: unknown) =>
    Promise.reject(['wrong-protocol', 'unhealthy-cluster'].includes(Object(error).code) ? refusal : error),
  );
}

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
