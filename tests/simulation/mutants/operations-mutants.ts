/** Deliberate bugs in the answers that an operator relies on, and the procedures that must detect them. */
import type { Mutation } from '@quorate/scenarios/mutants';
import type { Procedure } from '@quorate/scenarios/operations';

export interface OperationsMutant extends Mutation {
  readonly check: string;
  /** Without any, only the steps that the manual forbids are taken. */
  readonly procedures: readonly Procedure[];
}

export const operationsMutants: readonly OperationsMutant[] = [
  {
    name: 'readiness ignores the ranges',
    file: 'cluster/src/ranges/health.ts',
    find: '...this.#readiness(), ',
    replace: '',
    check: 'durability',
    procedures: ['replace disks'],
  },
  {
    name: 'the advice on stopping a node ignores the ranges',
    file: 'cluster/src/node/health/node-health.ts',
    find: 'source.lossCost()',
    replace: "source.report().store === 'kv' ? { kind: 'nothing' } : source.lossCost()",
    // A range that has lost its majority never becomes ready again.
    check: 'liveness',
    procedures: ['replace disks'],
  },
  {
    name: 'every founding of a cluster has the same history id',
    file: 'cluster/src/raft/histories/group-history.ts',
    find: 'random.below(IDS)',
    replace: '0',
    check: 'one-history',
    procedures: [],
  },
  {
    name: 'a restored cluster continues at the revision of its backup',
    file: 'cluster/src/core/machine/snapshots/snapshot-copies.ts',
    find: 'hasOpenGap: true',
    replace: 'hasOpenGap: false',
    check: 'rising-numbers',
    procedures: [],
  },
];
