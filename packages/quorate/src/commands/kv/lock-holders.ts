import { type Client, exactLeaseId, type KeyValue, toText } from '@quorate/cluster/client';
import { isPlace } from '@quorate/cluster/core';
import { print } from '../support/with-client.ts';

/** Who holds a lock and who waits for it, in that order. Says how to take it from a holder that does not let go. Exit status 1 when nobody does. */
export async function showHolders(client: Client, name: string, signal: AbortSignal): Promise<number> {
  const prefix = `${name}/`;
  const places: KeyValue[] = [];
  for await (const kv of client.scan({ prefix }, { keysOnly: true, signal })) {
    if (isPlace(prefix, toText(kv.key), kv.lease)) places.push(kv);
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
    print('nobody holds it');
    return 1;
  }
  print(`to take it from its holder: quorate lease revoke ${exactLeaseId(holder.lease)}`);
  return 0;
}
