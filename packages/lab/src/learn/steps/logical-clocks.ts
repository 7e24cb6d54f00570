import {
  compareLamport,
  compareNodeTimestamps,
  HybridClock,
  type HybridTimestamp,
  LamportClock,
  type LamportStamp,
  VectorClock,
} from '@quorate/patterns/time';
import type { InstantExperiment, List } from '../experiment.ts';

/** The true time of the question. */
const ASKED_MS = 1_000_000;
const ANSWERED_MS = ASKED_MS + 2000;
const NODES = { ann: 'ann', ben: 'ben' } as const;

interface Message {
  readonly text: string;
  readonly wallMs: number;
  readonly lamport: LamportStamp;
  readonly hybrid: { readonly at: HybridTimestamp; readonly node: string };
  readonly vector: VectorClock;
}

/** Returns a question and its reply, stamped by each kind of clock. Ben's wall clock is `behindMs` slow. */
function chat(behindMs: number): readonly [Message, Message] {
  const ann = new LamportClock(NODES.ann).tick();
  const ben = new LamportClock(NODES.ben).receive(ann.time).tick();
  const askedAt = stamped(new HybridClock().tick(ASKED_MS));
  const bensClock = new HybridClock({ maxOffsetMs: 60_000 });
  bensClock.receive(askedAt, ANSWERED_MS - behindMs);
  const answeredAt = stamped(bensClock.tick(ANSWERED_MS - behindMs));
  const seen = VectorClock.empty.advance(NODES.ann);
  return [
    {
      text: 'Ann: Shall we sell the boat?',
      wallMs: ASKED_MS,
      lamport: ann.stamp,
      hybrid: { at: askedAt, node: NODES.ann },
      vector: seen,
    },
    {
      text: 'Ben: Yes!',
      wallMs: ANSWERED_MS - behindMs,
      lamport: ben.stamp,
      hybrid: { at: answeredAt, node: NODES.ben },
      vector: seen.advance(NODES.ben),
    },
  ];
}

function stamped(result: ReturnType<HybridClock['tick']>): HybridTimestamp {
  if (result.kind !== 'timestamp') throw new Error('the clocks are too far apart');
  return result;
}

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'Ann writes in a chat: “Shall we sell the boat?” Two seconds later Ben reads it and writes: “Yes!” Each phone puts its own time on its message, and the chat is sorted by these times.',
  question: {
    text: 'The clock of Ben’s phone is five seconds slow. What do the others read first?',
    answers: ['Ann’s question', 'Ben’s answer'],
  },
  controls: [
    {
      kind: 'range',
      label: 'Ben’s clock is slow by',
      min: 0,
      max: 10,
      step: 0.5,
      start: 5,
      text: (value) => `${value.toFixed(1)} s`,
    },
  ],
  hint: 'How exact would clocks have to be for the chat to be right?',
  run(behind) {
    const messages = chat(behind! * 1000);
    const [question, answer] = messages;
    const listed = (name: string, compare: (a: Message, b: Message) => number): List => {
      const sorted = messages.toSorted(compare);
      return { name, items: sorted.map(({ text }) => text), look: sorted[0] === question ? 'good' : 'bad' };
    };
    const lists = [
      listed('By wall clock', (a, b) => a.wallMs - b.wallMs),
      listed('By Lamport clock', (a, b) => compareLamport(a.lamport, b.lamport)),
      listed('By hybrid logical clock', (a, b) => compareNodeTimestamps(a.hybrid, b.hybrid)),
    ];
    const isWrong = lists[0]!.look === 'bad';
    const apartMs = answer.wallMs - question.wallMs;
    return {
      summary: `By wall clock, the answer comes ${(Math.abs(apartMs) / 1000).toFixed(1)} seconds ${isWrong ? 'before' : 'after'} the question. By logical clock, the question is always ${question.vector.compare(answer.vector)} the answer.`,
      figures: [
        [
          `${apartMs < 0 ? '−' : ''}${(Math.abs(apartMs) / 1000).toFixed(1)} s`,
          'from question to answer, by wall clock',
        ],
      ],
      answer: isWrong ? 1 : 0,
      picture: { kind: 'lists', lists },
    };
  },
  why: 'No two clocks agree exactly. But Ben has read the question, so his message can carry a counter that is higher than any he has seen. That is a Lamport clock, the simplest logical clock. It always orders an effect after its cause. A hybrid logical clock does the same, and stays close to real time.',
  sources: [
    { name: 'LamportClock', path: 'packages/patterns/src/time/lamport-clock.ts' },
    { name: 'HybridClock', path: 'packages/patterns/src/time/hybrid-clock.ts' },
    { name: 'VectorClock', path: 'packages/patterns/src/time/vector-clock.ts' },
  ],
};
