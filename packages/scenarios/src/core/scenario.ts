import type { GroupOptions } from '@quorate/cluster/raft';
import type { Profile } from '@quorate/sim/nemesis';
import type { Shape } from './shape.ts';

/** Overrides that target a run at a specific situation. Everything else is derived from the seed. Plain data. */
export interface Scenario {
  readonly shape?: Partial<Omit<Shape, 'nodes' | 'raft'>>;
  readonly raft?: Partial<GroupOptions>;
  readonly profile?: Partial<Pick<Profile, 'turnMs' | 'quality' | 'syncLatency'>>;
  /** Set to false to allow disk damage on more than a minority of nodes, which voids the guarantees. Default true. */
  readonly sparesMajority?: boolean;
}

/** Applies a scenario's overrides to the settings that were derived from the seed. */
export function aimedShape(drawn: Shape, { shape, raft }: Scenario): Shape {
  const weights = { ...drawn.weights, ...shape?.weights };
  return { ...drawn, ...shape, weights, raft: { ...drawn.raft, ...raft } };
}
