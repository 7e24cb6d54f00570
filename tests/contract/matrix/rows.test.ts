/** Checks that the matrix is complete. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openRepo } from '../../../tools/check/repo.js';
import { FEATURES } from '../features.fixture.ts';
import { CARRIERS } from '../values.fixture.ts';
import { type Reference, RULES } from './cells.fixture.ts';
import { entryPoints } from './entry-points.fixture.ts';
import { MATRIX, testsIn } from './matrix.fixture.ts';
import { type PublicMethod, publicMethods, ROOT } from './public-methods.fixture.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const withoutRow = (methods: readonly PublicMethod[]): string[] =>
  methods.map(({ id }) => id).filter((id) => !(id in MATRIX));

test('every public method has a row, and every row has a method', () => {
  const methods = [...publicMethods(), ...entryPoints()];
  expect(withoutRow(methods)).toEqual([]);
  expect(Object.keys(MATRIX).filter((row) => !methods.some(({ id }) => id === row))).toEqual([]);
});

test('a new method without a row is reported', () => {
  const repo = openRepo(ROOT);
  const text = (path: string): string =>
    repo.text(path).replace(/^export class Queue<.*\{$/m, '$&\n  archive(id: string): void {}');
  expect(withoutRow(publicMethods({ ...repo, text }))).toEqual(['Queue.archive']);
});

function exists(reference: Reference): boolean {
  if ('file' in reference) return read(reference.file).includes(reference.title);
  if ('carrier' in reference) return CARRIERS.some(({ name }) => name === reference.carrier);
  return FEATURES.some(({ name, except }) => name === reference.feature && except[reference.check] === undefined);
}

test('every test that a cell refers to exists', () => {
  const cells = Object.values(MATRIX).flatMap((row) => RULES.flatMap((rule) => testsIn(row, rule)));
  expect([...new Set(cells)].filter((each) => !('run' in each) && !exists(each))).toEqual([]);
});
