/**
 * The workload and settings of a run, derived from its seed. This is swarm testing (Groce et al., ISSTA 2012): each
 * seed uses a weighted subset of the operations, because a run with all of them can hide bugs that a run with few
 * exposes.
 */
import type { HistoryLimits } from '@quorate/cluster/node';
import type { GroupOptions } from '@quorate/cluster/raft';
import { parseSeed, SeededStream } from '@quorate/sim/random';

export const OPERATIONS = [
  'put',
  'get',
  'range',
  'delete',
  'compare-and-set',
  'several-keys',
  'increment',
  'old-read',
  'compact',
  'add',
] as const;
export type OperationKind = (typeof OPERATIONS)[number];

/** The workload and cluster settings of a run. */
export interface Shape {
  readonly nodes: number;
  readonly clients: number;
  /** Concurrent callers per client. Each makes one call at a time. */
  readonly callers: number;
  readonly keys: number;
  readonly meanPauseMs: number;
  readonly weights: Readonly<Record<OperationKind, number>>;
  /** The fraction of writes that get a large value. */
  readonly largeValueShare: number;
  /** The maximum total size of all large values in the run. */
  readonly largeValueBytesMax: number;
  readonly watchers: number;
  /** Number of clients that acquire leases. */
  readonly lessees: number;
  /** Number of clients that compete for a lock. */
  readonly lockers: number;
  /**
   * Number of users. Clients log in as these users, and an administrator keeps changing their permissions. With 0,
   * authentication stays disabled.
   */
  readonly users: number;
  /** Whether an operator replaces members during the run. */
  readonly changesMembers: boolean;
  /** Whether an operator transfers leadership during the run. */
  readonly transfersLead: boolean;
  /** The mean interval between operator actions. */
  readonly meanOperationMs: number;
  readonly raft: GroupOptions;
  readonly segmentBytes: number;
  /** The cluster's automatic compaction settings. */
  readonly history: HistoryLimits;
  /**
   * The units of work after which a request yields, and the time that each slice of a write takes. With few units, even
   * the workload's small requests are sliced. With 0 units, the nodes use their default.
   */
  readonly slices?: { readonly units: number; readonly pauseMs: number };
}

/** Derives the workload and cluster settings from a seed. */
export function drawShape(seed: string, nodes: number): Shape {
  const random = new SeededStream(parseSeed(seed), 'shape');
  const usual = OPERATIONS.filter((kind) => kind !== 'add');
  const drawn = usual.map((kind, i) => [kind, i > 1 && random.chance(0.3) ? 0 : random.pick([1, 2, 4])]);
  // Use separate random streams, so that these draws do not affect the others.
  const adding = new SeededStream(parseSeed(seed), 'shape of adding');
  const weights = { ...Object.fromEntries(drawn), add: adding.chance(0.3) ? adding.pick([1, 4]) : 0 };
  const sizes = new SeededStream(parseSeed(seed), 'shape of values');
  const compaction = new SeededStream(parseSeed(seed), 'shape of history');
  const slicing = new SeededStream(parseSeed(seed), 'shape of slices');
  const snapshotEntries = random.pick([20, 60, 200, 1000]);
  return {
    nodes,
    clients: random.between(2, 4),
    callers: random.between(1, 4),
    keys: random.between(2, 5),
    meanPauseMs: random.pick([5, 15, 40]),
    weights,
    // Large values are rare because they reduce a run's event rate by a third.
    largeValueShare: sizes.chance(1 / 16) ? 0.15 : sizes.chance(1 / 8) ? 0.03 : 0,
    largeValueBytesMax: 640 * 1024,
    watchers: random.pick([0, 1, 2]),
    lessees: random.pick([0, 1, 2]),
    lockers: random.pick([0, 2, 3]),
    users: 0,
    changesMembers: random.chance(0.4),
    transfersLead: random.chance(0.5),
    meanOperationMs: random.pick([100, 300, 1000]),
    raft: {
      electionTimeoutMs: random.pick([150, 300]),
      heartbeatIntervalMs: 40,
      snapshotEntries,
      trailingEntries: random.pick([0, 5, Math.floor(snapshotEntries / 2)]),
      reads: random.pick(['index', 'lease']),
      preVote: !random.chance(0.3),
      inflightMessagesMax: random.pick([2, 256]),
      appendBytesMax: random.pick([200, 1024 * 1024]),
    },
    segmentBytes: random.pick([8 * 1024, 32 * 1024, 1024 * 1024]),
    history: compaction.pick([{}, {}, { keepMs: 1000 }, { keepRevisions: 30 }]),
    slices: { units: slicing.pick([0, 0, 0, 1, 6, 20]), pauseMs: slicing.pick([0.1, 0.5]) },
  };
}

/** Returns the names of the client machines. */
export function clientNames({ clients, lessees, lockers }: Shape): string[] {
  const named = (prefix: string, count: number): string[] =>
    Array.from({ length: count }, (_, i) => `${prefix}${i + 1}`);
  return [...named('c', clients), ...named('lessee', lessees), ...named('locker', lockers)];
}

export function describeShape(shape: Shape): string {
  const { raft, weights, history } = shape;
  const kept =
    history.keepMs !== undefined
      ? `${history.keepMs} ms of history`
      : history.keepRevisions !== undefined
        ? `${history.keepRevisions} revisions`
        : 'all history';
  const operations = OPERATIONS.filter((kind) => weights[kind] > 0).map((kind) => `${kind} ${weights[kind]}`);
  const parts = [
    `${shape.clients} clients of ${shape.callers} callers, ${shape.keys} keys, a call every ${shape.meanPauseMs} ms`,
    `operations ${operations.join(', ')}; ${shape.watchers} watchers, ${shape.lessees} lease holders, ${shape.lockers} lock clients${shape.users > 0 ? `, ${shape.users} authenticated users` : ''}; ${100 * shape.largeValueShare} % of writes with large values`,
    `membership changes ${shape.changesMembers ? 'on' : 'off'}, leadership transfers ${shape.transfersLead ? 'on' : 'off'}, every ${shape.meanOperationMs} ms`,
    `election ${raft.electionTimeoutMs} ms, reads by ${raft.reads}, pre-vote ${raft.preVote}, a snapshot every ${raft.snapshotEntries} entries with ${raft.trailingEntries} kept, ${raft.appendBytesMax} bytes per append, ${raft.inflightMessagesMax} in flight, segments of ${shape.segmentBytes} bytes, ${kept} kept`,
  ];
  const { units = 0, pauseMs } = shape.slices ?? {};
  if (units > 0) parts.push(`requests yield after ${units} units of work, and a slice of a write takes ${pauseMs} ms`);
  return parts.map((part) => `workload    ${part}`).join('\n');
}
