import { randomBytes } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { MEASURED_FAULTS, STORE_FAULTS } from '@quorate/scenarios/store';
import { FAULT_FAMILIES, type FaultFamily } from '@quorate/sim/nemesis';
import { Command, InvalidArgumentError, Option } from 'commander';
import { wholeNumber } from '../support/arguments.ts';
import { type MeasureTyped, readMeasure, refuseParts, withMeasureOptions } from './measure-options.ts';
import { measureStore } from './measure-store.ts';
import { readSeed, simulate } from './simulate.ts';
import { measureKv, simulateKv } from './simulate-kv.ts';
import { simulateOperations } from './simulate-operations.ts';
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
const MEASURED_NODES_MAX = 64;
const STEPS_MAX = 100;
const USERS_MAX = 100;
const JOBS_MAX = 256;

function seed(text: string): string {
  try {
    return readSeed(text);
  } catch (error) {
    throw new InvalidArgumentError(`${(error as Error).message}, or a full commit hash.`);
  }
}

function families(text: string): string {
  for (const family of text.split(',')) {
    if (['all', 'none', ...FAULT_FAMILIES].includes(family)) continue;
    throw new InvalidArgumentError(`expected all, none, or some of ${FAULT_FAMILIES.join(', ')}.`);
  }
  return text;
}

function familiesOf(text: string): readonly FaultFamily[] {
  if (text === 'all') return FAULT_FAMILIES;
  return text.split(',').filter((family): family is FaultFamily => FAULT_FAMILIES.includes(family as FaultFamily));
}

export function simCommand(): Command {
  const core = new Command('core')
    .description('simulate Raft clusters under faults and check their guarantees; exits with 1 on a violation')
    .option('--seeds <count>', 'number of runs, each with its own seed', wholeNumber(1, 1_000_000), 20)
    .option('--seed <seed>', 'first seed: a number, 0x…, or a full commit hash (default: random)', seed)
    .option('--nodes <count>', 'number of nodes', wholeNumber(1, NODES_MAX), 3)
    .option('--faults <list>', `faults to inject: all, none, or some of ${FAULT_FAMILIES.join(',')}`, families, 'all')
    .option('--seconds <count>', 'simulated duration of the fault phase', wholeNumber(1, 3600), 10)
    .option(
      '--users <count>',
      'enable authentication with this many users, whose permissions change during the run',
      wholeNumber(0, USERS_MAX),
      0,
    )
    .option('--jobs <count>', 'number of parallel worker processes', wholeNumber(1, JOBS_MAX), availableParallelism())
    .option('--scenario <file>', 'read the nodes, duration, faults, clients, timeouts and network from a scenario file')
    .option('--json', 'print the results as JSON, with the digest of each run', false)
    .option('--trace <file>', 'write every event, log line and request of the run to this file')
    .option('--replay <file>', 'inject the faults in this file instead of those generated from the seed')
    .option('--minimise', 'shrink a failing run to a short list of faults', false)
    .option('--bail', 'stop at the first violation', false)
    .action(run);
  const store = new Command('store')
    .description(
      'simulate processes that share data under faults and check their guarantees; exits with 1 on a violation',
    )
    .option('--seeds <count>', 'number of runs, each with its own seed', wholeNumber(1, 1_000_000), 20)
    .option('--seed <seed>', 'first seed: a number, 0x…, or a full commit hash (default: random)', seed)
    .option('--nodes <count>', 'number of processes', wholeNumber(2, NODES_MAX), 3)
    .option(
      '--faults <list>',
      `faults to inject: all, none, or some of ${STORE_FAULTS.join(',')}; with --measure, some of ${MEASURED_FAULTS.join(',')} (default "all")`,
    )
    .option('--seconds <count>', 'simulated duration of the fault phase', wholeNumber(1, 3600), 60)
    .option('--replicas <count>', 'store each key on this many processes instead of on all', wholeNumber(1, NODES_MAX))
    .option(
      '--sloppy',
      'with --replicas: use sloppy quorums, in which other processes stand in for unreachable ones',
      false,
    )
    .option(
      '--core',
      'with --replicas: commit partition ownership through a Raft cluster, which also suffers faults',
      false,
    )
    .option('--json', 'print one line of JSON per run, with its digest', false)
    .action(runStore);
  const kv = new Command('kv')
    .description('simulate the transactional key-value store under faults and check it; exits with 1 on a violation')
    .option('--seeds <count>', 'number of runs, each with its own seed', wholeNumber(1, 1_000_000), 20)
    .option('--seed <seed>', 'first seed: a number, 0x…, or a full commit hash (default: random)', seed)
    .option('--nodes <count>', 'number of nodes; replicas move if there are four or more', wholeNumber(1, NODES_MAX), 4)
    .option('--faults <list>', `faults to inject: all, none, or some of ${FAULT_FAMILIES.join(',')}`, families, 'all')
    .option('--seconds <count>', 'simulated duration of the fault phase', wholeNumber(1, 3600), 6)
    .addOption(
      new Option('--timestamps <mode>', 'where timestamps come from; clocks jump only with the oracle')
        .choices(['oracle', 'commit-wait'])
        .default('oracle'),
    )
    .option(
      '--measure <sizes>',
      'instead, count the messages and disk syncs per transaction with these numbers of nodes: 3,9,27',
      (text) => text.split(',').map((size) => wholeNumber(1, MEASURED_NODES_MAX)(size)),
    )
    .option('--json', 'print one line of JSON per run, with its digest', false)
    .action(runKv);
  const operations = new Command('operations')
    .description(
      'simulate restarts, disk replacements, membership changes, backups and restores under load, and then steps that the manual forbids; exits with 1 if a guarantee is violated',
    )
    .option('--seeds <count>', 'number of runs, each with its own seed', wholeNumber(1, 1_000_000), 20)
    .option('--seed <seed>', 'first seed: a number, 0x…, or a full commit hash (default: random)', seed)
    .option(
      '--steps <count>',
      'number of procedures in each run, before the forbidden steps',
      wholeNumber(0, STEPS_MAX),
      5,
    )
    .option('--json', 'print one line of JSON per run, with its digest', false)
    .action((typed: Pick<Typed, 'seeds' | 'seed' | 'json'> & { readonly steps: number }) =>
      untilInterrupted(typed.json, (output, signal) =>
        simulateOperations({ ...typed, seed: firstSeed(typed) }, output, signal),
      ),
    );
  return new Command('sim')
    .description('run deterministic simulations with fault injection')
    .addCommand(core)
    .addCommand(withMeasureOptions(store))
    .addCommand(kv)
    .addCommand(operations);
}

async function runKv(
  typed: Pick<Typed, 'seeds' | 'seed' | 'nodes' | 'faults' | 'seconds' | 'json'> & {
    readonly timestamps: 'oracle' | 'commit-wait';
    readonly measure?: readonly number[];
  },
): Promise<void> {
  const asked = { ...typed, seed: firstSeed(typed), families: familiesOf(typed.faults) };
  await untilInterrupted(typed.json, (output, signal) =>
    typed.measure === undefined ? simulateKv(asked, output, signal) : measureKv(typed.measure, asked, output, signal),
  );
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
    command.error('error: --core needs --replicas 2 or more, and cannot be used with --measure');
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
