import { RequestPipeline } from '@quorate/patterns/channels';
import type { InstantExperiment } from '../../experiment.ts';
import { EventQueue } from '../models/event-queue.ts';

const THINGS = 50;
/** The server's processing time per request. */
const WORK_MS = 1;

/** Returns the time until all responses have arrived, with at most `windowMax` requests in flight. */
function load(roundTripMs: number, windowMax: number): number {
  const events = new EventQueue();
  const pipeline = new RequestPipeline<number>({ windowMax });
  for (let thing = 1; thing <= THINGS; thing++) pipeline.add(thing, 100);
  let [freeAtMs, doneMs] = [0, 0];
  const send = (): void => {
    for (let next = pipeline.next(); next !== undefined; next = pipeline.next()) {
      const { id } = next;
      freeAtMs = Math.max(events.nowMs + roundTripMs / 2, freeAtMs) + WORK_MS;
      events.after(freeAtMs + roundTripMs / 2 - events.nowMs, () => {
        pipeline.answered(id);
        doneMs = events.nowMs;
        send();
      });
    }
  };
  send();
  events.runUntil(100_000);
  return doneMs;
}

const time = (ms: number): string => (ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`);

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'A page shows fifty items, and requests them from a server one after the other. On the developer’s machine that takes almost no time. Then the server moves across the Atlantic, with a round-trip time of 80 milliseconds.',
  question: {
    text: 'How long does the page take now?',
    answers: ['About 0.1 seconds', 'About half a second', 'About 4 seconds'],
  },
  controls: [
    { kind: 'range', label: 'Round-trip time', min: 0, max: 300, step: 5, start: 80, text: (value) => `${value} ms` },
  ],
  hint: 'Move the server closer. Below what round-trip time would nobody notice?',
  run(roundTripMs) {
    const [single, ten, all] = [1, 10, THINGS].map((windowMax) => load(roundTripMs!, windowMax)) as [
      number,
      number,
      number,
    ];
    return {
      summary: `With sequential requests the page takes ${time(single)}, and ${time(all)} with all requests pipelined.`,
      figures: [
        [time(single), 'sequential'],
        [time(all), 'pipelined'],
      ],
      answer: single < 300 ? 0 : single < 2000 ? 1 : 2,
      picture: {
        kind: 'bars',
        bars: [
          { name: 'one at a time', amount: single, text: time(single), look: 'bad' },
          { name: 'ten at a time', amount: ten, text: time(ten), look: 'plain' },
          { name: 'all at once', amount: all, text: time(all), look: 'good' },
        ],
      },
    };
  },
  why: 'The server is not slow: it works for only 50 milliseconds in total. The rest is fifty round trips. Neither a faster server nor more bandwidth helps. Pipelining does: send the next request before the previous response has arrived.',
  sources: [{ name: 'RequestPipeline', path: 'packages/patterns/src/channels/request-pipeline.ts' }],
};
