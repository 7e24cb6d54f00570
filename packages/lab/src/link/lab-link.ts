/**
 * A run of the Raft simulation and a time in it, as encoded in the URL fragment. It determines the whole run, so
 * everyone who opens the link sees the same:
 *
 *     #seed=7&nodes=5&do=kill.n1@1200,start.n1@4000&at=3100
 *
 * With `faults`, it is a run of `quorate sim core --faults`. Without, the cluster is healthy until the user injects a
 * fault.
 */
import { INTERVENTIONS, type Intervention } from '@quorate/scenarios/core';
import { FAULT_FAMILIES, type FaultFamily } from '@quorate/sim/nemesis';
import { RULE_NAMES, type RuleName } from './raft-rules.ts';

export interface LabLink {
  readonly seed: string;
  readonly nodes: number;
  /** Simulated seconds until all faults are healed and the run is checked. */
  readonly seconds: number;
  /** The families of random faults, or undefined for a healthy cluster with a light load. */
  readonly families: readonly FaultFamily[] | undefined;
  /** The indexes of the seed's faults to skip. */
  readonly without: readonly number[];
  /** The faults that the user injected, sorted by time. */
  readonly interventions: readonly Intervention[];
  /** The simulated time to show. */
  readonly atMs: number;
  /**
   * Selects the fault scenario that targets one of Raft's safety rules. `isOut` disables the rule. The scenario sets
   * its own duration and number of nodes.
   */
  readonly rule?: { readonly name: RuleName; readonly isOut: boolean };
}

export const DEFAULT_LINK: LabLink = {
  seed: '1',
  nodes: 5,
  seconds: 60,
  families: undefined,
  without: [],
  interventions: [],
  atMs: 0,
};

const NODES_MAX = 9;
const SECONDS_MAX = 3600;
const INTERVENTIONS_MAX = 200;
const SEED = /^(\d{1,20}|0x[0-9a-f]{1,16})$/i;
const INTERVENTION = /^([a-z]+)\.(n[1-9]\d*)@(\d+(?:\.\d+)?)$/;

/** Formats a link as a URL fragment, without the `#`. Optional fields with default values are omitted. */
export function formatLink(link: LabLink): string {
  const { seed, nodes, seconds, families, without, interventions, atMs, rule } = link;
  const parts = [`seed=${seed}`, `nodes=${nodes}`];
  if (seconds !== DEFAULT_LINK.seconds) parts.push(`seconds=${seconds}`);
  if (rule !== undefined) parts.push(`${rule.isOut ? 'without-rule' : 'with-rule'}=${rule.name}`);
  if (families !== undefined) parts.push(`faults=${nameOf(families)}`);
  if (without.length > 0) parts.push(`without=${without.join(',')}`);
  if (interventions.length > 0) parts.push(`do=${interventions.map(formatIntervention).join(',')}`);
  if (atMs > 0) parts.push(`at=${atMs}`);
  return parts.join('&');
}

/**
 * Parses a URL fragment, with or without its `#`.
 *
 * @throws RangeError that names the unknown or invalid field.
 */
export function readLink(text: string): LabLink {
  const fields = new URLSearchParams(text.replace(/^#/, ''));
  for (const name of fields.keys()) if (!FIELDS.includes(name)) throw wrong(name, 'is not a known field');
  const seed = fields.get('seed') ?? DEFAULT_LINK.seed;
  if (!SEED.test(seed)) throw wrong('seed', `must be a whole number, but is ${JSON.stringify(seed)}`);
  const nodes = numberIn(fields, 'nodes', 1, NODES_MAX);
  const faults = fields.get('faults');
  const rule = ruleIn(fields);
  return {
    ...(rule && { rule }),
    seed,
    nodes,
    seconds: numberIn(fields, 'seconds', 1, SECONDS_MAX),
    families: faults === null ? undefined : familiesIn(faults),
    without: placesIn(fields.get('without') ?? ''),
    interventions: interventionsIn(fields.get('do') ?? '', nodes),
    atMs: instantIn(fields.get('at')),
  };
}

const FIELDS = ['seed', 'nodes', 'seconds', 'without-rule', 'with-rule', 'faults', 'without', 'do', 'at'];

const formatIntervention = ({ kind, node, atMs }: Intervention): string => `${kind}.${node}@${atMs}`;

function nameOf(families: readonly FaultFamily[]): string {
  if (families.length === 0) return 'none';
  return families.length === FAULT_FAMILIES.length ? 'all' : families.join(',');
}

function familiesIn(text: string): readonly FaultFamily[] {
  if (text === 'all') return FAULT_FAMILIES;
  if (text === 'none' || text === '') return [];
  const names = text.split(',');
  const unknown = names.find((name) => !(FAULT_FAMILIES as readonly string[]).includes(name));
  if (unknown !== undefined) throw wrong('faults', `has no family ${JSON.stringify(unknown)}`);
  return names as FaultFamily[];
}

function numberIn(fields: URLSearchParams, name: 'nodes' | 'seconds', min: number, max: number): number {
  const text = fields.get(name);
  const value = text === null ? DEFAULT_LINK[name] : Number(text);
  if (text !== '' && Number.isInteger(value) && value >= min && value <= max) return value;
  throw wrong(name, `must be a whole number from ${min} to ${max}, but is ${JSON.stringify(text)}`);
}

function ruleIn(fields: URLSearchParams): LabLink['rule'] {
  for (const field of ['without-rule', 'with-rule']) {
    const text = fields.get(field);
    if (text === null) continue;
    const name = RULE_NAMES.find((each) => each === text);
    if (name === undefined)
      throw wrong(field, `must be one of ${RULE_NAMES.join(', ')}, but is ${JSON.stringify(text)}`);
    return { name, isOut: field === 'without-rule' };
  }
  return undefined;
}

function placesIn(text: string): readonly number[] {
  if (text === '') return [];
  if (/^\d{1,5}(,\d{1,5})*$/.test(text)) return text.split(',').map(Number);
  throw wrong('without', `must be a list of fault indexes such as 0,4, but is ${JSON.stringify(text)}`);
}

function instantIn(text: string | null): number {
  if (text === null || /^\d{1,9}(\.\d+)?$/.test(text)) return Number(text ?? 0);
  throw wrong('at', `must be a number of milliseconds, but is ${JSON.stringify(text)}`);
}

function interventionsIn(text: string, nodes: number): readonly Intervention[] {
  const words = text.split(',').filter((word) => word !== '');
  if (words.length > INTERVENTIONS_MAX) throw wrong('do', `has more than ${INTERVENTIONS_MAX} entries`);
  const list = words.map((word): Intervention => {
    const [, kind, node, atMs] = INTERVENTION.exec(word) ?? [];
    const known = INTERVENTIONS.find((each) => each === kind);
    if (known === undefined || node === undefined || Number(node.slice(1)) > nodes)
      throw wrong('do', `has ${JSON.stringify(word)}; expected something like kill.n1@1200`);
    return { atMs: Number(atMs), kind: known, node };
  });
  return list.sort((a, b) => a.atMs - b.atMs);
}

function wrong(name: string, what: string): RangeError {
  return new RangeError(`invalid lab link: ${name} ${what}`);
}
