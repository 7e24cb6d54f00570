/** The options of `quorate sim store --measure`. */
import { MEASURED_FAULTS, type MeasuredFault, parseQuorumSetting, type QuorumSetting } from '@quorate/scenarios/store';
import { type Command, InvalidArgumentError } from 'commander';
import type { MeasureAsked } from './measure-store.ts';

/** The default settings, from fastest to safest, followed by a sloppy quorum. */
const SETTINGS = '3/1/1,3/1/2,3/2/1,3/2/2,3/1/3,5/3/3,3/2/2/sloppy';
const NODES = 5;
const SECONDS = 30;
const LATENCY_MS_MAX = 1000;
/** Options that conflict with `--measure`. */
const OTHERS = ['seeds', 'replicas', 'sloppy'];

/** Maps each dependent option to the option that it requires. */
const PARTS = { latency: 'measure', svg: 'measure', sloppy: 'replicas' } as const;

export interface MeasureTyped {
  /** `true` if the flag was given without a list. */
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
      `measure latency, availability and staleness for quorum settings N/R/W (replicas, read quorum, write quorum) and compare them with predictions (default "${SETTINGS}", with ${NODES} processes, ${SECONDS} s each)`,
      settings,
    )
    .option('--latency <ms>', 'with --measure: mean network latency', latency, 1)
    .option('--svg <file>', 'with --measure: also write a chart to this file');
}

/** Rejects an option that would be silently ignored because the option it depends on is missing. */
export function refuseParts(command: Command): void {
  const isGiven = (name: string): boolean => command.getOptionValueSource(name) === 'cli';
  for (const [name, whole] of Object.entries(PARTS))
    if (isGiven(name) && !isGiven(whole)) command.error(`error: --${name} needs --${whole}`);
}

export function readMeasure(typed: MeasureTyped, seed: string, command: Command): MeasureAsked {
  const isGiven = (name: string): boolean => command.getOptionValueSource(name) === 'cli';
  const other = OTHERS.find(isGiven);
  if (other !== undefined)
    command.error(`error: --${other} cannot be used with --measure, which takes a list such as 3/2/2,3/2/2/sloppy`);
  const asked = typed.measure === true || typed.measure === undefined ? settings(SETTINGS) : typed.measure;
  const most = Math.max(...asked.map(({ replicas }) => replicas));
  const nodes = isGiven('nodes') ? typed.nodes : Math.max(NODES, most);
  if (most > nodes)
    command.error(`error: ${most} replicas do not fit on ${nodes} processes: pass --nodes ${most}, or a smaller N`);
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
    command.error(`error: unknown fault "${unknown}" for --measure: expected all, ${MEASURED_FAULTS.join(', ')}`);
  return MEASURED_FAULTS.filter((fault) => asked.includes(fault));
}
