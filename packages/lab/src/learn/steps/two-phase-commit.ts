import { reportOf, timesApplied } from '../transfer/report.ts';
import type { Fault, TransferExperiment } from '../transfer/transfer-experiment.ts';

const VICTIMS: readonly (readonly [Fault['victim'], string])[] = [
  ['coordinator', 'Coordinator'],
  ['ann', 'Ann’s leader'],
  ['bob', 'Bob’s leader'],
  ['nobody', 'Nobody'],
];
const STEPS: readonly (readonly [Fault['after'], string])[] = [
  ['prepare', 'After the prepare'],
  ['commit', 'After the commit'],
];

export const experiment: TransferExperiment = {
  kind: 'transfer',
  situation:
    'Ann sends Bob 10. Each has 100, stored in different ranges, and each range is a Raft group with its own leader. A coordinator node runs two-phase commit. First Bob’s range prepares: it locks his account. Then Ann’s range, the transaction’s home, commits and records the outcome. Meanwhile an auditor keeps adding up both accounts.',
  question: {
    text: 'The coordinator is killed just after the prepare, and never returns. What happens to the transfer?',
    answers: [
      'It never happens, and Bob’s account stays locked',
      'It is applied exactly once',
      'It is retried, and applied twice',
      'Only one of the accounts changes',
    ],
  },
  controls: [
    { kind: 'choice', label: 'Kill', options: VICTIMS.map(([, text]) => text), start: 0 },
    { kind: 'choice', label: 'When', options: STEPS.map(([, text]) => text), start: 0 },
  ],
  hint: 'Kill the coordinator after the commit instead. Does the client retry? Then kill the leader of each range.',
  faultOf: (victim, step) => ({ victim: VICTIMS[victim!]![0], after: STEPS[step!]![0] }),
  read(record) {
    const times = timesApplied(record);
    return { ...reportOf(record), answer: times === undefined ? 3 : Math.min(times, 2) };
  },
  why: 'Classic two-phase commit blocks here, because only the coordinator knows the outcome. In Quorate, locks and outcomes are replicated by Raft, and the coordinator stores nothing. A client without a response, or a range with an old lock, asks the home range. Unless it has committed, it records an abort. The client retries only an aborted attempt, so nothing is applied twice.',
  sources: [
    { name: 'prepare, commit and settle', path: 'packages/cluster/src/ranges/machine/two-phase-commit.ts' },
    { name: 'Coordinator', path: 'packages/cluster/src/ranges/coordinator/coordinator.ts' },
    { name: 'Resolver', path: 'packages/cluster/src/ranges/leader/resolver.ts' },
    { name: 'RangeStore', path: 'packages/cluster/src/ranges/client/range-store.ts' },
  ],
};
