/** The experiments, in order. Each one's code is loaded when it is opened. */

import type { ClusterExperiment } from './cluster/cluster-experiment.ts';
import type { DataExperiment } from './data/data-experiment.ts';
import type { InstantExperiment } from './experiment.ts';
import type { RulesExperiment } from './rules/rules-experiment.ts';
import type { TransferExperiment } from './transfer/transfer-experiment.ts';

export type Experiment = InstantExperiment | ClusterExperiment | DataExperiment | RulesExperiment | TransferExperiment;

export interface Step {
  /** The URL fragment: a number for an experiment, or a word for a trade-off. */
  readonly id: string;
  readonly title: string;
  readonly part: 'experiments' | 'fallacies' | 'data' | 'isolation' | 'transactions' | 'streams';
  load(): Promise<{ readonly experiment: Experiment }>;
}

const part = (name: Step['part'], ...steps: readonly Omit<Step, 'part'>[]): readonly Step[] =>
  steps.map((step) => ({ ...step, part: name }));

export const STEPS: readonly Step[] = [
  ...part(
    'experiments',
    { id: '1', title: 'Failure detection: dead or slow?', load: () => import('./steps/failure-detection.ts') },
    {
      id: 'timeouts',
      title: 'Heartbeat interval and timeout',
      load: () => import('./steps/trade-offs/trade-timeouts.ts'),
    },
    { id: '2', title: 'Leader election: who takes over?', load: () => import('./steps/leader-election.ts') },
    { id: '3', title: 'Quorum: how many nodes may fail?', load: () => import('./steps/majority-quorum.ts') },
    { id: 'quorums', title: 'Read and write quorums', load: () => import('./steps/trade-offs/trade-quorums.ts') },
    { id: '4', title: 'Replication: acknowledged, then lost?', load: () => import('./steps/replication-modes.ts') },
    { id: '5', title: 'Split brain: two leaders at once?', load: () => import('./steps/split-brain.ts') },
    { id: '6', title: 'Logical clocks: what came first?', load: () => import('./steps/logical-clocks.ts') },
    { id: '7', title: 'Conflicting edits: who wins?', load: () => import('./steps/conflicting-edits.ts') },
    { id: '8', title: 'Gossip: how fast does news spread?', load: () => import('./steps/gossip.ts') },
    { id: '9', title: 'Consistent hashing: what moves?', load: () => import('./steps/consistent-hashing.ts') },
    {
      id: 'places',
      title: 'Virtual nodes on a hash ring',
      load: () => import('./steps/trade-offs/trade-virtual-nodes.ts'),
    },
    { id: '10', title: 'Retry storms: do retries help?', load: () => import('./steps/retry-storm.ts') },
    {
      id: 'retries',
      title: 'Retry budgets and circuit breakers',
      load: () => import('./steps/trade-offs/trade-retries.ts'),
    },
    { id: '11', title: 'Fencing tokens: is a lock enough?', load: () => import('./steps/fencing-tokens.ts') },
    { id: '12', title: 'Raft safety: disable one rule', load: () => import('./steps/raft-safety-rules.ts') },
  ),
  ...part(
    'fallacies',
    { id: '13', title: '“The network is reliable”', load: () => import('./steps/fallacies/network-is-reliable.ts') },
    { id: '14', title: '“Latency is zero”', load: () => import('./steps/fallacies/latency-is-zero.ts') },
    { id: '15', title: '“Bandwidth is infinite”', load: () => import('./steps/fallacies/bandwidth-is-infinite.ts') },
    { id: '16', title: '“The network is secure”', load: () => import('./steps/fallacies/network-is-secure.ts') },
    {
      id: '17',
      title: '“Topology does not change”',
      load: () => import('./steps/fallacies/topology-does-not-change.ts'),
    },
    { id: '18', title: '“There is one administrator”', load: () => import('./steps/fallacies/one-administrator.ts') },
    { id: '19', title: '“Transport cost is zero”', load: () => import('./steps/fallacies/transport-is-free.ts') },
    {
      id: '20',
      title: '“The network is homogeneous”',
      load: () => import('./steps/fallacies/network-is-homogeneous.ts'),
    },
  ),
  ...part(
    'data',
    { id: '21', title: 'Rebalancing: a process joins', load: () => import('./steps/data/rebalancing.ts') },
    { id: '22', title: 'Concurrent writes: which one wins?', load: () => import('./steps/data/concurrent-writes.ts') },
    { id: '23', title: 'Hinted handoff: replicas are down', load: () => import('./steps/data/hinted-handoff.ts') },
    { id: '24', title: 'Anti-entropy: catching up', load: () => import('./steps/data/anti-entropy.ts') },
  ),
  ...part('isolation', {
    id: '25',
    title: 'Blast radius: who else goes down?',
    load: () => import('./steps/blast-radius.ts'),
  }),
  ...part('transactions', {
    id: '26',
    title: 'Two-phase commit: a node dies halfway',
    load: () => import('./steps/two-phase-commit.ts'),
  }),
  ...part('streams', {
    id: '27',
    title: 'Exactly once: a consumer dies mid-batch',
    load: () => import('./steps/consumer-crash.ts'),
  }),
];

export const isExperiment = ({ id }: Step): boolean => /^\d+$/.test(id);

export const EXPERIMENTS: number = STEPS.filter(isExperiment).length;

/** Returns the experiment for a URL fragment, or undefined for the overview. */
export function stepIn(hash: string): Step | undefined {
  return STEPS.find(({ id }) => id === hash.replace(/^#/, ''));
}
