import type { DataExperiment } from '../../data/data-experiment.ts';

const BEGINS_MS = 2500;

export const experiment: DataExperiment = {
  kind: 'data',
  situation:
    'Five processes share one setting: a colour. Each may change it without coordination. Now a network partition splits them in two. One side sets the colour to red, and the other sets it to blue. Then the partition heals.',
  question: {
    text: 'Which colour is it now?',
    answers: ['The one that was written last', 'Both, until the next write', 'Neither: both writes were rejected'],
  },
  nodes: 5,
  copies: 0,
  beginsMs: BEGINS_MS,
  endsMs: 8000,
  control: 'Write two colours',
  options: [
    {
      text: 'during a partition',
      act: () => [
        { atMs: BEGINS_MS, kind: 'cut', node: 'n1' },
        { atMs: BEGINS_MS, kind: 'cut', node: 'n2' },
        { atMs: 3500, kind: 'paint', node: 'n1', value: 'red' },
        { atMs: 4000, kind: 'paint', node: 'n4', value: 'blue' },
        { atMs: 6000, kind: 'mend', node: 'n1' },
        { atMs: 6000, kind: 'mend', node: 'n2' },
      ],
    },
    {
      text: 'one after the other',
      act: () => [
        { atMs: 3500, kind: 'paint', node: 'n1', value: 'red' },
        { atMs: 4000, kind: 'paint', node: 'n4', value: 'blue' },
      ],
    },
  ],
  asked: 0,
  hint: 'Write them one after the other, without a partition. What remains of the first?',
  read(frames) {
    const colours = frames.at(-1)!.processes.map(({ colour = [] }) => colour);
    const [first = []] = colours;
    const same = colours.filter((each) => each.join() === first.join()).length;
    return {
      summary:
        first.length > 1
          ? `All ${same} processes have both: ${first.join(' and ')}. Neither write was lost.`
          : `All ${same} processes have ${first[0] ?? 'none'}, because its writer had seen the earlier value.`,
      figures: [
        [`${first.length}`, first.length === 1 ? 'colour is left' : 'colours are left'],
        [`${same} of ${colours.length}`, 'processes agree'],
      ],
      answer: first.length > 1 ? 1 : first.length === 1 ? 0 : 2,
    };
  },
  why: 'No clock can tell which side was right, so the store keeps concurrent writes as siblings. The application reads the latest by default, and can ask for all of them. The next write has seen both values, and replaces both.',
  sources: [
    { name: 'mvRegister', path: 'packages/patterns/src/crdt/mv-register.ts' },
    { name: 'The simulated store', path: 'packages/lab/src/data/run/data-run.ts' },
  ],
};
