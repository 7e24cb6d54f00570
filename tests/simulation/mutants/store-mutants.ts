/** Deliberate bugs in the replicated stores, and the runs that must detect them. */

import type { Mutation } from '@quorate/scenarios/mutants';
import type { StoreSeedOptions } from '@quorate/scenarios/store';
import { changeOf, runChanged } from './mutant-runner.ts';

export interface StoreMutant extends Mutation {
  readonly run: Omit<StoreSeedOptions, 'seed'>;
  /** The first seed to try, for bugs that few seeds detect. Default 1. */
  readonly from?: number;
  /** The checks that may detect the bug. Any one of them is enough. */
  readonly checks: readonly string[];
}

const SEEDS = 20;
const PROGRAM = `
const { StoreRun } = await import('@quorate/scenarios/store');
const found = [];
for (const seed of input.seeds) {
  const { violations } = await new StoreRun({ ...input.run, seed }).run();
  for (const { check, what } of violations) found.push({ seed, check, what });
  if (found.length > 0) break;
}
console.log(JSON.stringify(found));
`;

export interface Found {
  readonly seed: string;
  readonly check: string;
  readonly what: string;
}

/** Returns the violations of the first seed that finds any. */
export async function findViolations(mutant: StoreMutant, seeds: number = SEEDS): Promise<readonly Found[]> {
  const { from = 1, run } = mutant;
  const numbers = Array.from({ length: seeds }, (_, i) => String(from + i));
  return (await runChanged(changeOf(mutant), PROGRAM, { run, seeds: numbers })) as Found[];
}

const byAll = { nodes: 3, seconds: 60 };
const bySome = { nodes: 4, seconds: 40, replicas: 3, onDisk: false };
const lost = ['counter', 'set', 'register', 'session', 'token'];

