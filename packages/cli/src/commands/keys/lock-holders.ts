import { type Client, exactLeaseId, type KeyValue, toText } from '@quorate/cluster/client';
import { isWaitQueueKey } from '@quorate/cluster/core';
import { print } from '../support/with-client.ts';

/**
 * Prints the holder of a lock, then its waiters in order, then the command that forces a release. Returns the exit
 * status, which is 1 if the lock is free.
 */
export async function showHolders(client: Client, name: string, signal: AbortSignal): Promise<number> {
  const prefix = `${name}/`;
  const places: KeyValue[] = [];
  for await (const kv of client.scan({ prefix }, { keysOnly: true, signal })) {
    if (isWaitQueueKey(prefix, toText(kv.key), kv.lease)) places.push(kv);
  }
  places.sort((a, b) => a.createRevision - b.createRevision);
  for (const [at, { key, lease, createRevision }] of places.entries()) {
    print(
      [at === 0 ? 'held' : 'waiting', `token ${createRevision}`, `lease ${exactLeaseId(lease)}`, toText(key)].join(
        '\t',
      ),
    );
  }
  const [holder] = places;
  if (holder === undefined) {
    print('the lock is not held');
    return 1;
  }
  print(`to force its release: quorate lease revoke ${exactLeaseId(holder.lease)}`);
  return 0;
}
