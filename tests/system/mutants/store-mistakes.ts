/** Deliberate bugs of data that processes share, and the runs that must find them. Each is an exact change of one place of what was built. */
import type { StoreSeedOptions } from '@quorate/scenarios/store';
import { changeOf, runChanged } from './workshop.ts';

export interface StoreMistake {
  readonly name: string;
  readonly file: string;
  readonly find: string;
  readonly replace: string;
  readonly run: Omit<StoreSeedOptions, 'seed'>;
  /** The first of the seeds that are tried, for what few of them find. */
  readonly from?: number;
  /** Which of them must have something to say. */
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

/** Of the first seed that finds anything. */
export async function whatFinds(mistake: StoreMistake, seeds: number = SEEDS): Promise<readonly Found[]> {
  const { from = 1, run } = mistake;
  const numbers = Array.from({ length: seeds }, (_, i) => String(from + i));
  return (await runChanged(changeOf(mistake), PROGRAM, { run, seeds: numbers })) as Found[];
}

const byAll = { nodes: 3, seconds: 60 };
const bySome = { nodes: 4, seconds: 40, replicas: 3, onDisk: false };
const lost = ['counter', 'set', 'register', 'session', 'token'];

export const storeMistakes: readonly StoreMistake[] = [
  {
    name: 'a process writes under the name that it had before it lost its memory',
    file: 'cluster/dist/store/host.js',
    find: 'this.actor = random.uint32().toString(36) + random.uint32().toString(36);',
    replace: 'this.actor = String(transport.self);',
    run: { ...byAll, onDisk: false, faults: ['partition', 'kill'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'a process goes on under the name that is on its disk, which may be an old one',
    file: 'cluster/dist/store/host.js',
    find: 'this.actor = random.uint32().toString(36) + random.uint32().toString(36);',
    replace: 'this.actor = disk === undefined ? String(random.uint32()) : String(transport.self);',
    run: { ...byAll, onDisk: true },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'trees that differ are taken for equal',
    file: 'cluster/dist/store/comparing.js',
    find: 'if (buckets.length === 0)',
    replace: 'if (buckets.length >= 0)',
    run: { ...byAll, faults: ['partition', 'kill'] },
    checks: ['convergence'],
  },
  {
    name: 'roots of partitions that differ are taken for equal',
    file: 'cluster/dist/store/partitions/exchange.js',
    find: 'sameBytes(records.tree.hash(0, 0), root) ?',
    replace: 'root ?',
    run: { ...bySome, faults: ['partition', 'kill'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'of two values that were written at once one is dropped',
    file: 'cluster/dist/store/records.js',
    find: 'entry.state = merged;',
    replace: 'entry.state = merged.store?.length > 1 ? { ...merged, store: merged.store.slice(0, 1) } : merged;',
    run: { ...byAll, faults: ['partition'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'a repair overwrites values that were written at once',
    file: 'cluster/dist/store/records.js',
    find: 'entry.state = merged;',
    replace: 'entry.state = merged.store?.length > 1 ? change : merged;',
    run: { ...bySome, faults: ['partition'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'of two values of the same time now this one is the last and now that',
    file: 'patterns/dist/crdt/dated.js',
    find: '(a, b) => b.atMs - a.atMs',
    replace: '(a, b) => b.atMs - a.atMs || (globalThis.turn = ((globalThis.turn ?? 0) + 1) % 3) - 1',
    run: { nodes: 3, seconds: 1, faults: [] },
    checks: ['agreement'],
  },
  {
    name: 'a removal is forgotten as soon as nothing is left',
    file: 'cluster/dist/store/records.js',
    find: 'entry.state = merged;',
    replace: 'entry.state = kinds[namespace.kind].isNothing(merged) ? kinds[namespace.kind].crdt.empty : merged;',
    run: { ...byAll, faults: ['partition', 'pause'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'a deleted key is dropped, and its writes are not marked as gone',
    file: 'cluster/dist/store/records.js',
    find: 'contexts.push(context);',
    replace: '',
    run: { ...byAll, faults: ['partition', 'pause'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'a key that is used again is written to under a name whose writes are gone',
    file: 'cluster/dist/store/gone.js',
    find: '(this.#next++).toString(16)',
    replace: 'this.#next.toString(16)',
    run: { ...byAll, faults: [] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'what is held for others is dropped before they have it',
    file: 'cluster/dist/store/partitions/hand-over.js',
    find: 'if (isSafe && open.length === 0)',
    replace: 'if (isSafe)',
    run: { ...bySome, sloppy: true, faults: ['partition', 'pause', 'kill'] },
    from: 28,
    checks: lost,
  },
  {
    name: 'an owner of the past does not believe that it is none any more',
    file: 'cluster/dist/store/partitions/ring.js',
    find: 'if (table === before)',
    replace:
      'if (table === before || (known?.writers.includes(this.#self) && !placement.writers.includes(this.#self)))',
    run: { ...bySome, faults: ['partition', 'pause', 'suspend', 'join', 'leave'] },
    checks: [...lost, 'convergence'],
  },
  {
    name: 'the core commits a second placement of the same epoch',
    file: 'cluster/dist/commands/advance.js',
    find: 'known.epoch < record.epoch',
    replace: 'known.epoch <= record.epoch',
    run: { ...bySome, seconds: 1, core: true, faults: ['partition'] },
    from: 6,
    checks: ['placement'],
  },
  {
    name: 'a write of which nobody knows whether it was made is made again',
    file: 'cluster/dist/store/partitions/writes.js',
    find: "if (answer.kind === 'failed' && answer.outcome !== 'not-applied')",
    replace: 'if (answer === undefined)',
    run: { ...bySome, faults: ['partition', 'pause', 'kill'] },
    from: 10,
    checks: ['counter'],
  },
  {
    name: 'a write is acknowledged before another process has it',
    file: 'cluster/dist/store/batch.js',
    find: 'if (this.taken >= wanted)',
    replace: 'if (this.taken >= 0)',
    run: { ...byAll, onDisk: false, faults: ['partition', 'kill'] },
    checks: lost,
  },
  {
    name: 'a write is acknowledged before enough of those that keep the key have it',
    file: 'cluster/dist/store/partitions/placement.js',
    find: 'if (count(this.owners) < copies)',
    replace: 'if (count(this.owners) < 1)',
    run: { ...bySome, faults: ['partition', 'kill'] },
    checks: lost,
  },
  {
    name: 'a write is acknowledged before it is on the disk',
    file: 'cluster/dist/store/store.js',
    find: 'waitForDisk ? this.#host.written() : undefined',
    replace: 'undefined',
    run: { ...byAll, onDisk: true, faults: ['slow-disk', 'blackout'] },
    checks: lost,
  },
  {
    name: 'a process says that it has a copy before that is on its disk',
    file: 'cluster/dist/store/replicator.js',
    find: 'const written = this.#options.written();',
    replace: 'const written = undefined;',
    run: { ...byAll, onDisk: true, faults: ['slow-disk', 'ruin'] },
    checks: lost,
  },
  {
    name: 'a message that comes by two ways is delivered twice',
    file: 'cluster/dist/store/broadcast/in-order.js',
    find: 'if (number <= this.#last)',
    replace: 'if (number < 0)',
    run: { nodes: 4, seconds: 40, faults: ['partition', 'pause'] },
    checks: ['channel'],
  },
  {
    name: 'a token tells of writes, and not of removals',
    file: 'cluster/dist/store/seen.js',
    find: 'enableWinsFlag.merge(seen, this.wanted) !== seen',
    replace: '!seen.context.includes(this.wanted.context)',
    run: { ...byAll, faults: ['partition'] },
    checks: ['token'],
  },
  {
    name: 'the owner who makes a change does not tell the session of it',
    file: 'cluster/dist/store/partitions/writes.js',
    find: 'settings.sight?.saw(seenOf(kind, delta));',
    replace: '',
    run: { ...bySome, faults: ['partition'] },
    checks: ['token'],
  },
  {
    name: 'the log is cut behind the snapshot, not before it',
    file: 'cluster/dist/store/disk/kept-content.js',
    find: 'this.#storage.log.release(this.#content.group, mark.index);',
    replace: 'this.#storage.log.release(this.#content.group, this.#journal.lastIndex);',
    run: { ...byAll, onDisk: true, faults: ['slow-disk', 'crash', 'blackout', 'kill'] },
    from: 35,
    checks: lost,
  },
];
