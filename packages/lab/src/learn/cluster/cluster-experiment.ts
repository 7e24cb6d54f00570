/** An experiment that injects faults into the simulated Raft cluster, and reads its result from the recording. */
import type { Intervention } from '@quorate/scenarios/core';
import { DEFAULT_LINK, type LabLink } from '../../link/lab-link.ts';
import type { Recording } from '../../record/recording.ts';
import type { ExperimentText, Result } from '../experiment.ts';

/** The roles of the nodes when the experiment begins. */
export interface Roles {
  readonly leader: string;
  readonly followers: readonly string[];
}

export interface ClusterExperiment extends ExperimentText {
  readonly kind: 'cluster';
  readonly seed: string;
  readonly nodes: number;
  /** When the faults are injected. A leader must have been elected by then. */
  readonly beginsMs: number;
  /** When the experiment ends and is measured. */
  readonly endsMs: number;
  /** A second moment that is played in slow motion, like the beginning. */
  readonly againMs?: number;
  /** The verb that precedes each option's text, such as "Kill". */
  readonly control: string;
  readonly options: readonly {
    readonly text: string;
    /** Returns the faults to inject. `atMs` defaults to `beginsMs`. */
    act(roles: Roles): readonly (Omit<Intervention, 'atMs'> & { readonly atMs?: number })[];
  }[];
  /** The index of the option that the question is about. */
  readonly asked: number;
  read(run: SeenRun): ClusterResult;
}

export interface ClusterResult extends Result {
  /** The time that best illustrates the result. Default: the end. */
  readonly shownMs?: number;
}

export interface SeenRun {
  readonly recording: Recording;
  readonly roles: Roles;
  readonly names: readonly string[];
  readonly beginsMs: number;
  readonly endsMs: number;
}

export function linkOf({ seed, nodes, beginsMs }: ClusterExperiment): LabLink {
  return { ...DEFAULT_LINK, seed, nodes, atMs: beginsMs };
}

/** Returns the roles at the beginning of the experiment. The recording must have reached that time. */
export function rolesOf({ beginsMs }: ClusterExperiment, recording: Recording, names: readonly string[]): Roles {
  // Look 1 ms earlier, because the user may have killed the leader at exactly `beginsMs`.
  const leader = leaderAt(recording, names, beginsMs - 1);
  if (leader === undefined)
    throw new Error('the cluster has no leader when the experiment begins: choose another seed');
  return { leader, followers: names.filter((name) => name !== leader) };
}

export function actsOf(experiment: ClusterExperiment, option: number, roles: Roles): readonly Intervention[] {
  return experiment.options[option]!.act(roles).map((each) => ({ ...each, atMs: each.atMs ?? experiment.beginsMs }));
}

/** Returns the running leader with the highest term, if there is one. */
export function leaderAt(recording: Recording, names: readonly string[], atMs: number): string | undefined {
  let best: { readonly name: string; readonly term: number } | undefined;
  for (const name of names) {
    const { process, seen } = recording.nodeAt(name, atMs, names);
    if (process !== 'running' || seen?.role !== 'leader') continue;
    if (best === undefined || seen.term > best.term) best = { name, term: seen.term };
  }
  return best?.name;
}
