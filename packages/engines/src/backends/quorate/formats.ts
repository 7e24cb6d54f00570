/**
 * The key `<prefix>/<kind>/<format>` records the newest format in which queues or streams have been written. A release
 * that finds a key with a higher number than its own refuses to work.
 */
import { Precondition } from '../../runtime/async/precondition.ts';
import { TAGGED_FORMAT } from '../support/format-tag.ts';
import { checkNotNewer } from '../support/newer-format.ts';
import type { QuorateClient } from './client.ts';
import { Directory } from './queues/directory.ts';

const KINDS = ['queue', 'stream'] as const;

export async function checkFormats(client: QuorateClient, prefix: string): Promise<void> {
  for (const kind of KINDS) {
    const directory = new Directory(client, `${prefix}/${kind}/`);
    // The colon follows the digits.
    const [newer] = (await directory.scan('', { from: `${TAGGED_FORMAT + 1}`, to: ':', limit: 1 })).entries;
    if (newer !== undefined)
      checkNotNewer(`the stored format of a ${kind}`, Number.parseInt(newer.key, 10), TAGGED_FORMAT);
  }
}

/** To be met before the first write. Only reading must not keep the processes of an earlier release from starting. */
export function formatRecorded(client: QuorateClient, prefix: string, kind: (typeof KINDS)[number]): Precondition {
  const directory = new Directory(client, `${prefix}/${kind}/`);
  const key = String(TAGGED_FORMAT);
  return new Precondition(async () => {
    if ((await directory.get(key)) === undefined) await directory.commit([], [], [directory.put(key, '')]);
  });
}
