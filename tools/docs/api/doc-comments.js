/** Reads doc comments from declaration files and turns them into Markdown. */

/** @import { Node } from '../../check/types.ts' */
/** @import { Declarations } from './declarations.js' */

/**
 * @typedef {{
 *   readonly markdown: string,
 *   readonly isInternal: boolean,
 *   readonly hasExample: boolean,
 * }} Doc
 */

/** @type {Readonly<Record<string, string>>} */
const LABELS = { default: 'Default', defaultValue: 'Default', see: 'See also' };

/**
 * Returns the doc comment that precedes a declaration or member. Its text is empty if there is none.
 *
 * @param {Declarations} file
 * @param {Node} node
 * @returns {Doc}
 */
export function docOf({ text, comments }, node) {
  const comment = comments.findLast(({ end }) => end <= node.start);
  const isAttached = comment !== undefined && /^\s*(export\s+)?$/.test(text.slice(comment.end, node.start));
  const source =
    isAttached && text.startsWith('/**', comment.start) ? text.slice(comment.start + 3, comment.end - 2) : '';
  const body = source.replace(/^[ \t]*\* ?/gm, '').trim();
  // A tag starts a line, except inside a code block, where a decorator looks the same.
  const sections = body.split(/^(?=@(?:[a-z]\w*)(?:\s|$))/m);
  return {
    markdown: sections.map(sectionMarkdown).filter(Boolean).join('\n\n'),
    isInternal: /(^|\s)@internal\b/.test(body),
    hasExample: /^@example\b/m.test(body),
  };
}

/** @param {string} section The summary, or one tag with its text. */
function sectionMarkdown(section) {
  const [, tag, rest = ''] = /^(?:@(\w+)\s*)?(.*)$/s.exec(section.trim()) ?? [];
  if (tag === 'example') return rest.includes('```') ? rest : `\`\`\`ts\n${rest}\n\`\`\``;
  const text = rest.replace(/\{@link\s+([^\s|}]+)[^}]*\}/g, '`$1`');
  if (tag === undefined || tag === 'remarks') return text;
  if (tag === 'param' || tag === 'typeParam') return text.replace(/^(\S+)\s*(?:- )?/, '`$1`: ');
  return `**${LABELS[tag] ?? tag.charAt(0).toUpperCase() + tag.slice(1)}:** ${text}`;
}
