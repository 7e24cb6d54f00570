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
    .map((folder) => `${folder.split('node_modules/').at(-1)}\n\n${licenseOf(folder)}`)
    .join('\n\n');
}

/** Returns a package's license file, or else the license and source that its manifest names. @param {string} folder */
function licenseOf(folder) {
  const file = readdirSync(folder).find((name) => /^license/i.test(name));
  if (file !== undefined) return readFileSync(`${folder}/${file}`, 'utf8');
  const { license, repository } = JSON.parse(readFileSync(`${folder}/package.json`, 'utf8'));
  if (license === undefined) throw new Error(`Cannot bundle ${folder}: it has no license.`);
  return `${license} license. The package has no license file; see ${repository.url}`;
}

/** Adds `licenses.txt` to a bundle. @returns {Plugin} */
export const licenseFile = () => ({
  name: 'license-file',
  generateBundle(_options, files) {
    const inputs = Object.values(files).flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []));
    this.emitFile({ type: 'asset', fileName: 'licenses.txt', source: licensesOf(inputs) });
  },
});
