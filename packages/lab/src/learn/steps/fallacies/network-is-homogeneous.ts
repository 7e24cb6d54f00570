import { Instant } from '@quorate/patterns/base';
import { Endpoints, PeakEwma, type Picker, RoundRobin, TwoChoices } from '@quorate/patterns/discovery';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import type { InstantExperiment } from '../../experiment.ts';
import { EventQueue } from '../models/event-queue.ts';

const SERVERS = 10;
const USUAL_MS = 10;
const REQUESTS = 4000;
const EVERY_MS = 5;

interface Waits {
  readonly meanMs: number;
  /** The share of requests that went to the slow server. */
  readonly slow: number;
}

/** Balances requests over ten servers, of which one has a latency of `slowMs`. */
function serve(slowMs: number, make: (random: () => number, endpoints: Endpoints, metric: PeakEwma) => Picker): Waits {
  const stream = new SeededStream(parseSeed('20'), 'requests');
  const random = (): number => stream.float();
  const endpoints = new Endpoints();
  for (let i = 0; i < SERVERS; i++) endpoints.add({ id: `s${i}` }, Instant.of(0));
  const metric = new PeakEwma(endpoints);
  const picker = make(random, endpoints, metric);
  const events = new EventQueue();
  let [sumMs, slow] = [0, 0];
  for (let i = 0; i < REQUESTS; i++) {
    events.after(i * EVERY_MS, () => {
      const began = Instant.of(events.nowMs);
      const slot = picker.pick(began);
      const isSlow = endpoints.idOf(slot) === 's0';
      const tookMs = (isSlow ? slowMs : USUAL_MS) * (0.8 + 0.4 * random());
      sumMs += tookMs;
      if (isSlow) slow += 1;
      metric.begin(slot, began);
      events.after(tookMs, () => metric.end(slot, began, Instant.of(events.nowMs)));
    });
  }
  events.runUntil(REQUESTS * EVERY_MS + 10_000);
  return { meanMs: sumMs / REQUESTS, slow: slow / REQUESTS };
}

const time = (ms: number): string => `${Math.round(ms)} ms`;
const percent = (share: number): string => `${(100 * share).toFixed(1)} %`;

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'A load balancer sends requests to ten servers in turn (round robin). Nine respond within 10 milliseconds. The tenth is just as fast, but sits behind a slow link, so its responses take half a second.',
  question: {
    text: 'What is the average latency?',
    answers: ['Still about 10 ms', 'About 60 ms', 'About 500 ms'],
  },
  controls: [
    { kind: 'range', label: 'Latency of the tenth server', min: 10, max: 1000, step: 10, start: 500, text: time },
  ],
  hint: 'How slow must it be before you are better off without it?',
  run(slowMs) {
    const turns = serve(slowMs!, (random, endpoints) => new RoundRobin(random, { endpoints }));
    const chosen = serve(slowMs!, (random, endpoints, metric) => new TwoChoices(random, { endpoints, metric }));
    return {
      summary: `With round robin, the average latency is ${time(turns.meanMs)}. With the faster of two random servers it is ${time(chosen.meanMs)}, and the slow server gets ${percent(chosen.slow)} of the requests.`,
      figures: [
        [time(turns.meanMs), 'average, round robin'],
        [time(chosen.meanMs), 'average, faster of two'],
      ],
      answer: turns.meanMs < 30 ? 0 : turns.meanMs < 200 ? 1 : 2,
      picture: {
        kind: 'bars',
        bars: [
          { name: 'to the slow server, round robin', amount: turns.slow, text: percent(turns.slow), look: 'bad' },
          { name: 'to the slow server, faster of two', amount: chosen.slow, text: percent(chosen.slow), look: 'good' },
        ],
      },
    };
  },
  why: 'One slow link in ten makes the average six times worse, and a page that needs ten responses almost always waits for it. Links and servers are never all alike. So track each server’s latency, pick two at random, and use the faster one. This is called the power of two choices.',
  sources: [
    { name: 'TwoChoices', path: 'packages/patterns/src/discovery/balancing/two-choices.ts' },
    { name: 'PeakEwma', path: 'packages/patterns/src/discovery/balancing/peak-ewma.ts' },
  ],
};
