import { ReadWriteQuorum, simulateStaleness } from '@quorate/patterns/quorum';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import type { Trial } from '../experiment.ts';

const ROUNDS = 4000;
/** Most copies answer in some milliseconds, a few take much longer. */
const LINE = { minMs: 2, meanMs: 10 };

const percent = (share: number): string => (share > 0 && share < 0.001 ? '< 0.1 %' : `${(100 * share).toFixed(1)} %`);

export const experiment: Trial = {
  kind: 'trial',
  situation:
    'A value is kept in several copies. Whoever writes waits until some of them have it. Whoever reads asks some of them, and takes the newest answer. Nobody leads. How many are “some”?',
  levers: [
    { kind: 'range', label: 'Copies (N)', min: 1, max: 7, step: 1, start: 3, text: (value) => `${value}` },
    { kind: 'range', label: 'A read asks (R)', min: 1, max: 7, step: 1, start: 1, text: (value) => `${value}` },
    { kind: 'range', label: 'A write waits for (W)', min: 1, max: 7, step: 1, start: 1, text: (value) => `${value}` },
  ],
  hint: 'Find numbers with which no read is old. What do they have in common?',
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
    const down = facts.readsTolerate === 1 ? '1 copy' : `${facts.readsTolerate} copies`;
    const bounded = read === wantedRead && write === wantedWrite ? '' : ' R and W cannot be more than N.';
    return {
      said: `With N ${copies}, R ${read} and W ${write}, ${percent(old)} of the reads right after a write are old. Reads go on with ${down} down, writes with ${facts.writesTolerate}.${bounded}`,
      figures: [
        [percent(old), 'of reads right after a write are old'],
        [`${facts.readsTolerate} · ${facts.writesTolerate}`, 'copies may be down for reads · writes'],
      ],
      answer: 0,
      picture: {
        kind: 'bars',
        bars: [
          { name: 'a slow read (1 in 100)', amount: readMs, text: `${Math.round(readMs)} ms`, look: 'plain' },
          { name: 'a slow write (1 in 100)', amount: writeMs, text: `${Math.round(writeMs)} ms`, look: 'plain' },
        ],
      },
    };
  },
  why: 'When R and W together are more than N, every read asks at least one copy that has the latest write. The more you wait for, the slower the slowest of them, and the fewer may be down.',
  sources: [
    { name: 'Bounded staleness', path: 'packages/patterns/src/quorum/bounded-staleness.ts' },
    { name: 'ReadWriteQuorum', path: 'packages/patterns/src/quorum/read-write.ts' },
  ],
};
