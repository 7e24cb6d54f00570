/** Generates the site's API reference: one page for each entry point, with the doc comments. */
import { posix } from 'node:path';
import { slugOf } from '../../check/markdown.js';
import { walk } from '../../check/walk.js';
import { textOf } from './declarations.js';
import { docOf } from './doc-comments.js';
import { membersOf, publicApi } from './public-api.js';

/** @import { Node, Repo } from '../../check/types.ts' */
/** @import { Declarations } from './declarations.js' */
/** @import { PackageResolver } from './origins.js' */
/** @import { Item, Subpath } from './public-api.js' */

/** @typedef {[heading: string, items: Item[]]} Group */

/** The other pages describe building blocks, whose thousands of names would crowd the search results. */
const SEARCHABLE = ['quorate', 'quorate/engines', 'quorate/cluster/client'];

/**
 * Returns each page's Markdown by its path in the repository.
 *
 * @param {Repo} repo
 * @param {PackageResolver} [resolvePackage]
 * @returns {Map<string, string>}
 */
export function referencePages(repo, resolvePackage) {
  const pages = publicApi(repo, resolvePackage).map((subpath) => {
    const groups = groupsOf(subpath.exported.filter(isShown));
    return { ...subpath, groups, anchors: anchorsOf(groups.flatMap(([, items]) => items)) };
  });

  return new Map(
    pages.map((current) => {
      /** @param {Item} item Links to its section on this page, or else on a page that exports it. */
      const linkTo = ({ name, key }) => {
        const home = [current, ...pages].find(({ anchors }) => anchors.has(key));
        if (home === undefined) return [];
        const path = home === current ? '' : posix.relative(posix.dirname(current.page), home.page);
        return [`[\`${name}\`](${path}#${home.anchors.get(key)})`];
      };
      return [current.page, pageOf(current, current.groups, linkTo)];
    }),
  );
}

const docsOf = (/** @type {Item} */ { file, nodes }) => nodes.map((node) => docOf(file, node));
const isShown = (/** @type {Item} */ item) => !docsOf(item).every((doc) => doc.isInternal);
const isType = (/** @type {Item} */ { nodes }) => nodes.every(({ type }) => /^TS(Interface|TypeAlias)/.test(type));
const isClass = (/** @type {Item} */ { nodes }) => nodes.some(({ type }) => type === 'ClassDeclaration');

/**
 * Sorts a page's exports into groups, and adds the types that they mention but that no subpath exports.
 *
 * @param {readonly Item[]} shown
 * @returns {Group[]}
 */
function groupsOf(shown) {
  /** @type {Map<string, Item>} */
  const referenced = new Map();
  const open = [...shown];
  for (let item = open.pop(); item !== undefined; item = open.pop()) {
    for (const other of item.mentions()) {
      if (other.isExported || referenced.has(other.key) || !isShown(other)) continue;
      referenced.set(other.key, other);
      open.push(other);
    }
  }
  /** @type {Group[]} */
  const groups = [
    ['Functions and constants', shown.filter((item) => !isType(item) && !isClass(item))],
    ['Classes', shown.filter(isClass)],
    ['Types', shown.filter(isType)],
    ['Referenced types', [...referenced.values()]],
  ];
  for (const [, items] of groups) items.sort((a, b) => a.name.localeCompare(b.name, 'en'));
  return groups.filter(([, items]) => items.length > 0);
}

/**
 * @param {Subpath} subpath
 * @param {readonly Group[]} groups
 * @param {(item: Item) => string[]} linkTo
 */
function pageOf({ specifier }, groups, linkTo) {
  return `${[
    `---\nsearch: ${SEARCHABLE.includes(specifier)}\n---\n# ${specifier}`,
    `Import these names from \`'${specifier}'\`.`,
    ...groups.flatMap(([heading, items]) => [`## ${heading}`, ...items.flatMap((item) => sectionOf(item, linkTo))]),
  ].join('\n\n')}\n`;
}

/**
 * Returns each item's anchor by its key. Anchors ignore case, so `lock` and `Lock` become `lock` and `lock-1`.
 *
 * @param {readonly Item[]} items In page order.
 * @returns {Map<string, string>}
 */
function anchorsOf(items) {
  const slugs = items.map(({ name }) => slugOf(name));
  return new Map(
    items.map(({ key }, index) => {
      const earlier = slugs.slice(0, index).filter((slug) => slug === slugs[index]).length;
      return [key, `${slugs[index]}${earlier === 0 ? '' : `-${earlier}`}`];
    }),
  );
}

/**
 * @param {Item} item
 * @param {(item: Item) => string[]} linkTo
 * @returns {string[]}
 */
function sectionOf(item, linkTo) {
  const { name, key, nodes, mentions } = item;
  const related = new Set(mentions().flatMap((other) => (other.key === key ? [] : linkTo(other))));
  return [
    `### ${name}`,
    ...nodes.flatMap((node) => declarationMarkdown(item, node)),
    related.size === 0 ? '' : `See ${[...related].join(', ')}.`,
  ].filter(Boolean);
}

/**
 * A class, interface or object type gets a list of its members. Any other declaration is shown whole.
 *
 * @param {Item} item
 * @param {Node} node
 * @returns {string[]}
 */
function declarationMarkdown(item, node) {
  const { file } = item;
  const { body, members = [] } = membersOf(item, node) ?? {};
  const textBefore = (/** @type {Node} */ { start }) => textOf(file, { ...node, end: start });
  const head = body === undefined ? textOf(file, node) : `${textBefore(body)} { … }`;
  const listed = members.map(({ file, member }) => {
    const signature = textOf(file, member)
      .replace(/\s+/g, ' ')
      .replace(/^((?:protected |static )*)override /, '$1')
      .replace(/^readonly |( \| undefined)?;$/g, (match) =>
        match.includes('|') && !member['optional'] ? ' | undefined' : '',
      );
    return listItem(signature, withNestedDocs(file, member));
  });
  const description = body === undefined ? withNestedDocs(file, node) : docOf(file, node).markdown;
  return [`\`\`\`ts\n${head}\n\`\`\``, description, ...listed];
}

/**
 * Returns a node's doc comment, followed by those of the parameters and properties inside it, which its signature is
 * shown without.
 *
 * @param {Declarations} file
 * @param {Node} node
 */
function withNestedDocs(file, node) {
  const paragraphs = [docOf(file, node).markdown];
  walk(node, (parent) => {
    for (const child of [...(parent['params'] ?? []), ...(parent['members'] ?? [])]) {
      const name = (child.key ?? child).name;
      const { markdown, isInternal } = docOf(file, child);
      if (typeof name === 'string' && markdown !== '' && !isInternal) paragraphs.push(`\`${name}\`: ${markdown}`);
    }
    return true;
  });
  return paragraphs.filter(Boolean).join('\n\n');
}

/** @param {string} code @param {string} markdown */
const listItem = (code, markdown) => `- \`\` ${code} \`\`\n\n${markdown.replace(/^(?=.)/gm, '  ')}`.trimEnd();
