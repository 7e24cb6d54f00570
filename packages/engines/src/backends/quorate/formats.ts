/** Queues and streams are stored under `<prefix>/<kind>/<format>/`, where a newer format would go unnoticed. */
import { checkNotNewer } from '../support/newer-format.ts';
import type { QuorateClient } from './client.ts';
import { Directory } from './queues/directory.ts';
import { FORMAT as QUEUE_FORMAT } from './queues/layout.ts';
import { FORMAT as STREAM_FORMAT } from './streams/layout.ts';

export async function checkFormats(client: QuorateClient, prefix: string): Promise<void> {
  for (const [kind, supported] of Object.entries({ queue: QUEUE_FORMAT, stream: STREAM_FORMAT })) {
    const directory = new Directory(client, `${prefix}/${kind}/`);
    // The colon follows the digits.
    const [newer] = (await directory.scan('', { from: `${supported + 1}`, to: ':', limit: 1 })).entries;
    if (newer !== undefined) checkNotNewer(`the stored format of a ${kind}`, Number.parseInt(newer.key, 10), supported);
  }
}
