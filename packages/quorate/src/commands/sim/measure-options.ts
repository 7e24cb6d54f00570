/** What may be asked of `quorate sim store --measure`. */
import { MEASURED_FAULTS, type MeasuredFault, parseQuorumSetting, type QuorumSetting } from '@quorate/scenarios/store';
import { type Command, InvalidArgumentError } from 'commander';
import type { MeasureAsked } from './measure-store.ts';

/** From the fastest to the safest, and what only others can do for those that are cut off. */
const SETTINGS = '3/1/1,3/1/2,3/2/1,3/2/2,3/1/3,5/3/3,3/2/2/sloppy';
const NODES = 5;
const SECONDS = 30;
const LATENCY_MS_MAX = 1000;
/** Those options of the command that choose other things. */
const OTHERS = ['seeds', 'replicas', 'sloppy'];

/** Those that mean nothing alone, each with the option that it belongs to. */
const PARTS = { latency: 'measure', svg: 'measure', sloppy: 'replicas' } as const;

export interface MeasureTyped {
  /** `true`: without a list. */
  readonly measure?: true | readonly QuorumSetting[];
  readonly faults?: string;
  readonly latency: number;
  readonly nodes: number;
  readonly seconds: number;
  readonly json: boolean;
  readonly svg?: string;
}

export function withMeasureOptions(command: Command): Command {
  return command
    .option(
      '--measure [list]',
      `instead, print what choices of N/R/W cost and give, beside the prediction: N processes keep a key, R answer a read, W have a write (default "${SETTINGS}", with ${NODES} processes, ${SECONDS} s each)`,
      settings,
    )
    .option('--latency <ms>', 'with --measure: how long a message takes on average', latency, 1)
    .option('--svg <file>', 'with --measure: draw it there, too');
}

/** Nobody is to take something for measured, drawn or tried that was not. */
export function refuseParts(command: Command): void {
  const isGiven = (name: string): boolean => command.getOptionValueSource(name) === 'cli';
  for (const [name, whole] of Object.entries(PARTS))
    if (isGiven(name) && !isGiven(whole)) command.error(`error: --${name} needs --${whole}`);
}

export function readMeasure(typed: MeasureTyped, seed: string, command: Command): MeasureAsked {
  const isGiven = (name: string): boolean => command.getOptionValueSource(name) === 'cli';
  const other = OTHERS.find(isGiven);
  if (other !== undefined)
    command.error(`error: --${other} does not go with --measure, which takes a list like 3/2/2,3/2/2/sloppy`);
  const asked = typed.measure === true || typed.measure === undefined ? settings(SETTINGS) : typed.measure;
  const most = Math.max(...asked.map(({ replicas }) => replicas));
  const nodes = isGiven('nodes') ? typed.nodes : Math.max(NODES, most);
  if (most > nodes)
    command.error(
      `error: ${most} processes cannot keep a key where there are ${nodes}: say --nodes ${most}, or a smaller N`,
    );
  return {
    ...typed,
    seconds: isGiven('seconds') ? typed.seconds : SECONDS,
    settings: asked,
    faults: faultsOf(typed.faults ?? 'all', command),
    latencyMs: typed.latency,
    nodes,
    seed,
  };
}

function settings(text: string): readonly QuorumSetting[] {
  try {
    return text.split(',').map(parseQuorumSetting);
  } catch (error) {
    throw new InvalidArgumentError(`${(error as Error).message}.`);
  }
}

function latency(text: string): number {
  const value = Number(text);
  if (text.trim() !== '' && value > 0 && value <= LATENCY_MS_MAX) return value;
  throw new InvalidArgumentError(`expected milliseconds above 0, at most ${LATENCY_MS_MAX}.`);
}

function faultsOf(text: string, command: Command): readonly MeasuredFault[] {
  if (text === 'all') return MEASURED_FAULTS;
  const asked = text.split(',').map((name) => name.trim());
  const unknown = asked.find((name) => !MEASURED_FAULTS.includes(name as MeasuredFault));
  if (unknown !== undefined)
    command.error(`error: "${unknown}" is no fault that is measured: there are all, ${MEASURED_FAULTS.join(', ')}`);
  return MEASURED_FAULTS.filter((fault) => asked.includes(fault));
}
