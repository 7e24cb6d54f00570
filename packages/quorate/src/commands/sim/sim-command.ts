import { randomBytes } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { MEASURED_FAULTS, STORE_FAULTS } from '@quorate/scenarios/store';
import { FAULT_FAMILIES, type FaultFamily } from '@quorate/sim/nemesis';
import { Command, InvalidArgumentError } from 'commander';
import { wholeNumber } from '../support/arguments.ts';
import { type MeasureTyped, readMeasure, refuseParts, withMeasureOptions } from './measure-options.ts';
import { measureStore } from './measure-store.ts';
import { readSeed, simulate } from './simulate.ts';
import { readStoreFaults, simulateStore } from './simulate-store.ts';

interface Typed {
  readonly seeds: number;
  readonly seed?: string;
  readonly nodes: number;
  readonly faults: string;
  readonly seconds: number;
  readonly users: number;
  readonly jobs: number;
  readonly json: boolean;
  readonly trace?: string;
  readonly scenario?: string;
  readonly replay?: string;
  readonly minimise: boolean;
  readonly bail: boolean;
}

const NODES_MAX = 9;
const USERS_MAX = 100;
const JOBS_MAX = 256;

function seed(text: string): string {
  try {
    return readSeed(text);
  } catch (error) {
    throw new InvalidArgumentError(`${(error as Error).message}, or the whole hash of a commit.`);
  }
}

function families(text: string): string {
  for (const family of text.split(',')) {
    if (['all', 'none', ...FAULT_FAMILIES].includes(family)) continue;
    throw new InvalidArgumentError(`there are: all, none, ${FAULT_FAMILIES.join(', ')}.`);
  }
  return text;
}

function familiesOf(text: string): readonly FaultFamily[] {
  if (text === 'all') return FAULT_FAMILIES;
  return text.split(',').filter((family): family is FaultFamily => FAULT_FAMILIES.includes(family as FaultFamily));
}

export function simCommand(): Command {
  const core = new Command('core')
    .description(
      'run clusters of the core under faults, in simulated time, and check what they promise: exit 0 kept, 1 broken',
    )
    .option('--seeds <count>', 'how many runs, each from a seed of its own', wholeNumber(1, 1_000_000), 20)
    .option('--seed <seed>', 'the first seed: a number, 0x…, or the whole hash of a commit (default random)', seed)
    .option('--nodes <count>', 'how many nodes', wholeNumber(1, NODES_MAX), 3)
    .option('--faults <list>', `all, none, or some of ${FAULT_FAMILIES.join(',')}`, families, 'all')
    .option('--seconds <count>', 'simulated time with faults', wholeNumber(1, 3600), 10)
    .option(
      '--users <count>',
      'clients say so many names, and what these may do changes all the time',
      wholeNumber(0, USERS_MAX),
      0,
    )
    .option(
      '--jobs <count>',
      'how many runs at a time, each in a process',
      wholeNumber(1, JOBS_MAX),
      availableParallelism(),
    )
    .option('--scenario <file>', 'take from there what it lays down: nodes, time, faults, clients, timeouts, network')
    .option('--json', 'machine-readable, with the digest of each run', false)
    .option('--trace <file>', 'write every event, log line and call of the run there')
    .option('--replay <file>', 'inject these faults instead of those that the seed draws')
    .option('--minimise', 'look for a short list of faults that still fails', false)
    .option('--bail', 'stop at the first run that breaks a promise', false)
    .action(run);
  const store = new Command('store')
    .description(
      'run processes that share data under faults, in simulated time, and check what they promise: exit 0 kept, 1 broken',
    )
    .option('--seeds <count>', 'how many runs, each from a seed of its own', wholeNumber(1, 1_000_000), 20)
    .option('--seed <seed>', 'the first seed: a number, 0x…, or the whole hash of a commit (default random)', seed)
    .option('--nodes <count>', 'how many processes', wholeNumber(2, NODES_MAX), 3)
    .option(
      '--faults <list>',
      `all, none, or some of ${STORE_FAULTS.join(',')}; with --measure, of ${MEASURED_FAULTS.join(',')} (default "all")`,
    )
    .option('--seconds <count>', 'simulated time with faults', wholeNumber(1, 3600), 60)
    .option('--replicas <count>', 'keep each key in so many processes instead of in all', wholeNumber(1, NODES_MAX))
    .option('--sloppy', 'with --replicas: others stand in for processes that cannot be reached', false)
    .option('--core', 'with --replicas: a consistent core, under faults too, commits who keeps what', false)
    .option('--json', 'a line of JSON for each run, with its digest', false)
    .action(runStore);
  return new Command('sim').description('simulate clusters').addCommand(core).addCommand(withMeasureOptions(store));
}

async function runStore(
  typed: Pick<Typed, 'seeds' | 'seed' | 'nodes' | 'seconds' | 'json'> & {
    readonly replicas?: number;
    readonly sloppy: boolean;
    readonly core: boolean;
  } & MeasureTyped,
  command: Command,
): Promise<void> {
  if (typed.core && (typed.measure !== undefined || (typed.replicas ?? 0) < 2))
    command.error('error: --core needs --replicas 2 or more, and does not go with --measure');
  if (typed.measure !== undefined) {
    const asked = readMeasure(typed, firstSeed(typed), command);
    return untilInterrupted(typed.json, (output, signal) => measureStore(asked, output, signal));
  }
  refuseParts(command);
  const faults = readStoreFaults(typed.faults, command);
  await untilInterrupted(typed.json, (output, signal) =>
    simulateStore({ ...typed, faults, seed: firstSeed(typed) }, output, signal),
  );
}

async function run(typed: Typed): Promise<void> {
  await untilInterrupted(typed.json, (output, signal) =>
    simulate({ ...typed, seed: firstSeed(typed), families: familiesOf(typed.faults) }, output, signal),
  );
}

function firstSeed({ seed }: Pick<Typed, 'seed'>): string {
  return seed ?? readSeed(`0x${randomBytes(8).toString('hex')}`);
}

interface Output {
  out(line: string): void;
  progress(line: string): void;
}

async function untilInterrupted(
  isQuiet: boolean,
  work: (output: Output, signal: AbortSignal) => Promise<number>,
): Promise<void> {
  const controller = new AbortController();
  const stop = (): void => controller.abort();
  process.once('SIGINT', stop);
  const isTerminal = process.stderr.isTTY === true && !isQuiet;
  const output: Output = {
    out: (line) => process.stdout.write(`${line}\n`),
    progress: (line) => {
      if (isTerminal) process.stderr.write(`\r\u001b[K${line}`);
    },
  };
  try {
    process.exitCode = await work(output, controller.signal);
  } finally {
    process.removeListener('SIGINT', stop);
  }
}
