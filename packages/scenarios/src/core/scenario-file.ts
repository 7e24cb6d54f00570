/**
 * The contents of a scenario file, which lets one command reproduce a run:
 *
 *     {
 *       "nodes": 3, "seconds": 5, "families": [],
 *       "scenario": { "shape": { "clients": 1 }, "raft": { "preVote": false }, "profile": { "turnMs": 0.05 } },
 *       "faults": [{ "kind": "kill", "atMs": 400, "forMs": 20, "nodes": ["@leader"] }]
 *     }
 *
 * Anything that the file omits is derived from the seed. The file contains no seed, so it can be run with any.
 */
import { FAULT_FAMILIES, type Fault, formatFaults, parseFaults } from '@quorate/sim/nemesis';
import type { Scenario } from './scenario.ts';
import type { SeedOptions } from './seed-options.ts';
import { drawShape } from './shape.ts';

export type LaidOut = Partial<Pick<SeedOptions, 'nodes' | 'seconds' | 'families' | 'faults' | 'scenario'>>;

type Check = (value: unknown, path: string) => void;
type Checks = Readonly<Record<string, Check>>;

/** The name of the top-level object in error messages. */
const ROOT_PATH = 'the file';
const NODES_MAX = 9;
const SECONDS_MAX = 3600;

/** Validates the parsed JSON of a scenario file. Throws a `RangeError` that names the invalid field. */
export function readScenario(found: unknown): LaidOut {
  expectFields(found, ROOT_PATH, {
    nodes: wholeUpTo(NODES_MAX),
    seconds: wholeUpTo(SECONDS_MAX),
    families: expectFamilies,
    scenario: expectScenario,
    faults: expectFaults,
  });
  return found as LaidOut;
}

export function formatScenario({ nodes, seconds, families, scenario, faults }: LaidOut): string {
  return `${JSON.stringify({ nodes, seconds, families, scenario, faults }, undefined, 1)}\n`;
}

function expectScenario(value: unknown, path: string): void {
  expectFields(value, path, {
    shape: (shape, at) => expectLike(shape, at, SHAPE),
    raft: expectRaft,
    profile: (profile, at) => expectFields(profile, at, { turnMs: number, quality: object, syncLatency: object }),
    sparesMajority: boolean,
  });
}

/** A sample of the workload settings (`Shape`), used for validation. Every seed gives the same fields and types. */
const SHAPE = Object.fromEntries(
  Object.entries(drawShape('1', 3)).filter(([name]) => name !== 'nodes' && name !== 'raft'),
);

/** Checks that `value` has only fields of `sample`, with the same types. Fields may be omitted. */
function expectLike(value: unknown, path: string, sample: object): void {
  const checks = Object.entries(sample).map(([name, like]): [string, Check] => [
    name,
    (field, at) =>
      typeof like === 'object' ? expectLike(field, at, like as object) : expectType(field, at, typeof like),
  ]);
  expectFields(value, path, Object.fromEntries(checks));
}

/** A validator for each Raft group option. */
const RAFT: { readonly [option in keyof Required<NonNullable<Scenario['raft']>>]: Check } = {
  electionTimeoutMs: number,
  heartbeatIntervalMs: number,
  commitNoticeMs: number,
  preVote: boolean,
  checkQuorum: boolean,
  reads: (value, path) => expectOneOf(value, path, ['index', 'lease']),
  clockDriftMs: number,
  inflightMessagesMax: number,
  inflightBytesMax: number,
  appendBytesMax: number,
  uncommittedBytesMax: number,
  quiesceAfterMs: number,
  snapshotEntries: number,
  snapshotBytes: number,
  trailingEntries: number,
  trailingBytes: number,
  readTimeoutMs: number,
  transferTimeoutMs: number,
  applyBacklogBytesMax: number,
  queuedProposalsMax: number,
};

function expectRaft(value: unknown, path: string): void {
  expectFields(value, path, RAFT);
}

function expectFamilies(value: unknown, path: string): void {
  for (const [i, family] of list(value, path).entries()) expectOneOf(family, `${path}[${i}]`, FAULT_FAMILIES);
}

function expectFaults(value: unknown, path: string): void {
  const faults = list(value, path) as readonly Fault[];
  try {
    parseFaults(formatFaults(faults));
  } catch (error) {
    throw new RangeError(`${path}: ${(error as Error).message}`);
  }
}

function expectFields(value: unknown, path: string, checks: Checks): void {
  object(value, path);
  for (const [name, field] of Object.entries(value as object)) {
    if (!Object.hasOwn(checks, name)) {
      throw new RangeError(`${path} has the unknown field ${name}; valid fields: ${Object.keys(checks).join(', ')}`);
    }
    checks[name]!(field, path === ROOT_PATH ? name : `${path}.${name}`);
  }
}

function object(value: unknown, path: string): void {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new RangeError(`${path}: expected an object, got ${JSON.stringify(value)}`);
  }
}

function list(value: unknown, path: string): readonly unknown[] {
  if (!Array.isArray(value)) throw new RangeError(`${path}: expected an array, got ${JSON.stringify(value)}`);
  return value;
}

function number(value: unknown, path: string): void {
  expectType(value, path, 'number');
}

function boolean(value: unknown, path: string): void {
  expectType(value, path, 'boolean');
}

function expectType(value: unknown, path: string, type: string): void {
  if (typeof value === type) return;
  throw new RangeError(`${path}: expected a ${type}, got ${JSON.stringify(value)}`);
}

function expectOneOf(value: unknown, path: string, known: readonly string[]): void {
  if (known.includes(value as string)) return;
  throw new RangeError(`${path} is ${JSON.stringify(value)}; valid values: ${known.join(', ')}`);
}

function wholeUpTo(most: number): Check {
  return (value, path) => {
    if (Number.isSafeInteger(value) && (value as number) >= 1 && (value as number) <= most) return;
    throw new RangeError(`${path}: expected an integer from 1 to ${most}, got ${JSON.stringify(value)}`);
  };
}
