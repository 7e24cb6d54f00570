/** The `member` commands, which manage cluster membership. */
import {
  type Client,
  CoreError,
  isLoopback,
  type MemberStatus,
  type RemoveMemberOptions,
} from '@quorate/cluster/client';
import { Command } from 'commander';
import { address } from '../support/arguments.ts';
import { tlsOf } from '../support/tls-flags.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';

/** A change waits for silent members, and a removal also for its ranges to move. */
const CHANGE_TIMEOUT_MS = 12_000;

/** Sorts members by name for display. The cluster returns them ordered by ID. */
export function byName(members: readonly MemberStatus[]): readonly MemberStatus[] {
  return members.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Finds a member by name, by decimal ID, or by the hexadecimal ID that etcdctl prints. */
export async function findMember(client: Client, who: string, signal: AbortSignal): Promise<MemberStatus> {
  const members = await client.cluster.members({ signal });
  const found = members.find(({ id, name }) => {
    const hex = id.toString(16);
    return [name, String(id), hex, `8${hex.padStart(15, '0')}`].includes(who);
  });
  if (found !== undefined) return found;
  throw new CoreError(
    'member-not-found',
    `member ${who} not found; the members are ${members.map(({ name, id }) => `${name} (${id})`).join(', ')}`,
  );
}

function listCommand(): Command {
  return clientCommand('list', 'list the members with their IDs, roles and addresses')
    .option('--json', 'print the result as JSON', false)
    .action(async (flags: ClientFlags & { json: boolean }) => {
      // Any member can list the members, even without a leader.
      process.exitCode = await withClient({ ...flags, serializable: true }, async (client, signal) => {
        const members = await client.cluster.members({ signal });
        if (flags.json) print(JSON.stringify(members, null, 2));
        for (const { id, name, isLearner, peerAddress, clientUrls } of flags.json ? [] : byName(members)) {
          print(`${id}\t${name}\t${isLearner ? 'learner' : 'voter'}\t${peerAddress}\t${clientUrls.join(',')}`);
        }
        return 0;
      });
    });
}

function addCommand(): Command {
  return clientCommand('add', 'add a member, which is then started with quorate serve --join')
    .argument('<name>', 'name of the new member')
    .argument('<address>', "host:port of the member's native protocol", address)
    .option(
      '--voter',
      'add it as a voter instead of a learner; it counts towards the quorum before it has any data',
      false,
    )
    .option('--client-urls <list>', "comma-separated URLs of the member's etcd API", '')
    .action(async (name: string, peerAddress: string, flags: ClientFlags & { voter: boolean; clientUrls: string }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        const clientUrls = urlsOf(flags.clientUrls);
        const added = await client.cluster.addMember(
          { name, peerAddress, clientUrls },
          { learner: !flags.voter, signal },
        );
        print(`added ${added.name} as ${added.isLearner ? 'learner' : 'voter'} ${added.id}`);
        const { hostname, port } = new URL(`tcp://${peerAddress}`);
        // Suggest consecutive ports, because the defaults are taken if another node runs on the same machine.
        const ports = `--port ${port} --http-port ${Number(port) + 1} --etcd-port ${Number(port) + 2}`;
        const safety = tlsOf(flags) === undefined ? '--insecure' : '--tls DIRECTORY';
        const host = isLoopback(hostname) ? hostname : `${hostname} ${safety}`;
        print(
          `start it with: quorate serve --name ${name} --host ${host} ${ports} --data-dir DIRECTORY --join ${flags.endpoints}`,
        );
        return 0;
      });
    });
}

const urlsOf = (list: string): readonly string[] => list.split(',').filter((url) => url !== '');

function updateCommand(): Command {
  return clientCommand('update', 'change the address, name or client URLs of a member', [
    'quorate member update b 10.0.0.7:7410   # after its machine has moved',
  ])
    .argument('<member>', 'member name or ID')
    .argument('[address]', "new host:port of the member's native protocol", address)
    .option('--name <text>', 'new name of the member')
    .option('--client-urls <list>', "comma-separated URLs of the member's etcd API")
    .action(
      async (
        who: string,
        moved: string | undefined,
        flags: ClientFlags & { name?: string; clientUrls?: string },
        command: Command,
      ) => {
        if (moved === undefined && flags.name === undefined && flags.clientUrls === undefined) {
          command.error('error: nothing to change: expected an address, --name or --client-urls');
        }
        process.exitCode = await withClient(flags, async (client, signal) => {
          const { isLearner: _, ...known } = await findMember(client, who, signal);
          const member = {
            ...known,
            peerAddress: moved ?? known.peerAddress,
            name: flags.name ?? known.name,
            clientUrls: flags.clientUrls === undefined ? known.clientUrls : urlsOf(flags.clientUrls),
          };
          await client.cluster.updateMember(member, { signal });
          print([member.id, member.name, member.peerAddress, member.clientUrls.join(',')].join('\t'));
          return 0;
        });
      },
    );
}

function changeCommand(
  name: string,
  description: string,
  change: (client: Client, id: number, options: RemoveMemberOptions) => Promise<void>,
  done: string,
): Command {
  return clientCommand(name, description)
    .argument('<member>', 'member name or ID')
    .action(async (who: string, flags: ClientFlags & { force?: boolean }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        const { id } = await findMember(client, who, signal);
        await change(client, id, {
          signal,
          force: flags.force,
          timeoutMs: Math.max(flags.timeout * 1000, CHANGE_TIMEOUT_MS),
        });
        print(`${who} ${done}`);
        return 0;
      });
    });
}

export function memberCommand(): Command {
  const member = new Command('member').description('list, add, update and remove cluster members');
  member.addCommand(listCommand()).addCommand(addCommand()).addCommand(updateCommand());
  member.addCommand(
    changeCommand(
      'promote',
      'promote a learner to a voting member',
      (client, id, options) => client.cluster.promoteMember(id, options),
      'is now a voter',
    ),
  );
  member.addCommand(
    changeCommand(
      'remove',
      'remove a member permanently, unless that would cost the core or a range its majority',
      (client, id, options) => client.cluster.removeMember(id, options),
      'is removed',
    ).option('--force', 'remove it even so, without moving its ranges first; data can be lost', false),
  );
  member.addCommand(
    changeCommand(
      'lead',
      'transfer leadership to a member',
      (client, id, options) => client.cluster.moveLeader(id, options),
      'is now the leader',
    ),
  );
  return member;
}
