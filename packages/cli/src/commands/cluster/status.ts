/** `quorate status`: queries each node over HTTP or the native protocol, and prints one row per node. */
import type { StoreHealth } from '@quorate/cluster/client';
import type { NodeStatus } from '@quorate/gateways/http';
import type { ClientTlsFlags } from 'quorate/internal/config/tls-settings';
import { columns } from '../support/columns.ts';
import { writeError, writeOutput } from '../support/output.ts';
import { tlsOf } from '../support/tls-flags.ts';
import { type ClientFlags, withClient } from '../support/with-client.ts';
import { getPage } from './http-get.ts';

export interface StatusOptions {
  /** `host:port` of each node's HTTP port, or of its native port if `native` is set. */
  readonly endpoints: readonly string[];
  readonly native: boolean;
  readonly login?: ClientFlags['login'];
  readonly json: boolean;
  readonly timeoutMs: number;
  readonly tls?: ClientTlsFlags;
}

/** The native protocol does not report the process ID. */
type ShownStatus = Omit<NodeStatus, 'pid'> & { readonly pid?: number };

interface NodeResult {
  readonly endpoint: string;
  readonly status: ShownStatus | undefined;
  readonly problem: string | undefined;
}

/** Resolves with the exit status: 0 if every node responded and all agree on one leader, otherwise 1. */
export async function runStatus(options: StatusOptions): Promise<number> {
  const askOne = options.native ? askNatively : ask;
  const asked = await Promise.all(options.endpoints.map((endpoint) => askOne(endpoint, options)));
  if (options.json) {
    writeOutput(
      `${JSON.stringify(
        asked.map(({ endpoint, status, problem }) => ({ endpoint, ...status, problem })),
        null,
        2,
      )}\n`,
    );
  } else {
    writeOutput(table(asked, options.native ? 'ADDRESS' : 'HTTP'));
    const advice = adviceFor(asked.flatMap(({ status }) => status ?? []));
    if (advice !== undefined) writeError(`${advice}\n`);
  }
  const leaders = new Set(asked.map(({ status }) => status?.leaderId));
  return leaders.size === 1 && !leaders.has(null) && !leaders.has(undefined) ? 0 : 1;
}

async function ask(endpoint: string, { timeoutMs, tls = {} }: StatusOptions): Promise<NodeResult> {
  try {
    const { status, text } = await getPage(endpoint, '/status', tlsOf(tls), timeoutMs);
    const reason = status === 403 ? text.trim() : `HTTP status ${status}`;
    if (status !== 200) return { endpoint, status: undefined, problem: reason };
    return { endpoint, status: JSON.parse(text) as NodeStatus, problem: undefined };
  } catch (error) {
    return { endpoint, status: undefined, problem: describeFailure((error as Error).message) };
  }
}

async function askNatively(endpoint: string, { timeoutMs, tls, login }: StatusOptions): Promise<NodeResult> {
  const flags = { ...tls, login, endpoints: endpoint, timeout: timeoutMs / 1000, serializable: true };
  let found: ShownStatus | undefined;
  try {
    await withClient(flags, async ({ cluster }, signal) => {
      const { nodeStatus } = await import('@quorate/gateways/http');
      const [status, members, { stores }] = await Promise.all([
        cluster.status({ signal }),
        cluster.members({ signal }),
        cluster.health({ signal }),
      ]);
      const { pid: _, ...rest } = nodeStatus({ status, members }, 0);
      found = { ...rest, stores };
      return 0;
    });
    return { endpoint, status: found, problem: found === undefined ? 'interrupted' : undefined };
  } catch (error) {
    return { endpoint, status: undefined, problem: describeFailure((error as Error).message) };
  }
}

const NO_ANSWER: readonly (readonly [RegExp, string])[] = [
  [/ECONNREFUSED/, 'connection refused: check that the node is running'],
  [/ENOTFOUND|EAI_AGAIN/, 'host not found'],
  [/EHOSTUNREACH|ENETUNREACH/, 'no route to host'],
];

/** Summarises common connection errors by their system error code. Returns any other message unchanged. */
export function describeFailure(problem: string): string {
  return NO_ANSWER.find(([pattern]) => pattern.test(problem))?.[1] ?? problem;
}

/** Returns advice for a cluster without a leader. Undefined if there is a leader or no node responded. */
export function adviceFor(all: readonly Pick<ShownStatus, 'leaderId' | 'members'>[]): string | undefined {
  const [first] = all;
  if (first === undefined || all.some(({ leaderId }) => leaderId !== null)) return undefined;
  const voters = first.members.filter(({ isLearner }) => !isLearner).length;
  return [
    `no leader: ${Math.floor(voters / 2) + 1} of ${voters} members must be running with their data and able to reach each other; ${all.length} responded`,
    '  start the others; if a majority is permanently lost, see quorate recover --help',
  ].join('\n');
}

function table(asked: readonly NodeResult[], address: string): string {
  const head = [
    'NODE',
    address,
    'PID',
    'ROLE',
    'TERM',
    'LEADER',
    'COMMIT',
    'APPLIED',
    'LAG',
    'REVISION',
    'SIZE',
    'NOTES',
  ];
  const leader = asked.find(({ status }) => status?.role === 'leader')?.status;
  const members = asked.find(({ status }) => status !== undefined)?.status?.members ?? [];
  const rows = asked.map(({ endpoint, status, problem }) => {
    const known = members.find(({ peerAddress }) => peerAddress === endpoint)?.name ?? '?';
    if (status === undefined) return [known, endpoint, '', 'unreachable', '', '', '', '', '', '', '', problem ?? ''];
    const lag = leader?.members.find(({ id }) => id === status.memberId)?.lag;
    const notes = [
      ...(status.damaged ? ['not voting until its data is complete'] : []),
      ...status.alarms.map(({ alarm }) => `alarm ${alarm}`),
      ...storeNotes(status.stores),
    ];
    return [
      status.name,
      endpoint,
      String(status.pid ?? '-'),
      status.role,
      String(status.term),
      status.leader ?? '-',
      String(status.commitIndex),
      String(status.appliedIndex),
      lag === undefined || lag === null ? '-' : String(lag),
      String(status.revision),
      formatBytes(status.sizeBytes),
      notes.join(', '),
    ];
  });
  return columns([head, ...rows]);
}

export function storeNotes(stores: readonly StoreHealth[] = []): readonly string[] {
  return stores.flatMap(notesOf);
}

/** The other columns describe the core. */
function notesOf({ store, usedBytes, problems }: StoreHealth): readonly string[] {
  if (store === 'core') return [];
  const size = usedBytes === null ? 'size unknown' : formatBytes(usedBytes);
  const codes = problems.map(({ code, severity }) => (severity === 'alarm' ? `alarm ${code}` : code));
  return !usedBytes && codes.length === 0
    ? []
    : [`${store} ${size}${codes.length === 0 ? '' : ` (${codes.join(', ')})`}`];
}

/** Formats a size with a binary unit: 1536 becomes `1.5KiB`. */
export function formatBytes(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = bytes < 1 ? 0 : Math.min(units.length - 1, Math.floor(Math.log2(bytes) / 10));
  const amount = bytes / 1024 ** power;
  return `${power === 0 || amount >= 100 ? Math.round(amount) : amount.toFixed(1)}${units[power]}`;
}
