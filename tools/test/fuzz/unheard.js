/**
 * Prints, as JSON, the decoders of the packages that none of the samples has gone through: they are missing in the lists. Runs as a process of its own, which
 * counts the calls of each function.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

/** What reads what this very node has written, or looks something up, and decodes nothing. */
const NOTHING_FOREIGN = [
  /^cluster\/src\/(?:storage|store\/disk)\//,
  /^cluster\/src\/node\/(?:survivor|origin)\.ts/,
  /^cluster\/src\/core\/machine\/range\.ts/,
  /^gateways\/src\/http\/live\//,
  /^gateways\/src\/redis\/consistent\/core-keys\.ts/,
  /^gateways\/src\/etcd\/(?:audit\/changes|http1\/probes)\.ts/,
  /^lab\/src\/live\/keys\//,
];
const DECODER = /^export (?:async )?function\*? ((?:decode|parse|read)[A-Z]\w*)/gm;

const PACKAGES = fileURLToPath(new URL('../../../packages/', import.meta.url));

const called = await functionsCalled(async () => {
  const { DECODERS } = await import('./decoders.js');
  for (const { samples, decode } of Object.values(DECODERS)) {
    for (const sample of samples) await decode(Buffer.from(sample));
  }
});
const unheard = ['cluster', 'gateways', 'lab', 'scenarios', 'sim']
  .flatMap((name) => decodersOf(name))
  .filter(({ file, name }) => {
    const place = pathToFileURL(join(PACKAGES, file.replace('/src/', '/dist/').replace(/\.tsx?$/, '.js'))).href;
    return !called.has(`${place} ${name}`) && !NOTHING_FOREIGN.some((path) => path.test(file));
  });
process.stdout.write(`${JSON.stringify(unheard.map(({ file, name }) => `${file} ${name}`))}\n`);

/** @param {() => Promise<void>} work */
async function functionsCalled(work) {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  await work();
  const { result } = await session.post('Profiler.takePreciseCoverage');
  const names = result.flatMap(({ url, functions }) =>
    functions.flatMap(({ functionName, ranges }) => ((ranges[0]?.count ?? 0) > 0 ? [`${url} ${functionName}`] : [])),
  );
  return new Set(names);
}

/** By their names: that is how they are called here. @param {string} name */
function decodersOf(name) {
  const files = readdirSync(join(PACKAGES, name, 'src'), { recursive: true, encoding: 'utf8' });
  return files
    .filter((file) => /\.tsx?$/.test(file) && !/\.(?:test|fixture)\.ts/.test(file))
    .flatMap((path) => {
      const file = `${name}/src/${path}`;
      const source = readFileSync(join(PACKAGES, file), 'utf8');
      return Array.from(source.matchAll(DECODER), ([, found]) => ({ file, name: found }));
    });
}
