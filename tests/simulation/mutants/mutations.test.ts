/** Detects an edit that outdates a mutant. Running the mutants takes too long for the unit tier. */
import { stripTypeScriptTypes } from 'node:module';
import { type Mutation, mutants } from '@quorate/scenarios/mutants';
import { expect, test } from 'vitest';
import { regressions } from '../../kernels/regressions.ts';
import { accountingMutants } from './accounting-mutants.ts';
import { kvMutants } from './kv-mutants.ts';
import { changeOf } from './mutant-runner.ts';
import { operationsMutants } from './operations-mutants.ts';
import { storeMutants } from './store-mutants.ts';
import { workflowMutants } from './workflow-mutants.ts';

const MUTATIONS: readonly Mutation[] = [
  ...mutants,
  ...kvMutants,
  ...storeMutants,
  ...operationsMutants,
  ...workflowMutants,
  ...accountingMutants,
  ...regressions,
];

test.each(MUTATIONS)('the mutant matches its file exactly once, and the result parses: $name', (mutation) => {
  expect(() => Object.values(changeOf(mutation)).map((source) => stripTypeScriptTypes(source))).not.toThrow();
});

test.each([
  ['occurs several times', { find: 'return' }],
  ['does not occur', { find: 'no such code' }],
  ['does not occur in a further replacement', { also: [{ find: 'no such code', replace: '' }] }],
])('a mutant is rejected if its text %s', (_, unfit) => {
  expect(() => changeOf({ ...mutants[0]!, ...unfit })).toThrow(/expected exactly one match/);
});
