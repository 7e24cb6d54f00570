/**
 * Generates the site's API reference. It has the same pages as the snapshots in docs/api, but includes doc comments
 * and follows re-exports into the other packages.
 */
import { MAY_IMPORT } from '../../check/layout.js';
import { slugOf } from '../../check/markdown.js';
import { isPrivate, namesUsed, textOf } from './declarations.js';
import { docOf } from './doc-comments.js';
import { entriesOf } from './pages.js';
import { declarationFiles, keyOf, resolve, usedBy } from './surface.js';

/** @import { Node, Repo } from '../../check/types.ts' */
/** @import { Declarations } from './declarations.js' */
/** @import { Location } from './surface.js' */

/** @typedef {{ readonly name: string, readonly file: Declarations, readonly nodes: readonly Node[] }} Item */

/** The other pages describe building blocks, whose thousands of names would crowd the search results. */
const SEARCHABLE = ['quorate', 'quorate/engines', 'quorate/cluster/client'];

/**
 * Returns each page's Markdown by its path in the repository.
 *
 * @param {Repo} repo
 * @param {(path: string) => string} read Reads a declaration file from the build output.
 * @returns {Map<string, string>}
 */
export function referencePages(repo, read) {
  const file = declarationFiles(read);
  const entries = Object.keys(MAY_IMPORT).flatMap((name) => entriesOf(repo, name));
  const typesOf = new Map(entries.map(({ specifier, types }) => [specifier, types]));

  /** @param {string} path @param {string} name @returns {Location} */
  const locate = (path, name) => {
    const found = resolve(file, path, name);
    if (!('specifier' in found)) return found;
    const next = typesOf.get(found.specifier);
    if (next === undefined) throw new Error(`${path} re-exports ${name} from the unknown module ${found.specifier}`);
    return locate(next, found.name);
  };
  /** @param {string} name @param {Location} place @returns {Item} */
  const item = (name, place) => ({
    name,
    file: file(place.path),
    nodes: file(place.path).declared.get(place.name) ?? [],
  });

  return new Map(
    entries.map(({ specifier, types, page }) => {
      const exported = [...file(types).exported.keys()].map((name) => ({ name, place: locate(types, name) }));
      const places = exported.map(({ place }) => place);
      const referenced = usedBy(file, places, new Set(places.map(keyOf)));
      const text = pageOf(
        specifier.replace(/^@/, ''),
        exported.map(({ name, place }) => item(name, place)),
        referenced.map((place) => item(place.name, place)),
      );
      return [page, text];
    }),
  );
}

/**
 * @param {string} specifier
 * @param {readonly Item[]} exported
 * @param {readonly Item[]} referenced Types that the exports mention.
 */
function pageOf(specifier, exported, referenced) {
  const docs = (/** @type {Item} */ { file, nodes }) => nodes.map((node) => docOf(file, node));
  const isDeprecated = (/** @type {Item} */ item) => docs(item).every((doc) => doc.isDeprecated);
  const isShown = (/** @type {Item} */ item) => !isDeprecated(item) && !docs(item).every((doc) => doc.isInternal);
  const isType = (/** @type {Item} */ { nodes }) => nodes.every(({ type }) => /^TS(Interface|TypeAlias)/.test(type));
  const isClass = (/** @type {Item} */ { nodes }) => nodes.some(({ type }) => type === 'ClassDeclaration');
  const shown = exported.filter(isShown);
  /** @type {[heading: string, items: Item[]][]} */
  const groups = [
    ['Functions and constants', shown.filter((item) => !isType(item) && !isClass(item))],
    ['Classes', shown.filter(isClass)],
    ['Types', shown.filter(isType)],
    ['Referenced types', referenced.filter(isShown)],
  ];
  for (const [, items] of groups) items.sort((a, b) => a.name.localeCompare(b.name, 'en'));
  const anchors = anchorsOf(groups.flatMap(([, items]) => items));
  const deprecated = exported.filter(isDeprecated).map((item) => listItem(item.name, docs(item)[0]?.markdown ?? ''));

  return `${[
    `---\nsearch: ${SEARCHABLE.includes(specifier)}\n---\n# ${specifier}`,
    `Import these names from \`'${specifier}'\`.`,
    ...groups.flatMap(([heading, items]) =>
      items.length === 0 ? [] : [`## ${heading}`, ...items.flatMap((item) => sectionOf(item, anchors))],
    ),
    ...(deprecated.length === 0 ? [] : ['## Deprecated names', ...deprecated]),
  ].join('\n\n')}\n`;
}

/**
 * Anchors ignore case, so `lock` and `Lock` become `lock` and `lock-1`.
 *
 * @param {readonly Item[]} items In page order.
 * @returns {Map<string, string>}
 */
function anchorsOf(items) {
  const slugs = items.map(({ name }) => slugOf(name));
  return new Map(
    items
      .map(({ name }, index) => {
        const earlier = slugs.slice(0, index).filter((slug) => slug === slugs[index]).length;
        return /** @type {const} */ ([name, `${slugs[index]}${earlier === 0 ? '' : `-${earlier}`}`]);
      })
      .reverse(),
  );
}

/**
 * @param {Item} item
 * @param {ReadonlyMap<string, string>} anchors
 * @returns {string[]}
 */
function sectionOf({ name, file, nodes }, anchors) {
  const related = [...new Set(nodes.flatMap((node) => [...namesUsed(node)]))]
    .filter((other) => other !== name && anchors.has(other))
    .map((other) => `[\`${other}\`](#${anchors.get(other)})`);
  return [
    `### ${name}`,
    ...nodes.flatMap((node) => declarationMarkdown(file, node)),
    related.length === 0 ? '' : `See ${related.join(', ')}.`,
  ].filter(Boolean);
}

/**
 * A class, interface or object type gets a list of its members. Any other declaration is shown whole.
 *
 * @param {Declarations} file
 * @param {Node} node
 * @returns {string[]}
 */
function declarationMarkdown(file, node) {
  const body = node['body'] ?? node['typeAnnotation'] ?? node['declarations']?.[0].id.typeAnnotation?.typeAnnotation;
  /** @type {readonly Node[] | undefined} */
  const members = /^(ClassBody|TSInterfaceBody|TSTypeLiteral)$/.test(body?.type)
    ? (body.body ?? body.members)
    : undefined;
  const head = members === undefined ? textOf(file, node) : `${file.text.slice(node.start, body.start)}{ … }`;
  const listed = (members ?? []).flatMap((member) => {
    const { markdown, isInternal } = docOf(file, member);
    if (isInternal || isPrivate(member)) return [];
    const signature = textOf(file, member)
      .replace(/\s+/g, ' ')
      .replace(/^readonly |( \| undefined)?;$/g, (match) =>
        match.includes('|') && !member['optional'] ? ' | undefined' : '',
      );
    return listItem(signature, markdown);
  });
  return [`\`\`\`ts\n${head.replace(/^declare /, '')}\n\`\`\``, docOf(file, node).markdown, ...listed];
}

/** @param {string} code @param {string} markdown */
const listItem = (code, markdown) => `- \`\` ${code} \`\`\n\n${markdown.replace(/^(?=.)/gm, '  ')}`.trimEnd();
