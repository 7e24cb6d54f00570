import { copiesIn, movedBetween } from '../../../data/run/describe-changes.ts';
import { type DataExperiment, seconds } from '../../data/data-experiment.ts';

const BEGINS_MS = 3000;

export const experiment: DataExperiment = {
  kind: 'data',
  situation:
    'Five processes store an application’s data. The keys are divided into 128 partitions, and each partition has three replicas. The bars show which process stores which partitions. Reads and writes continue while that changes.',
  question: {
    text: 'A sixth process starts. How much data has to move?',
    answers: ['Nearly everything', 'About a sixth', 'Nothing'],
  },
  nodes: 5,
  copies: 3,
  beginsMs: BEGINS_MS,
  endsMs: 8000,
  control: 'Start',
  options: [
    { text: 'one more process', act: () => [{ atMs: BEGINS_MS, kind: 'start', node: 'n6' }] },
    {
      text: 'two more',
      act: () => ['n6', 'n7'].map((node) => ({ atMs: BEGINS_MS, kind: 'start', node })),
    },
  ],
  asked: 0,
  hint: 'Start two at once. Does twice as much move?',
  read(frames) {
    const [before, after] = [frames[0]!, frames.at(-1)!];
    const share = movedBetween(before, after) / copiesIn(after);
    const percent = `${Math.round(100 * share)} %`;
    const kept = after.processes.map(({ name }) => after.parts.filter(({ owners }) => owners.includes(name)).length);
    const lastMs =
      frames.findLast((frame, at) => at > 0 && movedBetween(frames[at - 1]!, frame) > 0)?.atMs ?? BEGINS_MS;
    return {
      summary: `${percent} of all replicas moved, in ${seconds(lastMs - BEGINS_MS)}. Each process now stores ${[...new Set([Math.min(...kept), Math.max(...kept)])].join(' to ')} partitions.`,
      figures: [
        [percent, 'of all replicas moved'],
        [seconds(lastMs - BEGINS_MS), 'to rebalance'],
      ],
      answer: share > 0.5 ? 0 : share > 0.02 ? 1 : 2,
    };
  },
  why: 'The new process takes a few partitions from each of the others, and nothing moves between those. A partition’s old replicas serve it until the transfer is complete. So a process can join without interrupting reads or writes.',
  sources: [
    { name: 'planPlacement', path: 'packages/patterns/src/partitioning/placement-plan.ts' },
    { name: 'Partition exchange', path: 'packages/cluster/src/leaderless/partitions/replicas/exchange.ts' },
  ],
};
