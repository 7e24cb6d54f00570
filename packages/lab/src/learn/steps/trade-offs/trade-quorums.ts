import { ReadWriteQuorum, simulateStaleness } from '@quorate/patterns/quorum';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import type { InstantExperiment } from '../../experiment.ts';

const ROUNDS = 4000;
/** Network latency: usually a few milliseconds, with an exponential tail. */
const LINE = { minMs: 2, meanMs: 10 };

const percent = (share: number): string => (share > 0 && share < 0.001 ? '< 0.1 %' : `${(100 * share).toFixed(1)} %`);

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'A value is stored on N replicas, without a leader. A write waits until W replicas have it. A read queries R replicas and takes the newest value. How large should R and W be?',
  controls: [
    { kind: 'range', label: 'Replicas (N)', min: 1, max: 7, step: 1, start: 3, text: (value) => `${value}` },
    { kind: 'range', label: 'Read quorum (R)', min: 1, max: 7, step: 1, start: 1, text: (value) => `${value}` },
    { kind: 'range', label: 'Write quorum (W)', min: 1, max: 7, step: 1, start: 1, text: (value) => `${value}` },
  ],
  hint: 'Find settings with no stale reads. What do they have in common?',
  run(copies, wantedRead, wantedWrite) {
    const [read, write] = [Math.min(copies!, wantedRead!), Math.min(copies!, wantedWrite!)];
    const random = new SeededStream(parseSeed('3'), 'lines');
    const line = (): number => LINE.minMs + random.exponential(LINE.meanMs);
    const delays = { write: line, acknowledge: line, read: line, respond: line };
    const found = simulateStaleness({ copies: copies!, read, write, rounds: ROUNDS, delays });
    const { facts } = new ReadWriteQuorum(
      Array.from({ length: copies! }, (_, i) => i),
      read,
      write,
    );
    const old = 1 - found.freshAfter(0);
    const [readMs, writeMs] = [found.readLatencyMs(0.99), found.writeLatencyMs(0.99)];
    const down = facts.readsTolerate === 1 ? '1 replica' : `${facts.readsTolerate} replicas`;
    const bounded = read === wantedRead && write === wantedWrite ? '' : ' R and W cannot exceed N.';
    return {
      summary: `With N ${copies}, R ${read} and W ${write}, ${percent(old)} of the reads right after a write are stale. Reads tolerate ${down} down, and writes tolerate ${facts.writesTolerate}.${bounded}`,
      figures: [
        [percent(old), 'of reads right after a write are stale'],
        [`${facts.readsTolerate} · ${facts.writesTolerate}`, 'replicas may be down for reads · writes'],
      ],
      answer: 0,
      picture: {
        kind: 'bars',
        bars: [
          { name: 'read latency (99th percentile)', amount: readMs, text: `${Math.round(readMs)} ms`, look: 'plain' },
          {
            name: 'write latency (99th percentile)',
            amount: writeMs,
            text: `${Math.round(writeMs)} ms`,
            look: 'plain',
          },
        ],
      },
    };
  },
  why: 'When R + W is greater than N, every read overlaps every write in at least one replica, so it sees the latest value. Larger quorums have a price: they wait for slower replicas, and tolerate fewer failures.',
  sources: [
    { name: 'Bounded staleness', path: 'packages/patterns/src/quorum/bounded-staleness.ts' },
    { name: 'ReadWriteQuorum', path: 'packages/patterns/src/quorum/read-write.ts' },
  ],
};
