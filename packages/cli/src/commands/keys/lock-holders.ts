import { type Client, CoreError, exactLeaseId, type KeyValue, toText } from '@quorate/cluster/client';
import { isWaitQueueKey } from '@quorate/cluster/core';
import { print } from '../support/with-client.ts';
import { applicationLock, coordinatorOn, type LockFlags } from './application-lock.ts';

/**
 * Prints the holder and the waiters of each of the name's two locks, and then the commands that force a release. Returns
 * the exit status, which is 1 if both are free.
 */
export async function showHolders(
  client: Client,
  name: string,
  flags: LockFlags,
  signal: AbortSignal,
): Promise<number> {
  await using shared = await coordinatorOn(client, flags);
  let denial: unknown;
  // A user may have access to only one of the two locks.
  const readable = (prefix: string): Promise<KeyValue[]> =>
    placesUnder(client, prefix, signal).catch((error: unknown) => {
      if (!(error instanceof CoreError && error.code === 'permission-denied')) throw error;
      denial = error;
      return [];
    });
  const ofEtcd = await readable(`${name}/`);
  const ofApplication =
    applicationLock(shared, name, flags) === undefined
      ? []
      : await readable(`${flags.prefix}/lock/${encodeURIComponent(name)}/`);
  const queues = [ofEtcd.filter(({ key, lease }) => isWaitQueueKey(`${name}/`, toText(key), lease)), ofApplication];
  const holders = queues.flatMap((places) => places[0] ?? []);
  if (holders.length === 0) {
    if (denial !== undefined) throw denial;
    print('the lock is not held');
    return 1;
  }
  for (const [at, { key, lease, createRevision }] of queues.flatMap((places) => [...places.entries()])) {
    const state = at === 0 ? 'held' : 'waiting';
    print([state, `token ${createRevision}`, `lease ${exactLeaseId(lease)}`, toText(key)].join('\t'));
  }
  if (ofApplication[0] !== undefined) await showProcess(shared, name, ofApplication[0].createRevision);
  for (const { lease } of holders) print(`to force its release: quorate lease revoke ${exactLeaseId(lease)}`);
  return 0;
}

/** The keys under `prefix`, oldest first. */
async function placesUnder(client: Client, prefix: string, signal: AbortSignal): Promise<KeyValue[]> {
  const places = await Array.fromAsync(client.scan({ prefix }, { keysOnly: true, signal }));
  return places.sort((a, b) => a.createRevision - b.createRevision);
}

/** The key of an application's lock does not name its holder. A process lists a lock once it has renewed it. */
async function showProcess(shared: unknown, name: string, token: number): Promise<void> {
  const { attach, listProcesses } = await import('@quorate/engines/internal');
  // The list is an addition, which this user may not be allowed to read.
  const processes = await listProcesses(attach(shared, 'quorate lock')).catch(() => []);
  const holder = processes.find(({ tasks }) =>
    tasks.some((task) => task.kind === 'lock' && task.name === name && task.part === String(token)),
  );
  if (holder !== undefined) print(`token ${token} belongs to process ${holder.pid} on ${holder.host}`);
}
