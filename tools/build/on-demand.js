/**
 * Makes the chunks of the features load when the coordinator first uses them.
 *
 * Methods such as `shared.queue()` are synchronous, so they cannot use `import()`. Each feature's chunk is therefore
 * turned into a CommonJS file, which `require` can load at any time. The file exports a function that receives its
 * imports and returns its exports, so it shares every class with the ES modules.
 * docs/decisions/0067-features-load-on-demand.md explains the choice.
 */
import { posix } from 'node:path';
import { parseSync, Visitor } from 'oxc-parser';

/** @import { Plugin } from 'rolldown' */
/** @import { Node } from '../check/types.ts' */
/** @typedef {{ start: number, end: number, text: string }} Edit */

const INDEX = 'features.cjs';

/**
 * Rewrites ES modules, and returns the new set of files.
 *
 * @param {ReadonlyMap<string, string>} files The code of each chunk, by path.
 * @param {string} loader The path of the chunk that loads the features. It may use them only inside functions.
 * @param {(path: string) => boolean} isFeature Selects the chunks that load on demand, in the folder of `loader`.
 * @returns {Map<string, string>}
 */
export function loadingOnDemand(files, loader, isFeature) {
  const folder = posix.dirname(loader);
  const features = [...files.keys()].filter(isFeature);
  const names = new Set(features.map((path) => posix.basename(path)));
  /** @param {string} specifier */
  const namesFeature = (specifier) => specifier.startsWith('.') && names.has(posix.basename(specifier));
  /** What the features import, apart from each other and from packages. @type {Set<string>} */
  const provided = new Set();
  /** @type {Map<string, string>} */
  const result = new Map();

  for (const [path, code] of files) {
    if (isFeature(path)) {
      const imports = importsOf(path, code);
      for (const { specifier, bindings } of imports) {
        if (isPackage(specifier)) continue;
        if (!namesFeature(specifier)) provided.add(specifier);
        refuseVariables(path, bindings, files.get(posix.join(folder, specifier)) ?? '');
      }
      result.set(commonJsName(path), asFunction(path, code, imports));
    } else if (path !== loader) {
      const mentions = [...code.matchAll(/"(\.[^"\n]+\.js)"/g)].filter(([, name = '']) => namesFeature(name));
      const imports = mentions.length === 0 ? [] : importsOf(path, code).filter((each) => namesFeature(each.specifier));
      if (imports.length !== mentions.length)
        throw new Error(`${path} must reach the code of a feature through a static import.`);
      const from = `./${posix.relative(posix.dirname(path), loader)}`.replace('./../', '../');
      result.set(path, imports.length === 0 ? code : loadingAtStart(code, imports, from));
    }
  }

  const code = files.get(loader) ?? '';
  const deferred = importsOf(loader, code).filter(({ specifier }) => namesFeature(specifier));
  result.set(loader, `${loadingAtUse(loader, code, deferred)}\n\n${loaderOf([...provided].sort())}`);
  // Bundlers and file tracers follow a `require` call only in a CommonJS file, and only with a literal path.
  const lines = [...names].sort().map((name) => `\t"./${name}": () => require("./${commonJsName(name)}"),\n`);
  result.set(posix.join(folder, INDEX), `"use strict";\nmodule.exports = {\n${lines.join('')}};\n`);
  return result;
}

/**
 * @param {string} loader The name of the chunk that loads the features.
 * @param {string} prefix The start of the names of the features' chunks.
 * @returns {Plugin}
 */
export const onDemand = (loader, prefix) => ({
  name: 'on-demand',
  generateBundle(_options, bundle) {
    const chunks = Object.values(bundle).filter((file) => file.type === 'chunk');
    const features = new Set(chunks.filter(({ name }) => name.startsWith(prefix)).map(({ fileName }) => fileName));
    const files = loadingOnDemand(
      new Map(chunks.map(({ fileName, code }) => [fileName, code])),
      chunks.find(({ name }) => name === loader)?.fileName ?? '',
      (path) => features.has(path),
    );
    for (const chunk of chunks) {
      const code = files.get(chunk.fileName);
      if (code === undefined) delete bundle[chunk.fileName];
      else if (code !== chunk.code) chunk.code = code;
      files.delete(chunk.fileName);
    }
    for (const [fileName, source] of files) this.emitFile({ type: 'asset', fileName, source });
  },
});

/** The suffix keeps these files apart from the chunks of the CommonJS build. @param {string} path */
const commonJsName = (path) => path.replace(/\.js$/, '.lazy.cjs');

/** @param {string} specifier */
const isPackage = (specifier) => !/^(\.|node:)/.test(specifier);

/** Returns the source of `loadChunk`. @param {readonly string[]} provided */
const loaderOf = (provided) => `${provided.map((name, index) => `import * as chunk${index} from "${name}";`).join('\n')}
import features from "./${INDEX}";

const loadedChunks = {
${provided.map((name, index) => `\t"${name}": chunk${index},`).join('\n')}
};
function loadChunk(name) {
\treturn loadedChunks[name] ??= features[name]()(loadChunk);
}

export { loadChunk };
`;

