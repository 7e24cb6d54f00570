/** The effect of a membership change, shown before the operator confirms it. */
import { type ClusterStatus, healthProblem, type Member, nameOf } from '../../../cluster/status.ts';

export interface Consequence {
  readonly what: string;
  /** Why the change is unsafe now, or undefined if it is safe. */
  readonly refused: string | undefined;
}

export function leadershipTransfer(member: Member, cluster: ClusterStatus): Consequence {
  const leader = cluster.members.find(({ id }) => id === cluster.leaderId);
  return {
    what: `Transfers leadership${leader === undefined ? '' : ` from ${nameOf(leader)}`} to ${nameOf(member)}. Writes pause briefly, and no data is lost.`,
    refused: healthProblem(member, cluster),
  };
}

/** Describes how many further failures a cluster of this many voters tolerates, if `problems` keep some from voting. */
function faultTolerance(voters: number, problems: readonly string[]): string {
  const spare = voters - problems.length - (Math.floor(voters / 2) + 1);
  if (voters === 1) return 'One voting member remains, so the cluster stops if it fails';
  if (problems.length > 0) {
    const margin =
      spare > 0 ? `only ${spare} more may fail` : spare === 0 ? 'no other may fail' : 'they have no quorum';
    return `${voters} voting members remain, but ${problems.join(', and ')}, so ${margin}`;
  }
  const all = voters === 2 ? 'both' : 'all';
  return `${voters} voting members remain, of which ${spare === 0 ? `${all} must run` : `${spare} may fail`}`;
}

export function removal(member: Member, cluster: ClusterStatus): Consequence {
  const name = nameOf(member);
  const own = member.id === cluster.answeredBy ? ' It serves this dashboard, so continue on another member.' : '';
  const goes = `Removes ${name} permanently. It shuts down, and its data directory cannot be reused.${own}`;
  if (member.isLearner) return { what: goes, refused: undefined };
  const rest = cluster.members.filter(({ id, isLearner }) => !isLearner && id !== member.id);
  if (rest.length === 0) return { what: goes, refused: 'The only voting member cannot be removed.' };
  const weak = rest.flatMap((other) => healthProblem(other, cluster) ?? []);
  const isEnough = rest.length - weak.length >= Math.floor(rest.length / 2) + 1;
  return {
    what: `${goes} ${faultTolerance(rest.length, weak)}.`,
    refused: isEnough ? undefined : `The cluster would lose its quorum: ${weak.join(', and ')}.`,
  };
}

export function addition(name: string, address: string, { members }: ClusterStatus): Consequence {
  const what = `Adds ${name || 'the member'} as a learner, which is unreachable until you start it. It is promoted to a voting member once it has caught up.`;
  if (name === '' || address === '') return { what, refused: 'Enter a name and an address.' };
  if (members.some((member) => member.name === name))
    return {
      what,
      refused: `A member named ${name} already exists. Choose another name, or remove that member first.`,
    };
  const there = members.find(({ peerAddress }) => peerAddress === address);
  return {
    what,
    refused:
      there && `${nameOf(there)} already uses that address. Choose another address, or remove that member first.`,
  };
}

/** The learners that have never responded. They still need their start command. */
export const unstarted = ({ members }: ClusterStatus): Member[] =>
  members.filter(({ isLearner, said }) => isLearner && said === null);

/** Quotes a string for a POSIX shell, if necessary. */
const shellQuote = (text: string): string => (/^[\w.,:/@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

/**
 * Builds the command that starts a new member. It sets all ports, because another node on that host may use the
 * defaults. If this member hosts CRDT stores, so does the new one.
 */
export function startCommand(name: string, address: string, cluster: ClusterStatus): string {
  const { members, hasSecurePeers, dataAddress } = cluster;
  const [, host = '', port = ''] = /^(.*):(\d+)$/.exec(address) ?? [];
  const bare = host.replace(/^\[(.*)\]$/, '$1');
  const isHere = /^(?:localhost|::1|127\..*)$/.test(bare);
  const plain = isHere ? '' : ' --insecure';
  const ports = `--port ${port} --http-port ${Number(port) + 1} --etcd-port ${Number(port) + 2}`;
  const peers = members.map(({ peerAddress }) => peerAddress).filter((peer) => peer !== address);
  const join = shellQuote(peers.join(','));
  const key = hasSecurePeers ? ' --data-key-file FILE' : '';
  const data = dataAddress ? ` --data-port ${Number(port) + 4} --data-seeds ${shellQuote(dataAddress)}${key}` : '';
  return `quorate serve --name ${shellQuote(name)} --host ${shellQuote(bare)}${hasSecurePeers ? ' --tls DIRECTORY' : plain} ${ports}${data} --data-dir DIRECTORY --join ${join}`;
}