export const storeMutants: readonly StoreMutant[] = [
  {
    name: 'a process reuses its actor id after losing its in-memory state',
    file: 'cluster/src/leaderless/host.ts',
    find: 'this.actor = random.uint32().toString(36) + random.uint32().toString(36);',
    replace: 'this.actor = String(transport.self);',
    run: { ...byAll, onDisk: false, faults: ['partition', 'kill'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'a process reuses the actor id from its disk, which may have been rolled back',
    file: 'cluster/src/leaderless/host.ts',
    find: 'this.actor = random.uint32().toString(36) + random.uint32().toString(36);',
    replace: 'this.actor = disk === undefined ? String(random.uint32()) : String(transport.self);',
    run: { ...byAll, onDisk: true },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'different Merkle trees are treated as equal',
    file: 'cluster/src/leaderless/replication/anti-entropy.ts',
    find: 'if (buckets.length === 0)',
    replace: 'if (buckets.length >= 0)',
    run: { ...byAll, faults: ['partition', 'kill'] },
    checks: ['convergence'],
  },
  {
    name: 'different partition root hashes are treated as equal',
    file: 'cluster/src/leaderless/partitions/replicas/exchange.ts',
    find: 'sameBytes(records.tree.hash(0, 0), root) ?',
    replace: 'root ?',
    run: { ...bySome, faults: ['partition', 'kill'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'one of two concurrent values is dropped',
    file: 'cluster/src/leaderless/records/records.ts',
    find: 'entry.state = merged;',
    replace: 'entry.state = merged.store?.length > 1 ? { ...merged, store: merged.store.slice(0, 1) } : merged;',
    run: { ...byAll, faults: ['partition'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'a repair overwrites concurrent values',
    file: 'cluster/src/leaderless/records/records.ts',
    find: 'entry.state = merged;',
    replace: 'entry.state = merged.store?.length > 1 ? change : merged;',
    run: { ...bySome, faults: ['partition'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'ties between values with equal timestamps are broken inconsistently',
    file: 'patterns/src/crdt/dated.ts',
    find: '(a, b) => b.atMs - a.atMs',
    replace: '(a, b) => b.atMs - a.atMs || (globalThis.turn = ((globalThis.turn ?? 0) + 1) % 3) - 1',
    run: { nodes: 3, seconds: 1, faults: [] },
    checks: ['agreement'],
  },
  {
    name: 'a removal is forgotten as soon as the value is empty',
    file: 'cluster/src/leaderless/records/records.ts',
    find: 'entry.state = merged;',
    replace: 'entry.state = kinds[namespace.kind].isNothing(merged) ? kinds[namespace.kind].crdt.empty : merged;',
    run: { ...byAll, faults: ['partition', 'pause'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'a deleted key is dropped without a tombstone for its writes',
    file: 'cluster/src/leaderless/records/records.ts',
    find: 'contexts.push(context);',
    replace: '',
    run: { ...byAll, faults: ['partition', 'pause'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'a recreated key is written under an actor id that already has tombstones',
    file: 'cluster/src/leaderless/tombstones/tombstones.ts',
    find: '(this.#next++).toString(16)',
    replace: 'this.#next.toString(16)',
    run: { ...byAll, faults: [] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'hinted data is dropped before its owners have it',
    file: 'cluster/src/leaderless/partitions/replicas/hinted-handoff.ts',
    find: 'if (mayDrop && pending.length === 0)',
    replace: 'if (mayDrop)',
    run: { ...bySome, sloppy: true, faults: ['partition', 'pause', 'kill'] },
    from: 28,
    checks: lost,
  },
  {
    name: 'a node with a disk stops without handing its partitions over',
    file: 'cluster/src/leaderless/partitions/lifecycle/decommission.ts',
    find: 'retention.stopping();',
    replace: 'if (host.shares.isKept) return;',
    run: { nodes: 3, seconds: 1, replicas: 3, onDisk: true, faults: ['rolling-update'] },
    checks: ['availability', 'readiness', 'deployment'],
  },
  {
    name: 'a former owner ignores that it has lost ownership',
    file: 'cluster/src/leaderless/partitions/placement/ring.ts',
    find: 'if (table === before)',
    replace:
      'if (table === before || (known?.writers.includes(this.#self) && !placement.writers.includes(this.#self)))',
    run: { ...bySome, faults: ['partition', 'pause', 'suspend', 'join', 'leave'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'the core commits a second placement for the same epoch',
    file: 'cluster/src/commands/advance.ts',
    find: 'known.epoch < record.epoch',
    replace: 'known.epoch <= record.epoch',
    run: { ...bySome, seconds: 1, core: true, faults: ['partition'] },
    from: 6,
    checks: ['placement'],
  },
  {
    name: 'a write with an unknown outcome is retried',
    file: 'cluster/src/leaderless/partitions/quorum/writes.ts',
    find: "if (answer.kind === 'failed' && answer.outcome !== 'not-applied')",
    replace: 'if (answer === undefined)',
    run: { ...bySome, faults: ['partition', 'pause', 'kill'] },
    from: 10,
    checks: ['counter'],
  },
  {
    name: 'a write is acknowledged before another process has it',
    file: 'cluster/src/leaderless/replication/batch.ts',
    find: 'this.acks >= acks &&',
    replace: 'this.acks >= 0 &&',
    run: { ...byAll, onDisk: false, faults: ['partition', 'kill'] },
    checks: lost,
  },
  {
    name: 'a write is acknowledged before enough replicas have it',
    file: 'cluster/src/leaderless/partitions/placement/placement.ts',
    find: 'if (count(this.owners) < this.quorumOf(copies))',
    replace: 'if (count(this.owners) < 1)',
    run: { ...bySome, faults: ['partition', 'kill'] },
    checks: lost,
  },
  {
    name: 'a write is acknowledged before it is on disk',
    file: 'cluster/src/leaderless/api/store.ts',
    find: 'waitForDisk ? this.#host.written() : undefined',
    replace: 'undefined',
    run: { ...byAll, onDisk: true, faults: ['slow-disk', 'blackout'] },
    checks: lost,
  },
  {
    name: 'a replica acknowledges a write before it is on disk',
    file: 'cluster/src/leaderless/replication/replicator.ts',
    find: 'const written = this.#options.written();',
    replace: 'const written = undefined;',
    run: { ...byAll, onDisk: true, faults: ['slow-disk', 'ruin'] },
    checks: lost,
  },
  {
    name: 'a message that arrives by two routes is delivered twice',
    file: 'cluster/src/leaderless/broadcast/reorder-buffer.ts',
    find: 'if (number <= this.#last)',
    replace: 'if (number < 0)',
    run: { nodes: 4, seconds: 40, faults: ['partition', 'pause'] },
    checks: ['channel'],
  },
  {
    name: 'a session token covers writes but not removals',
    file: 'cluster/src/leaderless/sessions/observed-state.ts',
    find: 'enableWinsFlag.merge(seen, this.wanted) !== seen',
    replace: '!seen.context.includes(this.wanted.context)',
    run: { ...byAll, faults: ['partition'] },
    checks: ['token'],
  },
  {
    name: 'the owner that applies a write does not record it in the session',
    file: 'cluster/src/leaderless/partitions/quorum/writes.ts',
    find: 'settings.sight?.saw(observedStateOf(kind, delta));',
    replace: '',
    run: { ...bySome, faults: ['partition'] },
    checks: ['token'],
  },
  {
    name: 'the log is truncated beyond the snapshot',
    file: 'cluster/src/leaderless/disk/durable-content.ts',
    find: 'this.#storage.log.release(this.#content.group, mark.index);',
    replace: 'this.#storage.log.release(this.#content.group, this.#journal.lastIndex);',
    run: { ...byAll, onDisk: true, faults: ['slow-disk', 'crash', 'blackout', 'kill'] },
    from: 35,
    checks: lost,
  },
];
