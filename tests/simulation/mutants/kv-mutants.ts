/**
 * Deliberate bugs in the transactional key-value store, and the runs that must detect them. Most have occurred in other
 * systems.
 */
import type { KvSeedOptions, KvShape } from '@quorate/scenarios/kv';
import type { Mutation } from '@quorate/scenarios/mutants';
import { changeOf, runChanged } from './mutant-runner.ts';

export interface KvMutant extends Mutation {
  readonly run: Omit<KvSeedOptions, 'seed'>;
  /** The first seed to try, for bugs that few seeds detect. Default 1. */
  readonly from?: number;
}

export interface Found {
  readonly seed: string;
  readonly check: string;
  readonly what: string;
}

const SEEDS = 30;
const PROGRAM = `
const { KvRun } = await import('@quorate/scenarios/kv');
let found = [];
for (const seed of input.seeds) {
  const { violations } = await new KvRun({ ...input.run, seed }).run();
  found = violations.filter(({ check }) => input.checks.includes(check)).map(({ check, what }) => ({ seed, check, what }));
  if (found.length > 0) break;
}
console.log(JSON.stringify(found));
`;
/** A bug counts as found only by its wrong results, not by a crash or a stall. */
const CHECKS = ['strict-serializability', 'bank', 'exactly-once', 'replicas-agree'];

/** Returns the violations of the first seed that finds any. */
export async function findViolations(mutant: KvMutant, seeds: number = SEEDS): Promise<readonly Found[]> {
  const { from = 1, run } = mutant;
  const numbers = Array.from({ length: seeds }, (_, i) => String(from + i));
  return (await runChanged(changeOf(mutant), PROGRAM, { run, seeds: numbers, checks: CHECKS })) as Found[];
}

const BUSY: Partial<KvShape> = {
  clients: 4,
  callers: 2,
  localCallers: 0,
  meanPauseMs: 10,
  keys: 6,
  initialSplits: 4,
  loaders: 0,
};

function aimed(families: KvSeedOptions['families'], shape: Partial<KvShape> = {}, seconds = 4): KvMutant['run'] {
  return { nodes: 3, seconds, timestamps: 'oracle', families, shape: { ...BUSY, ...shape } };
}

const lists = aimed([], { workloads: ['lists'] }, 2);
const resizing = aimed([], { workloads: ['lists', 'bank', 'counters'], meanOperationMs: 20 });
/** Callers on every node, so that some call reaches a leader that was replaced while it was suspended and cut off. */
const cutOff: Partial<KvShape> = {
  clients: 0,
  localCallers: 6,
  meanPauseMs: 100,
  keys: 3,
  initialSplits: 0,
  ranges: { raft: { electionTimeoutMs: 200 } },
};
const sums: Partial<KvShape> = { workloads: ['counters', 'events'], keys: 12 };

