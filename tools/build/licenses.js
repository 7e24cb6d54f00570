import { readdirSync, readFileSync } from 'node:fs';

/** @import { Plugin } from 'rolldown' */

/**
 * Returns the license texts of the third-party packages in a bundle.
 *
 * @param {readonly string[]} inputs The paths of the bundled files.
 */
export function licensesOf(inputs) {
  const folders = inputs.flatMap(
    (path) => /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path.replaceAll('\\', '/'))?.[0] ?? [],
  );
  return [...new Set(folders)]
    .sort()
    .map((folder) => {
      const file = readdirSync(folder).find((name) => /^license/i.test(name));
      if (file === undefined) throw new Error(`Cannot bundle ${folder}: it has no license file.`);
      return `${folder.split('node_modules/').at(-1)}\n\n${readFileSync(`${folder}/${file}`, 'utf8')}`;
    })
    .join('\n\n');
}

/** Adds `licenses.txt` to a bundle. @returns {Plugin} */
export const licenseFile = () => ({
  name: 'license-file',
  generateBundle(_options, files) {
    const inputs = Object.values(files).flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []));
    this.emitFile({ type: 'asset', fileName: 'licenses.txt', source: licensesOf(inputs) });
  },
});
