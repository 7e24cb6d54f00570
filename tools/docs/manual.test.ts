/** Keeps the manual short enough to read, and its table of contents complete. */
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { openRepo } from '../check/repo.js';
import { type Entry, sidebarOf } from './site/sidebar.js';

const INDEX = 'docs/README.md';
const PARTS = [
  {
    title: 'Book 1: Quorate on your database',
    folders: ['start', 'features', 'backends', 'integrations', 'production'],
    others: [INDEX],
    wordsMax: 34_000,
  },
  {
    title: 'Book 2: Servers and building blocks',
    folders: ['cluster', 'replicated-data', 'services', 'in-process'],
    others: [],
    wordsMax: 17_000,
  },
  { title: 'Reference', folders: ['reference'], others: [], wordsMax: 4000 },
];
const FOR_CONTRIBUTORS = ['decisions', 'internals'];

const repo = openRepo(fileURLToPath(new URL('../..', import.meta.url)));
const pages = repo.paths.filter((path) => path.startsWith('docs/') && path.endsWith('.md') && path !== INDEX);
const folderOf = (page: string): string => page.split('/')[1]!;

/** Counts as `wc -w` does, including code and the separators of tables. */
const wordsOf = (page: string): number => repo.text(page).match(/\S+/g)?.length ?? 0;
const linksOf = ({ link, items = [] }: Entry): string[] => (link === undefined ? items.flatMap(linksOf) : [link]);

describe.each(PARTS)('$title', ({ title, folders, others, wordsMax }) => {
  const own = pages.filter((page) => folders.includes(folderOf(page)));

  test(`has at most ${wordsMax} words`, () => {
    const words = [...own, ...others].reduce((sum, page) => sum + wordsOf(page), 0);
    expect(words, 'cut a topic, or move it to a doc comment or to docs/internals').toBeLessThanOrEqual(wordsMax);
  });

  test('lists each of its pages once in the table of contents', () => {
    const listed = sidebarOf(repo.text(INDEX)).flatMap((part) => (part.text === title ? linksOf(part) : []));
    expect(listed.map((link) => `docs${link}`).sort()).toEqual(own);
  });
});

test('every page of the manual counts towards a total', () => {
  const known = [...PARTS.flatMap(({ folders }) => folders), ...FOR_CONTRIBUTORS];
  expect(pages.filter((page) => !known.includes(folderOf(page)))).toEqual([]);
});
