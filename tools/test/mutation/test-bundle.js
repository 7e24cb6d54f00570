import { pathToFileURL } from 'node:url';
import { rolldown } from 'rolldown';
import { parseModule } from '../../check/module.js';
import { walk } from '../../check/walk.js';

/** Replaces the `vitest` module with the API that the worker provides. */
const TEST_API = 'module.exports = globalThis.__testApi;';

/**
 * Bundles a test file and its repository imports into one CommonJS script.
 *
 * @param {string} file An absolute path.
 * @param {(file: string) => string | undefined} sourceOf Returns replacement source text for a file, if any.
 * @returns {Promise<string>}
 */
export async function bundleTest(file, sourceOf) {
  const build = await rolldown({
    input: file,
    platform: 'node',
    external: [/^node:/, 'fast-check'],
    plugins: [
      {
        name: 'mutants',
        resolveId: (id) => (id === 'vitest' ? 'vitest-stand-in' : undefined),
        load: (id) => (id === 'vitest-stand-in' ? TEST_API : sourceOf(id)),
        transform: (code, id) => (code.includes('import.meta.url') ? withOriginalUrl(code, id) : undefined),
      },
    ],
  });
  try {
    const { output } = await build.generate({ format: 'cjs', sourcemap: false });
    return output[0].code;
  } finally {
    await build.close();
  }
}

/**
 * Replaces `import.meta.url` with the module's original URL, so that the bundle still finds its test data.
 *
 * @param {string} code
 * @param {string} file
 */
function withOriginalUrl(code, file) {
  const { program } = parseModule(file, code);
  /** @type {number[]} */
  const places = [];
  walk(program, (node) => void (node.type === 'MetaProperty' && places.push(node.start)));
  return places.reduceRight(
    (text, at) =>
      text.slice(0, at) + JSON.stringify(pathToFileURL(file).href) + text.slice(at + 'import.meta.url'.length),
    code,
  );
}
