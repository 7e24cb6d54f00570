import { Instant } from '@quorate/patterns/base';
import {
  AllToAllHeartbeat,
  type HeartbeatEffect,
  type HeartbeatExchange,
  type HeartbeatOptions,
  RingHeartbeat,
  TimeoutDetector,
} from '@quorate/patterns/detection';
import type { InstantExperiment } from '../../experiment.ts';

const SECONDS = 3;
const BYTES = 100;
const MONTH_S = 30 * 86_400;
const EUROS_PER_GB = 0.01;

/** Counts the messages per second of a heartbeat scheme with an interval of one second. */
function messages(
  count: number,
  make: (options: HeartbeatOptions, now: Instant) => Pick<HeartbeatExchange, 'step'>,
): number {
  const members = Array.from({ length: count }, (_, i) => `m${i}`);
  const nodes = new Map(
    members.map((self) => {
      const options = { self, members, intervalMs: 1000, detector: () => new TimeoutDetector(5000) };
      return [self, make(options, Instant.of(0))] as const;
    }),
  );
  let sent = 0;
  for (let second = 1; second <= SECONDS; second++) {
    const now = Instant.of(second * 1000);
    const out: HeartbeatEffect[] = [];
    for (const [from, node] of nodes) {
      node.step({ kind: 'tick' }, now, out);
      for (const effect of out.splice(0)) {
        if (effect.kind !== 'heartbeat') continue;
        sent += 1;
        nodes.get(effect.to)!.step({ kind: 'heartbeat', from }, now, []);
      }
    }
  }
  return sent / SECONDS;
}

const gigabytes = (perSecond: number): number => (perSecond * BYTES * MONTH_S) / 1e9;
const size = (gb: number): string => `${Math.round(gb).toLocaleString('en')} GB`;

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'A hundred nodes monitor each other. Once a second, each sends a heartbeat of 100 bytes to all the others. The cloud provider charges one cent per gigabyte.',
  question: {
    text: 'How much traffic do the heartbeats cause in a month?',
    answers: ['About 3 GB', 'About 30 GB', 'Over 2,000 GB'],
  },
  controls: [{ kind: 'range', label: 'Nodes', min: 10, max: 200, step: 10, start: 100, text: (value) => `${value}` }],
  hint: 'Do twice as many nodes cause twice as much traffic?',
  run(count) {
    const all = gigabytes(messages(count!, (options, now) => new AllToAllHeartbeat(options, now)));
    const ring = gigabytes(messages(count!, (options, now) => new RingHeartbeat(options, now)));
    return {
      summary: `${size(all)} a month, for ${(all * EUROS_PER_GB).toFixed(2)} euros. If each node sends to only two others, it is ${size(ring)}.`,
      figures: [
        [size(all), 'a month'],
        [`${(all * EUROS_PER_GB).toFixed(2)} €`, 'for heartbeats alone'],
      ],
      answer: all < 10 ? 0 : all < 300 ? 1 : 2,
      picture: {
        kind: 'bars',
        bars: [
          { name: 'all to all', amount: all, text: size(all), look: 'bad' },
          { name: 'ring, two monitors each', amount: ring, text: size(ring), look: 'good' },
        ],
      },
    };
  },
  why: 'A hundred nodes send 9,900 heartbeats a second, and twice as many nodes send four times as many. The cost often comes not from large messages, but from small ones that everyone sends to everyone. Two monitors per node are enough.',
  sources: [
    { name: 'All-to-all heartbeat', path: 'packages/patterns/src/detection/all-to-all-heartbeat.ts' },
    { name: 'Ring heartbeat', path: 'packages/patterns/src/detection/ring-heartbeat.ts' },
  ],
};
