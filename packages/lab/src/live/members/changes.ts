/** What a change of the members will do, said before it is done. */
import { type ClusterStatus, type Member, nameOf } from '../cluster/answers.ts';
import { weakness } from './restart.ts';

export interface Consequence {
  readonly what: string;
  /** Why it should not be done now; undefined when it can be. */
  readonly refused: string | undefined;
}

export function leading(member: Member, cluster: ClusterStatus): Consequence {
  const leader = cluster.members.find(({ id }) => id === cluster.leaderId);
  return {
    what: `${nameOf(member)} takes the lead${leader === undefined ? '' : ` from ${nameOf(leader)}`}. Writes wait for a moment; nothing is lost.`,
    refused: weakness(member, cluster),
  };
}

/** What a number of members with a vote can bear. */
function inReserve(voters: number): string {
  const spare = voters - (Math.floor(voters / 2) + 1);
  if (voters === 1) return 'One member remains: when it is away, nothing works';
  const all = voters === 2 ? 'both' : 'all';
  return `${voters} members remain, of which ${spare === 0 ? `${all} must run` : `${spare} may be away`}`;
}

export function removal(member: Member, cluster: ClusterStatus): Consequence {
  const name = nameOf(member);
  const own = member.id === cluster.answeredBy ? ' This page comes from it: go on at another member.' : '';
  const goes = `${name} leaves for good: it ends if it runs, and its data are of no further use.${own}`;
  if (member.isLearner) return { what: goes, refused: undefined };
  const rest = cluster.members.filter(({ id, isLearner }) => !isLearner && id !== member.id);
  if (rest.length === 0) return { what: goes, refused: 'It is the only member.' };
  const weak = rest.flatMap((other) => weakness(other, cluster) ?? []);
  const isEnough = rest.length - weak.length >= Math.floor(rest.length / 2) + 1;
  return {
    what: `${goes} ${inReserve(rest.length)}.`,
    refused: isEnough ? undefined : `Nothing could be written afterwards: ${weak.join(', and ')}.`,
  };
}

export function addition(name: string, address: string, { members }: ClusterStatus): Consequence {
  const what = `${name || 'It'} becomes a member without a vote, and is shown as one that does not answer until it is started. It then gets the data, and its vote.`;
  if (name === '' || address === '') return { what, refused: 'It needs a name and an address.' };
  if (members.some((member) => member.name === name))
    return { what, refused: `There is a member ${name} already: choose another name, or remove it first.` };
  const there = members.find(({ peerAddress }) => peerAddress === address);
  return { what, refused: there && `${nameOf(there)} is at that address: choose another one, or remove it first.` };
}

/** Once it has its vote, or is gone, there is nothing to start. */
export function isStillJoining(name: string, { members }: ClusterStatus): boolean {
  return members.some((member) => member.name === name && member.isLearner);
}

/** For a shell. */
const asWord = (text: string): string => (/^[\w.,:/@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

/** As a rule; on the machine of another node the default ports are taken. */
export function startCommand(name: string, address: string, { members, hasSecurePeers }: ClusterStatus): string {
  const [, host = '', port = ''] = /^(.*):(\d+)$/.exec(address) ?? [];
  const bare = host.replace(/^\[(.*)\]$/, '$1');
  const isHere = /^(?:localhost|::1|127\..*)$/.test(bare);
  const plain = isHere ? '' : ' --insecure';
  const ports = `--port ${port} --http-port ${Number(port) + 1} --etcd-port ${Number(port) + 2}`;
  const join = asWord(members.map(({ peerAddress }) => peerAddress).join(','));
  return `quorate serve --name ${asWord(name)} --host ${asWord(bare)}${hasSecurePeers ? ' --tls DIRECTORY' : plain} ${ports} --data-dir DIRECTORY --join ${join}`;
}
