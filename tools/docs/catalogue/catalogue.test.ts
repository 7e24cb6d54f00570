import { expect, test } from 'vitest';
import { repoOf } from '../../check/repo.js';
import { catalogue } from '../../check/rules/catalogue.js';
import { rowsInUse, withColumn } from './column.js';
import { CATALOGUE } from './rows.js';

const toys = 'packages/patterns/src/toys';
const files = {
  [`${toys}/index.ts`]: "export { Top, type Colour } from './top.ts'; export { spin, rest } from './spin.ts';",
  [`${toys}/top.ts`]:
    "import { spin } from './spin.ts'; export type Colour = 1; export class Top { turn() { spin(); } }",
  [`${toys}/spin.ts`]: 'const force = 1; export const spin = (): number => force; export const rest = (): number => 0;',
};
const core = 'packages/cluster/src/core';
const useOf = (name: string): string => `import { ${name} } from '@quorate/patterns/toys';`;
const linkTo = (part: string, file: string): string => `[${part}](../../${file})`;
const aAndB = { [`${core}/a.ts`]: useOf('Top'), [`${core}/b.ts`]: useOf('Top') };

const page = (...cells: readonly string[]): string =>
  ['a top: `Top`', 'turns: `spin`', 'peace: `rest`']
    .map((take, at) => `| to play | ${take} | [toys] |${cells[at] ?? ''}`)
    .join('\n');
const usesWith = (more: Readonly<Record<string, string>>, text = page()): string[] =>
  rowsInUse(repoOf({ ...files, ...more }), text).map(({ usedBy }) => usedBy);

test('an import counts as a use of the export and its dependencies, but not of other exports in the file', () => {
  const link = linkTo('core', 'cluster/src/core/a.ts');
  expect(usesWith({ [`${core}/a.ts`]: useOf('Top') })).toEqual([link, link, '']);
});

test('a file that imports a pattern directly is preferred as the link', () =>
  expect(usesWith({ [`${core}/a.ts`]: useOf('Top'), [`${core}/b.ts`]: useOf('spin') })[1]).toBe(
    linkTo('core', 'cluster/src/core/b.ts'),
  ));

test('tests, type imports, the lab, re-exports and properties of the same name do not count as uses', () =>
  expect(
    usesWith({
      [`${core}/a.ts`]: "import type { Top } from '@quorate/patterns/toys';",
      [`${core}/a.test.ts`]: useOf('Top'),
      [`${core}/b.ts`]: "export { Top } from '@quorate/patterns/toys';",
      'packages/lab/src/a.ts': useOf('Top'),
      [`${toys}/spin.ts`]:
        'export const spin = 1; export const rest = (a: { spin: 1 }): { spin: number } => ({ spin: a.spin });',
      'packages/gateways/src/redis/a.ts': useOf('rest'),
    }),
  ).toEqual(['', '', linkTo('Redis port', 'gateways/src/redis/a.ts')]));

test('a continuation row inherits the uses of the row above', () => {
  const more = '| a top | `Top` | [toys] |\n| … that hums | always | [toys] |';
  const link = linkTo('core', 'cluster/src/core/a.ts');
  expect(usesWith(aAndB, more)).toEqual([link, link]);
});

test('an existing valid link is kept when other files also use the pattern', () => {
  const chosen = linkTo('core', 'cluster/src/core/b.ts');
  expect(usesWith(aAndB, page(` ${chosen} |`))[0]).toBe(chosen);
});

test('the catalogue rule reports outdated rows', () => {
  const link = linkTo('core', 'cluster/src/core/a.ts');
  const repo = { ...files, [`${core}/a.ts`]: useOf('rest') };
  const text = page(` ${link} |`, ' |', ' |');
  const right = withColumn(text, rowsInUse(repoOf(repo), text));
  expect(right).toBe(page(' |', ' |', ` ${link} |`));
  const problems = (catalogued: string): number[] =>
    catalogue
      .check(repoOf({ ...repo, [CATALOGUE]: catalogued }))
      .flatMap(({ line, message }) => (message.startsWith('run npm run catalogue') ? line : []));
  expect(problems(text)).toEqual([1, 3]);
  expect(problems(right)).toEqual([]);
});

const NOTE = 'A reference implementation: no Quorate feature uses it.';
const marked = {
  [`${toys}/top.ts`]: `export type Colour = 1;\n/**\n * ${NOTE} See\n * ${core}/a.ts.\n */\nexport class Top {}`,
  [`${toys}/spin.ts`]: `/** ${NOTE} */\nexport const spin = 1;\n/** Rests. */\nexport const rest = 0;`,
};

test('a reference implementation links to the production code that its doc comment names', () =>
  expect(usesWith(marked)).toEqual([linkTo('Reference', 'cluster/src/core/a.ts'), 'Reference', '']));

test('the catalogue rule reports an unused kernel without the note, and a used one with it', () => {
  const repo = { ...files, ...marked, [`${core}/b.ts`]: useOf('spin') };
  const text = withColumn(page(), rowsInUse(repoOf(repo), page()));
  expect(catalogue.check(repoOf({ ...repo, [CATALOGUE]: text }))).toMatchObject([
    { line: 2, message: expect.stringContaining('spin is no longer a reference implementation') },
    { line: 3, message: expect.stringContaining('add to the doc comment of rest') },
  ]);
});