/** @param {string} path @param {string} code */
function importsOf(path, code) {
  return parseSync(path, code).module.staticImports.map(({ start, end, moduleRequest, entries }) => ({
    start,
    end,
    specifier: moduleRequest.value,
    /** `imported` is undefined for a namespace. */
    bindings: entries.map(({ importName, localName }) => ({
      imported: importName.kind === 'Default' ? 'default' : (importName.name ?? undefined),
      local: localName.value,
    })),
  }));
}
/** @typedef {ReturnType<typeof importsOf>[number]} Import */

/**
 * A feature copies its imports when it loads, so it would not see a later assignment.
 *
 * @param {string} path
 * @param {Import['bindings']} bindings
 * @param {string} exporter
 */
function refuseVariables(path, bindings, exporter) {
  const variables = new Set([...exporter.matchAll(/^let ([\w$]+)/gm)].map(([, name]) => name));
  const variable = bindings.find(({ imported }) => variables.has(imported));
  if (variable !== undefined) throw new Error(`${path} imports the variable ${variable.imported}. Export a function.`);
}

/** Returns the expression for the exports of a chunk, as seen from the loader's folder. @param {string} specifier */
const load = (specifier) => `loadChunk("${specifier.startsWith('.') ? `./${posix.basename(specifier)}` : specifier}")`;

/** Turns a feature's ES module into a CommonJS file. @param {string} path @param {string} code @param {Import[]} imports */
function asFunction(path, code, imports) {
  const { program, module } = parseSync(path, code);
  if (module.importMetas.length > 0) throw new Error(`${path} loads on demand, so it cannot use import.meta.`);
  const edits = imports.map(({ start, end, specifier, bindings }) => {
    const source = isPackage(specifier) ? `require("${specifier}")` : load(specifier);
    const named = bindings.flatMap(({ imported, local }) => (imported === undefined ? [] : property(imported, local)));
    const targets = bindings.filter(({ imported }) => imported === undefined).map(({ local }) => local);
    if (named.length > 0) targets.push(`{ ${named.join(', ')} }`);
    return { start, end, text: targets.map((target) => `const ${target} = ${source};`).join(' ') };
  });
  for (const { type, start, end, specifiers } of /** @type {Node[]} */ (program.body)) {
    if (type !== 'ExportNamedDeclaration') continue;
    const members = specifiers.map((/** @type {Node} */ { exported, local }) => property(exported.name, local.name));
    edits.push({ start, end, text: `return { ${members.join(', ')} };` });
  }
  // The parentheses make V8 compile the function immediately, instead of scanning it twice.
  return checked(path, `"use strict";\nmodule.exports = (function (loadChunk) {\n${edited(code, edits)}\n});\n`);
}

/** Makes a chunk load the features that it imports. @param {string} code @param {Import[]} imports @param {string} from */
function loadingAtStart(code, imports, from) {
  const edits = imports.map(({ start, end, specifier, bindings }) => {
    // The annotation lets a bundler drop an unused import.
    const lines = bindings.map(
      ({ imported, local }) => `const ${local} = /* @__PURE__ */ (() => ${load(specifier)}.${imported})();`,
    );
    return { start, end, text: lines.join('\n') };
  });
  return `import { loadChunk } from "${from}";\n${edited(code, edits)}`;
}

/** Makes each use of an import load its chunk. @param {string} path @param {string} code @param {Import[]} imports */
function loadingAtUse(path, code, imports) {
  const uses = new Map(
    imports.flatMap(({ specifier, bindings }) =>
      bindings.map(({ imported, local }) => [local, `(${load(specifier)}.${imported})`]),
    ),
  );
  const rest = edited(
    code,
    imports.map(({ start, end }) => ({ start, end: code[end] === '\n' ? end + 1 : end, text: '' })),
  );
  /** The names of properties and methods, which are not uses. @type {Set<unknown>} */
  const keys = new Set();
  /** @param {{ computed: boolean, key: unknown }} node */
  const skipKey = ({ computed, key }) => void (computed || keys.add(key));
  /** @type {Edit[]} */
  const edits = [];
  new Visitor({
    MemberExpression: ({ computed, property: key }) => skipKey({ computed, key }),
    MethodDefinition: skipKey,
    PropertyDefinition: skipKey,
    Property: (node) => void (node.shorthand || skipKey(node)),
    Identifier(node) {
      const text = uses.get(node.name);
      if (text !== undefined && !keys.has(node)) edits.push({ start: node.start, end: node.end, text });
    },
  }).visit(parseSync(path, rest).program);
  // A local variable or a shorthand property with the name of an import becomes a syntax error.
  return checked(path, edited(rest, edits));
}

/** @param {string} key @param {string} value */
const property = (key, value) => (key === value ? key : `${key}: ${value}`);

/** @param {string} code @param {readonly Edit[]} edits */
function edited(code, edits) {
  let result = '';
  let copied = 0;
  for (const { start, end, text } of edits.toSorted((a, b) => a.start - b.start)) {
    result += code.slice(copied, start) + text;
    copied = end;
  }
  return result + code.slice(copied);
}

/** @param {string} path @param {string} code */
function checked(path, code) {
  const [error] = parseSync(path, code).errors;
  if (error !== undefined) throw new Error(`${path} cannot load on demand: ${error.message}\n${error.codeframe}`);
  return code;
}
