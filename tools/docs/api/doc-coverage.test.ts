/** Checks the doc comments of the exports, which are what editors and the API reference show. */
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { openRepo } from '../../check/repo.js';
import { docOf } from './doc-comments.js';
import { type Item, membersOf, publicApi } from './public-api.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const api = publicApi(openRepo(root));

const exportsOf = (specifier: string): readonly Item[] =>
  api.find((subpath) => subpath.specifier === specifier)?.exported ?? expect.fail(`${specifier} does not exist`);

const COVERED = api
  .map(({ specifier }) => specifier)
  .filter((specifier) => /^quorate(\/engines(\/.+)?|\/cluster\/client)?$/.test(specifier));

/** All functions and constants are entry points, except in the cluster client. These are the other entry points. */
const ENTRY_POINTS: Record<string, string[]> = {
  'quorate/cluster/client': ['connect', 'Client'],
  'quorate/engines': ['Coordinator'],
};

/** One documented overload is enough, because editors show its comment for the others. */
function undocumentedMembers(item: Item): string[] {
  const { name, nodes } = item;
  const isDocumented = new Map<string, boolean>();
  for (const { file, member } of nodes.flatMap((node) => membersOf(item, node)?.members ?? [])) {
    const key = member['key'] === undefined ? member.type : file.text.slice(member['key'].start, member['key'].end);
    isDocumented.set(key, isDocumented.get(key) === true || docOf(file, member).markdown !== '');
  }
  return [...isDocumented].flatMap(([key, documented]) => (documented ? [] : `${name}.${key}`));
}

test.each(COVERED)('every export of %s has a doc comment', (specifier) => {
  const missing = exportsOf(specifier).filter(({ file, nodes }) => nodes.every((node) => !docOf(file, node).markdown));
  expect(missing.map(({ name }) => name)).toEqual([]);
});

test('every public member of the cluster client and its classes has a doc comment', () => {
  const classes = exportsOf('quorate/cluster/client').filter(({ nodes }) => nodes[0]?.type === 'ClassDeclaration');
  expect(classes.map(({ name }) => name)).toContain('Client');
  expect(classes.flatMap(undocumentedMembers)).toEqual([]);
});

test.each(COVERED)('every entry point of %s has an example', (specifier) => {
  const exported = exportsOf(specifier);
  const listed = ENTRY_POINTS[specifier] ?? [];
  expect(exported.map(({ name }) => name)).toEqual(expect.arrayContaining(listed));
  const missing = exported.filter(({ name, file, nodes }) => {
    const docs = nodes.map((node) => docOf(file, node));
    const isFunction = nodes.some(({ type }) => type === 'TSDeclareFunction' || type === 'VariableDeclaration');
    const isEntryPoint = listed.includes(name) || (isFunction && specifier !== 'quorate/cluster/client');
    return isEntryPoint && !docs.some((doc) => doc.hasExample);
  });
  expect(missing.map(({ name }) => name)).toEqual([]);
});
