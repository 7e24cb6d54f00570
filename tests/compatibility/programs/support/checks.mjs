/** Comparisons that collect their failures, so that one run reports everything that is wrong with a sample. */
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect, isDeepStrictEqual } from 'node:util';

const faults = [];
let comparisons = 0;

/** `isDeepStrictEqual()` does not compare the content of `Temporal` values, so each is replaced by its type and text. */
function comparable(value, ancestors = []) {
  if (typeof value !== 'object' || value === null) return value;
  if (value[Symbol.toStringTag]?.startsWith('Temporal.')) return Symbol.for(`${value[Symbol.toStringTag]} ${value}`);
  if (ancestors.includes(value)) return Symbol.for(`circular reference to depth ${ancestors.indexOf(value)}`);
  const member = (each) => comparable(each, [...ancestors, value]);
  if (value instanceof Map || value instanceof Set) return new value.constructor([...value].map(member));
  if (Array.isArray(value)) return value.map(member);
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  return Object.fromEntries(Object.entries(value).map(member));
}

const shown = (value) => inspect(comparable(value), { depth: 5, breakLength: Infinity, compact: true }).slice(0, 400);

export function same(what, found, expected) {
  comparisons++;
  if (!isDeepStrictEqual(comparable(found), comparable(expected)))
    faults.push(`${what}: ${shown(found)}, not ${shown(expected)}`);
}

export function failed(error) {
  faults.push(inspect(error));
}

/** Fields that hold an application's own values. */
const VALUES = ['data', 'progress', 'result', 'input', 'value', 'body'];
/** The other fields of jobs, runs, events and groups that the manual shows. */
const SHOWN = [
  'id',
  'key',
  'name',
  'state',
  'priority',
  'error',
  'errors',
  'errorDetails',
  'message',
  'code',
  'stack',
  'log',
  'scheduledAt',
  'outcome',
  'steps',
  'signals',
  'position',
  'partition',
  'time',
  'failure',
  'lag',
  'stopped',
  'step',
  'why',
  'tags',
  'restarts',
  'version',
  'isPaused',
  'uniqueId',
  'holdsKey',
  'trigger',
  'event',
];

/** Compares with a release's JSON. Ignores added fields, and removed ones that the manual did not show. */
export function sameAsRecorded(what, found, recorded) {
  if (typeof recorded !== 'object' || typeof found !== 'object' || !recorded || !found)
    return same(what, found instanceof Date ? found.toISOString() : found, recorded);
  if (Array.isArray(recorded)) same(`the length of ${what}`, found.length, recorded.length);
  for (const [key, each] of Object.entries(recorded)) {
    if (VALUES.includes(key)) same(`${what}, ${key}`, found[key], each);
    else if (key in found || SHOWN.includes(key)) sameAsRecorded(`${what}, ${key}`, found[key], each);
  }
}

/** Since d15eb16a, an ID is stored with a fingerprint, and a repeat with other content needs this option. */
export const otherContent = (facts) => (facts.fingerprints ? { whenUsed: 'ignore' } : {});

export const codeOf = (promise) =>
  promise.then(
    () => 'no error',
    (error) => error.code,
  );
export const plain = (value) => JSON.parse(JSON.stringify(value));
/** Lets every step end, so that one failure hides no other. */
export const together = (...steps) => Promise.all(steps.map((step) => step.catch(failed)));
export async function all(entries) {
  const found = [];
  for await (const entry of entries) found.push(entry);
  return found;
}

/** Polls `ask` until its result is truthy, and returns that. */
export async function until(what, ask) {
  const deadline = performance.now() + 40_000;
  let cause;
  while (performance.now() < deadline) {
    try {
      const result = await ask();
      if (result) return result;
    } catch (error) {
      cause = error;
    }
    await sleep(100);
  }
  throw new Error(`timed out waiting for ${what}`, { cause });
}

/**
 * Calls the function that the command line names, with the unpacked sample's directory and the facts that the release
 * recorded in it. Prints the outcome as JSON, and exits.
 */
export async function runPart(parts) {
  const [name, directory] = process.argv.slice(2);
  const factsFile = `${directory}/facts.json`;
  const facts = existsSync(factsFile) ? JSON.parse(readFileSync(factsFile, 'utf8')) : undefined;
  await parts[name](directory, facts).catch(failed);
  process.stdout.write(`\n${JSON.stringify({ faults, comparisons })}`, () => process.exit());
}
