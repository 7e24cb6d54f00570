import type { InstantExperiment, Lane } from '../experiment.ts';
import { lanesOf, type Outcome, percent, serve, shareAnswered, spansOf } from './models/busy-server.ts';

const PAUSE_MS = 2000;

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'A server can handle 100 requests a second, and receives 40. At one point it pauses for two seconds. Its clients time out after one second. Someone suggests letting them retry, with up to three attempts in total.',
  question: {
    text: 'In the half minute around the pause, do more calls succeed with retries?',
    answers: ['Yes, more than without retries', 'It makes no difference', 'No, far fewer'],
  },
  controls: [
    {
      kind: 'range',
      label: 'Each client tries',
      min: 1,
      max: 5,
      step: 1,
      start: 3,
      text: (value) => (value === 1 ? 'once' : `up to ${value} times`),
    },
  ],
  hint: 'How many attempts can the server survive?',
  run(tries) {
    const [once, often, careful] = [
      serve(1, 'none', PAUSE_MS),
      serve(tries!, 'none', PAUSE_MS),
      serve(tries!, 'budget', PAUSE_MS),
    ];
    const [before, after] = [shareAnswered(once), shareAnswered(often)];
    const lane = (name: string, day: Outcome): Lane => ({
      name: `${name}: ${percent(shareAnswered(day))}`,
      spans: spansOf(day),
    });
    return {
      summary:
        tries === 1
          ? `With one attempt, ${percent(before)} of the calls succeed.`
          : `With ${tries} attempts, ${percent(after)} of the calls succeed, compared with ${percent(before)} without retries. With a retry budget of one retry per five calls, ${percent(shareAnswered(careful))} succeed.`,
      figures: [
        [percent(after), 'of the calls succeed'],
        [(often.requests / often.calls).toFixed(1), 'requests per call'],
      ],
      answer: after > before + 0.02 ? 0 : after > before - 0.05 ? 1 : 2,
      picture: lanesOf([
        lane('no retries', once),
        ...(tries === 1 ? [] : [lane(`${tries} attempts`, often), lane('with a budget', careful)]),
      ]),
    };
  },
  why: 'During the pause a queue builds up, so clients time out and retry. The server can absorb two attempts per call. With three, the load exceeds its capacity, and it only processes requests that have already timed out. This is a retry storm. A retry budget allows occasional retries but cannot overload the server.',
  sources: [
    { name: 'Backoff', path: 'packages/patterns/src/resilience/retries/backoff.ts' },
    { name: 'RetryBudget', path: 'packages/patterns/src/resilience/retries/retry-budget.ts' },
  ],
};