export const kvMutants: readonly KvMutant[] = [
  {
    name: 'a retry applies its writes without reading again',
    file: 'cluster/src/ranges/client/range-store.ts',
    find: "case 'conflict':",
    replace: "case 'conflict': transaction = { ...transaction, reads: [] }; break; case 'never':",
    run: lists,
  },
  {
    name: 'a commit with an unknown outcome is repeated',
    file: 'cluster/src/ranges/client/range-store.ts',
    find: "if (reply.kind === 'unknown')",
    replace: 'if (false)',
    run: aimed(['kill', 'reset'], sums),
  },
  {
    name: 'a commit with an unknown outcome is reported as failed',
    file: 'cluster/src/ranges/client/range-store.ts',
    find: "if (reply.kind === 'unknown')",
    replace: "if (reply.kind === 'unknown') throw new KvError('unavailable', 'failed'); else if (false)",
    run: aimed(['kill', 'reset'], sums),
  },
  {
    name: 'the oracle forgets its bound in an election',
    file: 'cluster/src/ranges/directory/directory-leader.ts',
    find: 'Math.max(machine.boundMs,',
    replace: 'Math.max(0,',
    run: aimed(['kill', 'clock'], {}, 6),
  },
  {
    name: 'a deposed oracle issues timestamps',
    file: 'cluster/src/ranges/time/oracle.ts',
    find: 'await this.#parts.leadership.confirm()',
    replace: 'true',
    run: { ...aimed(['suspend'], { ...cutOff, workloads: ['lists'] }, 6), nodes: 4 },
  },
  {
    name: 'timestamps collide',
    file: 'cluster/src/ranges/time/oracle.ts',
    find: 'tick.wallMs * TICKS_PER_MS + tick.logical',
    replace: '(tick.wallMs - (tick.wallMs % 20)) * TICKS_PER_MS',
    run: aimed([], { workloads: ['lists', 'counters'] }, 2),
  },
  {
    name: 'commit wait is skipped, so that unsynchronised clocks order the transactions',
    file: 'cluster/src/ranges/time/commit-wait.ts',
    find: 'timestampMs: this.#last / TICKS_PER_MS',
    replace: 'timestampMs: 0',
    run: { ...aimed([], { workloads: ['lists', 'counters'] }, 2), timestamps: 'commit-wait' },
  },
  {
    name: 'a read ignores locks, so that a commit slips below it',
    file: 'cluster/src/ranges/leader/snapshot-reads.ts',
    find: 'lock.lockedAt < at',
    replace: 'false',
    run: lists,
  },
  {
    name: 'a read ignores closed batches',
    file: 'cluster/src/ranges/leader/snapshot-reads.ts',
    find: 'batcher.closedWriters(scans)',
    replace: '[]',
    run: aimed([], { workloads: ['lists', 'bank'] }, 2),
  },
  {
    name: 'a deposed leader serves reads',
    file: 'cluster/src/ranges/leader/snapshot-reads.ts',
    find: 'await leadership.confirm()',
    replace: 'true',
    run: { ...aimed(['suspend'], { ...cutOff, workloads: ['lists'] }, 6), timestamps: 'commit-wait' },
    from: 43,
  },
  {
    name: 'an abort leaves no record',
    file: 'cluster/src/ranges/machine/two-phase-commit.ts',
    find: 'state.outcomes.record(id, undefined, 0);',
    replace: '',
    run: aimed(['pause', 'reset'], sums, 6),
  },
  {
    name: 'a coordinator rolls back a transaction that has committed',
    file: 'cluster/src/ranges/coordinator/coordinator.ts',
    find: " && reply.kind !== 'unknown') {",
    replace: ') {',
    run: aimed(['kill', 'partition'], { ...sums, workloads: ['counters'], localCallers: 4, clients: 0 }, 6),
  },
  {
    name: 'a decision is forgotten before the other ranges have applied it',
    file: 'cluster/src/ranges/leader/resolver.ts',
    find: "all.every(({ kind }) => kind === 'ok')",
    replace: 'true',
    run: aimed(['kill', 'partition'], { ...sums, workloads: ['counters'] }, 6),
  },
  {
    name: 'read spans are not locked',
    file: 'cluster/src/ranges/machine/lock-table.ts',
    find: ' ?? this.#readers.find(span, ANY)',
    replace: '',
    run: lists,
  },
  {
    name: 'a scan validates only the keys that existed',
    file: 'cluster/src/ranges/machine/validation.ts',
    find: 'chain[chain.length - 1]!.timestamp > readAt',
    replace: "chain[chain.length - 1]!.timestamp > readAt && (read.end === '' || chain[0].timestamp <= readAt)",
    run: lists,
  },
  {
    name: 'a transfer loses the writes made while it copies',
    file: 'cluster/src/ranges/leader/exporter.ts',
    find: 'this.#changes.push({ key, version })',
    replace: 'void 0',
    run: resizing,
  },
  {
    name: 'a split ahead of a load assumes that there is nothing to copy',
    file: 'cluster/src/ranges/leader/exporter.ts',
    find: 'while (this.#cursor < end)',
    replace: 'while (false)',
    run: aimed([], {
      clients: 0,
      initialSplits: 0,
      meanOperationMs: 10_000,
      loaders: 3,
      ranges: { rangeBytesMax: 8000 },
    }),
  },
  {
    name: 'a split drops locks',
    file: 'cluster/src/ranges/machine/transfers.ts',
    find: 'state.locks.holderOf(exporting.span) !== undefined',
    replace: 'false',
    run: resizing,
  },
  {
    name: 'the source of a transfer goes on serving its keys',
    file: 'cluster/src/ranges/machine/transfers.ts',
    find: 'state.span = cutSpan(state.span, exporting.span);',
    replace: '',
    run: resizing,
  },
  {
    name: 'garbage collection removes the last live version',
    file: 'cluster/src/ranges/machine/version-store.ts',
    find: '? old : old - 1',
    replace: '? old : old',
    run: aimed([], { workloads: ['lists', 'bank', 'events'], meanPauseMs: 100, ranges: { retentionMs: 200 } }),
  },
  {
    name: 'the applied index is saved apart from the data',
    file: 'cluster/src/ranges/machine/range-snapshots.ts',
    find: 'return versions.flush([space.checkpointChange(',
    replace:
      'return ((changes) => versions.flush([]).then(() => space.engine.write(changes)))([space.checkpointChange(',
    run: aimed(
      ['kill'],
      { workloads: ['lists', 'counters'], hasEngine: true, ranges: { raft: { snapshotEntries: 3 } } },
      6,
    ),
  },
];
