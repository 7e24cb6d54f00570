import { EventEmitter, on } from 'node:events';
import { get } from '@quorate/cluster/client';
import { type Core, CoreError, type WatchMessage } from '@quorate/cluster/core';
import type { QuorateClient } from '@quorate/engines/quorate';

/**
 * Lets a coordinator use a node's core in place of a connection. The core checks its user's permissions on every
 * request, however that user has logged in. A connection would need the password.
 */
export const coreClient = (core: Core): QuorateClient => ({
  txn: (parts) => core.write({ kind: 'txn', compare: parts.if, success: parts.then, failure: parts.else }),
  range: (keys, options) => core.range(get(keys, options)),
  async lease(ttlSeconds, { id }) {
    await core.grantLease({ id, ttlSeconds });
    return { abandon() {} };
  },
  async *watch(keys, { fromRevision: startRevision, signal }) {
    const emitter = new EventEmitter();
    const messages = on(emitter, 'message', { signal }) as AsyncIterable<[WatchMessage]>;
    const { key, rangeEnd } = get(keys);
    using _ = core.watch({ key, rangeEnd, startRevision }, (message) => emitter.emit('message', message));
    for await (const [message] of messages) {
      if (message.kind === 'events') yield message;
      if (message.kind !== 'canceled') continue;
      throw new CoreError(message.compactRevision === undefined ? 'stopped' : 'compacted', message.reason);
    }
  },
  cluster: {
    keepLeaseAlive: async (id, options) => (await core.keepAlive(id, options)).ttlSeconds,
    revokeLease: async (id) => void (await core.write({ kind: 'lease-revoke', id })),
    health: async () => core.node?.health() ?? { stores: [] },
  },
});
