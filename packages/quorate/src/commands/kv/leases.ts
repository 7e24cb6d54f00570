/** `lease …`: leases that belong to no process, for scripts, and a look at everybody's. */
import { setTimeout as pause } from 'node:timers/promises';
import { type Client, CoreError, exactLeaseId, toText } from '@quorate/cluster/client';
import { Command } from 'commander';
import { leaseId, wholeNumber } from '../support/arguments.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';

/** So many leases are asked about at once. */
const ASKED_AT_ONCE = 100;
const RETRY_MS = 1000;
/** Timers know no longer times than some weeks, and leases do. */
const RENEW_MS_MAX = 3_600_000;

/** JSON's readers have no numbers for ids beyond 2^53 − 1. */
const inJson = (id: number): number | string => (Number.isInteger(id) ? id : String(exactLeaseId(id)));

function grantCommand(): Command {
  return clientCommand('grant', 'a new lease: keys that are put with it live as long as it does; prints its id', [
    'id=$(quorate lease grant 60)',
    'quorate put jobs/backup running --lease $id',
  ])
    .argument('<seconds>', 'how long it lives without being kept alive', wholeNumber(1))
    .option('--id <id>', 'instead of one that is chosen for it', leaseId(1))
    .option('--json', 'machine-readable, with the time that was granted', false)
    .action(async (seconds: number, flags: ClientFlags & { id?: number; json: boolean }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        // The client lets go of it when it is closed, and does not end it.
        const lease = await client.lease(seconds, { signal, ...(flags.id === undefined ? {} : { id: flags.id }) });
        const { id, ttlSeconds } = lease;
        print(flags.json ? JSON.stringify({ id: inJson(id), ttlSeconds }) : String(exactLeaseId(id)));
        return 0;
      });
    });
}

function revokeCommand(): Command {
  return clientCommand('revoke', 'end a lease now, and delete its keys')
    .argument('<id>', 'as lease list shows it', leaseId(1))
    .action(async (id: number, flags: ClientFlags) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        const { keys } = await client.cluster.leaseStatus(id, { keys: true, signal });
        await client.cluster.revokeLease(id, { signal });
        print(`lease ${exactLeaseId(id)} revoked; ${keys.length} keys deleted`);
        return 0;
      });
    });
}

interface ListedLease {
  readonly id: number;
  readonly grantedSeconds: number;
  readonly remainingSeconds: number;
  readonly keys: readonly string[];
}

async function* listed(client: Client, signal: AbortSignal): AsyncGenerator<ListedLease> {
  const ids = await client.cluster.leases({ signal });
  for (let at = 0; at < ids.length; at += ASKED_AT_ONCE) {
    const some = ids.slice(at, at + ASKED_AT_ONCE);
    for (const lease of await Promise.all(some.map((id) => client.cluster.leaseStatus(id, { keys: true, signal })))) {
      // Others have ended since.
      if (lease.remainingSeconds >= 0) yield { ...lease, keys: lease.keys.map(toText) };
    }
  }
}

function listCommand(): Command {
  return clientCommand('list', 'show all leases: id, seconds left, seconds granted, keys')
    .option('--json', 'one JSON object per lease', false)
    .action(async (flags: ClientFlags & { json: boolean }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        for await (const lease of listed(client, signal)) {
          const { id, remainingSeconds, grantedSeconds, keys } = lease;
          print(
            flags.json
              ? JSON.stringify({ ...lease, id: inJson(id) })
              : [exactLeaseId(id), remainingSeconds, grantedSeconds, keys.join(' ')].join('\t'),
          );
        }
        return 0;
      });
    });
}

/** Undefined when the cluster could not be asked, which may pass. */
async function renew(client: Client, id: number, signal: AbortSignal): Promise<number | undefined> {
  try {
    return await client.cluster.keepLeaseAlive(id, { signal });
  } catch (error) {
    if (signal.aborted || !(error instanceof CoreError && error.retryable)) throw error;
    process.stderr.write(`quorate: not renewed, trying again: ${error.message}\n`);
    return undefined;
  }
}

function keepAliveCommand(): Command {
  return clientCommand('keep-alive', 'renew a lease until Ctrl-C; exit status 1 when it has ended')
    .argument('<id>', 'as lease list shows it', leaseId(1))
    .option('--once', 'only one time', false)
    .action(async (id: number, flags: ClientFlags & { once: boolean }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        for (;;) {
          const seconds = flags.once
            ? await client.cluster.keepLeaseAlive(id, { signal })
            : await renew(client, id, signal);
          if (seconds === 0)
            throw new CoreError('lease-not-found', `there is no lease ${exactLeaseId(id)}, or no longer`);
          if (seconds !== undefined) print(`lease ${exactLeaseId(id)} renewed for ${seconds} s`);
          if (flags.once) return 0;
          const ms = seconds === undefined ? RETRY_MS : Math.min((seconds * 1000) / 3, RENEW_MS_MAX);
          await pause(ms, undefined, { signal });
        }
      });
    });
}

export function leaseCommand(): Command {
  const lease = new Command('lease').description('how long keys live without their owner');
  for (const command of [grantCommand(), revokeCommand(), listCommand(), keepAliveCommand()]) lease.addCommand(command);
  return lease;
}
