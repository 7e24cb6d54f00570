import { posix } from 'node:path';
import { pagePath } from './pages.js';

/**
 * Builds the sidebar from the table of contents in docs/README.md. Each `##` heading is a section, and each list item
 * that starts with a link is a page.
 *
 * @param {string} contents
 * @returns {{ text: string, collapsed: boolean, items: { text: string, link: string }[] }[]}
 */
export function sidebarOf(contents) {
  return contents
    .split(/^## /m)
    .slice(1)
    .map((section, index) => ({
      text: section.slice(0, section.indexOf('\n')),
      collapsed: index > 1,
      items: [...section.matchAll(/^- \[([^\]]+)\]\(([^)]+)\)/gm)].map(([, text = '', link = '']) => ({
        text,
        link: `/${pagePath(posix.join('docs', link))}`,
      })),
    }));
}
