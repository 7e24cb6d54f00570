/**
 * Prints, as JSON, the exported decoders that no fuzz sample reaches, and which therefore need a fuzz target. It runs
 * as a separate process because it uses V8's function coverage.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

/** Files whose functions match the naming pattern but only read the node's own data or perform lookups. */
const TRUSTED_INPUT = [
  /^actors\/src\/(?:directory\/directory|host\/record)\.ts/,
  /^cluster\/src\/(?:storage|leaderless\/disk)\//,
  /^cluster\/src\/node\/recovery\/(?:survivor|origin)\.ts/,
  /^cluster\/src\/core\/machine\/range\.ts/,
  /^dashboard\/src\/page\/cluster\/keys\//,
  /^dashboard\/src\/cluster\/api\//,
  /^gateways\/src\/redis\/consistent\/core-keys\.ts/,
  /^gateways\/src\/etcd\/(?:audit\/changes|http1\/probes)\.ts/,
  /^scenarios\/src\/core\/oracle\/answers\.ts/,
];
const DECODER = /^export (?:async )?function\*? ((?:decode|parse|read)[A-Z]\w*)/gm;

const PACKAGES = fileURLToPath(new URL('../../../packages/', import.meta.url));

const called = await functionsCalled(async () => {
  const { DECODERS } = await import('./decoders.js');
  for (const { samples, decode } of Object.values(DECODERS)) {
    for (const sample of samples) await decode(Buffer.from(sample));
  }
});
const uncovered = ['cluster', 'dashboard', 'gateways', 'lab', 'scenarios', 'sim']
  .flatMap((name) => decodersOf(name))
  .filter(({ file, name }) => {
    const place = pathToFileURL(join(PACKAGES, file)).href;
    return !called.has(`${place} ${name}`) && !TRUSTED_INPUT.some((path) => path.test(file));
  });
process.stdout.write(`${JSON.stringify(uncovered.map(({ file, name }) => `${file} ${name}`))}\n`);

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

/** Finds a package's decoders by naming convention (`decode…`, `parse…`, `read…`). @param {string} name */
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
