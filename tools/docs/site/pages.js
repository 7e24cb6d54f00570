/** Collects the site's files: the manual, the READMEs that it links to, and the generated references. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { mapLinks } from '../../check/markdown.js';
import { referencePages } from '../api/reference.js';
import { commandReference } from './command-reference.js';

/** @import { Repo } from '../../check/types.ts' */

const API_PAGE = 'docs/reference/api.md';
const CLI_PAGE = 'docs/reference/cli.md';

/**
 * Returns the contents of every file that VitePress needs, by its path in the site.
 *
 * @param {Repo} repo
 * @returns {Promise<Map<string, string | Uint8Array>>}
 */
export async function siteFiles(repo) {
  const generated = referencePages(repo);
  const links = [...generated].map(
    ([page, text]) => `- [${/^# (.+)/m.exec(text)?.[1]}](../${page.slice('docs/'.length)})`,
  );
  generated.set(API_PAGE, `${repo.text(API_PAGE)}\n## Pages\n\n${links.sort().join('\n')}\n`);
  generated.set(CLI_PAGE, `${repo.text(CLI_PAGE)}\n${await commandReference()}`);
  return linkedFiles(repo, generated, (path) => readFileSync(join(repo.root, path)));
}

/**
 * Starts from the pages under docs/ and follows their relative links. A linked Markdown file becomes a page, and a
 * linked source file is served as plain text, so every link that works in a checkout also works on the site.
 *
 * @param {Repo} repo
 * @param {ReadonlyMap<string, string>} generated Pages that are added, or that replace the repository's text.
 * @param {(path: string) => Uint8Array} readBytes
 * @returns {Map<string, string | Uint8Array>}
 */
export function linkedFiles(repo, generated, readBytes) {
  /** @type {Map<string, string | Uint8Array>} */
  const files = new Map();
  // Iterating a Set also visits the entries that are added meanwhile.
  const pages = new Set(repo.paths.filter((path) => path.startsWith('docs/') && path.endsWith('.md')));

  /** @param {string} page @param {string} link */
  const siteLink = (page, link) => {
    if (/^([a-z][a-z0-9+.-]*:|#)/i.test(link)) return link;
    const [file = '', anchor] = link.split('#');
    const named = posix.join(posix.dirname(page), decodeURIComponent(file)).replace(/\/$/, '');
    const isFile = repo.has(named) || generated.has(named);
    if (!isFile && !repo.hasPath(named === '.' ? '' : named))
      throw new Error(`${page} links to ${link}, which does not exist`);
    const target = isFile ? named : posix.join(named, 'README.md');
    if (target.endsWith('.md')) {
      pages.add(target);
      return `/${pagePath(target)}${anchor === undefined ? '' : `#${anchor}`}`;
    }
    const asset = /\.(png|svg)$/.test(target) ? `source/${target}` : `source/${target}.txt`;
    files.set(`public/${asset}`, readBytes(target));
    return `/${asset}`;
  };

  for (const page of pages) {
    const text = generated.get(page) ?? (repo.has(page) ? repo.text(page) : folderListing(repo, posix.dirname(page)));
    files.set(
      pagePath(page),
      mapLinks(text, (link) => siteLink(page, link)),
    );
  }
  return files;
}

/**
 * Maps a Markdown file to its path in the site. The manual is at the root, and other files are under `repository/`.
 *
 * @param {string} path
 */
export const pagePath = (path) =>
  (path.startsWith('docs/') ? path.slice('docs/'.length) : `repository/${path}`).replace(/README\.md$/, 'index.md');

/**
 * The page for a linked folder that has no README.
 *
 * @param {Repo} repo
 * @param {string} folder
 */
function folderListing(repo, folder) {
  const names = repo.paths.flatMap((path) => (path.startsWith(`${folder}/`) ? path.slice(folder.length + 1) : []));
  return `---\nsearch: false\n---\n# ${folder}\n\n${names.map((name) => `- [${name}](${name})`).join('\n')}\n`;
}
