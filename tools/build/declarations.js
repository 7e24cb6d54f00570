import { basename } from 'node:path';
import { parseSync, Visitor } from 'oxc-parser';

/** @import { Plugin } from 'rolldown' */

/**
 * Removes the members of classes, interfaces and object types whose doc comment has the tag `@internal`.
 *
 * The compiler's `stripInternal` cannot do this, because the workspace packages use each other's internal members.
 *
 * @param {string} code The text of a declaration file.
 */
export function withoutInternalMembers(code) {
  const { program, comments } = parseSync('module.d.ts', code);
  const tagged = comments.filter(({ value }) => /^\*.*(?<![\w`])@internal\b/s.test(value));
  /** @type {[start: number, end: number][]} */
  const ranges = [];
  /** @param {{ start: number }} parent @param {readonly { start: number, end: number }[]} members */
  const collect = (parent, members) => {
    let from = parent.start + 1;
    for (const { start, end } of members) {
      if (tagged.some((comment) => comment.start >= from && comment.end <= start)) ranges.push([from, end]);
      from = end;
    }
  };
  new Visitor({
    ClassBody: (node) => collect(node, node.body),
    TSInterfaceBody: (node) => collect(node, node.body),
    TSTypeLiteral: (node) => collect(node, node.members),
  }).visit(program);

  let result = '';
  let copied = 0;
  for (const [start, end] of ranges.sort(([a], [b]) => a - b)) {
    // A range that starts earlier is nested in one that has been removed.
    if (start < copied) continue;
    result += code.slice(copied, start);
    copied = end;
  }
  return result + code.slice(copied);
}

/** @returns {Plugin} */
export const stripInternalMembers = () => ({
  name: 'strip-internal-members',
  transform: { order: 'pre', filter: { id: /\.d\.ts$/, code: '@internal' }, handler: withoutInternalMembers },
});

/** Adds a `.d.ts` file beside each `.d.cts` entry point that re-exports it for ES modules. @returns {Plugin} */
export const esmDeclarations = () => ({
  name: 'esm-declarations',
  generateBundle(_options, files) {
    for (const file of Object.values(files)) {
      if (file.type !== 'chunk' || !file.isEntry) continue;
      const name = file.fileName.replace(/\.d\.cts$/, '');
      this.emitFile({ type: 'asset', fileName: `${name}.d.ts`, source: `export * from './${basename(name)}.cjs';\n` });
    }
  },
});
