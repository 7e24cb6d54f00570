/** The `lease` commands, which list leases and manage those that outlive a single command. */

import { setTimeout as pause } from 'node:timers/promises';
import { type Client, CoreError, exactLeaseId, toText } from '@quorate/cluster/client';
import { Command } from 'commander';
import { leaseId, wholeNumber } from '../support/arguments.ts';
import { writeError } from '../support/output.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';

/** Number of leases whose status is requested concurrently. */
const ASKED_AT_ONCE = 100;
const RETRY_MS = 1000;
/** Upper bound on the renewal interval. A lease can be longer than the 24.8 days that a timer supports. */
const RENEW_MS_MAX = 3_600_000;

/** IDs above 2^53 − 1 are printed as strings, because JSON parsers would round them. */
const inJson = (id: number): number | string => (Number.isInteger(id) ? id : String(exactLeaseId(id)));

function grantCommand(): Command {
  return clientCommand('grant', 'create a lease and print its ID; keys attached to it are deleted when it expires', [
    'id=$(quorate lease grant 60)',
    'quorate put jobs/backup running --lease $id',
  ])
    .argument('<seconds>', 'time to live, unless the lease is renewed', wholeNumber(1))
    .option('--id <id>', 'use this ID instead of a generated one', leaseId(1))
    .option('--json', 'print the ID and the granted time to live as JSON', false)
    .action(async (seconds: number, flags: ClientFlags & { id?: number; json: boolean }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        // Closing the client stops renewing the lease but does not revoke it.
        const lease = await client.lease(seconds, { signal, ...(flags.id === undefined ? {} : { id: flags.id }) });
        const { id, ttlSeconds } = lease;
        print(flags.json ? JSON.stringify({ id: inJson(id), ttlSeconds }) : String(exactLeaseId(id)));
        return 0;
      });
    });
}

function revokeCommand(): Command {
  return clientCommand('revoke', 'revoke a lease and delete its keys')
    .argument('<id>', 'lease ID, as printed by lease list', leaseId(1))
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
      // A negative time means that the lease expired after it was listed.
      if (lease.remainingSeconds >= 0) yield { ...lease, keys: lease.keys.map(toText) };
    }
  }
}

function listCommand(): Command {
  return clientCommand('list', 'list the leases: ID, seconds remaining, seconds granted and attached keys')
    .option('--json', 'print one JSON object per lease', false)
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

/** Renews a lease and returns its time to live in seconds. Returns undefined after a transient error. */
async function renew(client: Client, id: number, signal: AbortSignal): Promise<number | undefined> {
  try {
    return await client.cluster.keepLeaseAlive(id, { signal });
  } catch (error) {
    if (signal.aborted || !(error instanceof CoreError && error.retryable)) throw error;
    writeError(`quorate: lease renewal failed, retrying: ${error.message}\n`);
    return undefined;
  }
}

function keepAliveCommand(): Command {
  return clientCommand('keep-alive', 'renew a lease until Ctrl-C; exits with 1 if it has expired')
    .argument('<id>', 'lease ID, as printed by lease list', leaseId(1))
    .option('--once', 'renew once and exit', false)
    .action(async (id: number, flags: ClientFlags & { once: boolean }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        for (;;) {
          const seconds = flags.once
            ? await client.cluster.keepLeaseAlive(id, { signal })
            : await renew(client, id, signal);
          if (seconds === 0)
            throw new CoreError('lease-not-found', `lease ${exactLeaseId(id)} does not exist or has expired`);
          if (seconds !== undefined) print(`lease ${exactLeaseId(id)} renewed for ${seconds} s`);
          if (flags.once) return 0;
          const ms = seconds === undefined ? RETRY_MS : Math.min((seconds * 1000) / 3, RENEW_MS_MAX);
          await pause(ms, undefined, { signal });
        }
      });
    });
}

export function leaseCommand(): Command {
  const lease = new Command('lease').description('create, renew, list and revoke leases, which make keys expire');
  for (const command of [grantCommand(), revokeCommand(), listCommand(), keepAliveCommand()]) lease.addCommand(command);
  return lease;
}
