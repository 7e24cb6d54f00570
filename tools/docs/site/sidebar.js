import { posix } from 'node:path';
import { pagePath } from './pages.js';

/** @typedef {{ text: string, link?: string, collapsed?: boolean, items?: Entry[] }} Entry */

/**
 * Builds the sidebar from the table of contents in docs/README.md. Each `##` heading is a book, each `###` heading a
 * section of it, and each list item that starts with a link a page. The sections of the first book are expanded.
 *
 * @param {string} contents
 * @returns {Entry[]}
 */
export function sidebarOf(contents) {
  const [, ...books] = contents.split(/^## /m);
  return books.map((book, index) => {
    const [head = '', ...sections] = book.split(/^### /m);
    const groups = sections.map((section) => ({
      text: titleOf(section),
      collapsed: index > 0,
      items: pagesIn(section),
    }));
    return { text: titleOf(head), items: [...pagesIn(head), ...groups] };
  });
}

const titleOf = (/** @type {string} */ section) => section.slice(0, section.indexOf('\n'));

/** @param {string} section @returns {Entry[]} */
const pagesIn = (section) =>
  [...section.matchAll(/^- \[([^\]]+)\]\(([^)]+)\)/gm)].map(([, text = '', link = '']) => ({
    text,
    link: `/${pagePath(posix.join('docs', link))}`,
  }));
