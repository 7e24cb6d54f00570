import type { InstantExperiment } from '../../experiment.ts';
import { type Guard, lanesOf, percent, SECONDS, serve, shareAnswered, spansOf } from '../models/busy-server.ts';

const GUARDS: readonly Guard[] = ['none', 'budget', 'breaker'];

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'The same server. It may pause, and the network loses one response in 25. Clients may retry. A retry budget allows one retry per five calls. A circuit breaker stops sending requests for a while when most calls fail.',
  controls: [
    { kind: 'range', label: 'Length of the pause', min: 0, max: 4, step: 0.5, start: 2, text: (value) => `${value} s` },
    { kind: 'range', label: 'Attempts', min: 1, max: 6, step: 1, start: 3, text: (value) => `${value}` },
    {
      kind: 'choice',
      label: 'Retries are limited by',
      options: ['nothing', 'a retry budget', 'a circuit breaker'],
      start: 1,
    },
  ],
  hint: 'How many attempts work best without a pause? And with one?',
  run(pauseS, tries, guard) {
    const day = serve(tries!, GUARDS[guard!]!, pauseS! * 1000);
    const share = shareAnswered(day);
    const bad = spansOf(day).filter(({ look }) => look === 'bad').length;
    return {
      summary: `${percent(share)} of the calls succeed. Many fail during ${bad} of the ${SECONDS} seconds.`,
      figures: [
        [percent(share), 'of the calls succeed'],
        [`${bad} s`, 'with many failures'],
        [(day.requests / day.calls).toFixed(1), 'requests per call'],
      ],
      answer: 0,
      picture: lanesOf([{ name: 'calls', spans: spansOf(day) }]),
    };
  },
  why: 'A retry is the best remedy for a lost response, and the worst for an overloaded server. A retry budget or a circuit breaker cannot tell the two apart, but it limits the damage.',
  sources: [
    { name: 'RetryBudget', path: 'packages/patterns/src/resilience/retries/retry-budget.ts' },
    { name: 'Circuit', path: 'packages/patterns/src/resilience/circuit/circuit.ts' },
  ],
};
