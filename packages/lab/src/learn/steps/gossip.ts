import { Instant } from '@quorate/patterns/base';
import { type RumourEffect, type RumourMessage, RumourMonger } from '@quorate/patterns/gossip';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import type { InstantExperiment } from '../experiment.ts';

const NEWS = { id: 'news', body: '' };
const ROUNDS_MAX = 100;

/** Gossips until every node has the update. Returns how many have it after each round. */
function spread(count: number): { readonly known: readonly number[]; readonly messages: number } {
  const random = new SeededStream(parseSeed('1'), 'gossip');
  const members = Array.from({ length: count }, (_, i) => `m${i}`);
  const options = { members, random: () => random.float(), intervalMs: 1000, mode: 'push-pull' as const };
  const nodes = new Map(members.map((self) => [self, new RumourMonger<string>({ ...options, self }, Instant.of(0))]));
  nodes.get('m0')!.step({ kind: 'spread', rumour: NEWS }, Instant.of(0), []);
  const known = [1];
  let messages = 0;
  while (known.at(-1)! < count && known.length <= ROUNDS_MAX) {
    messages += playRound(nodes, Instant.of(known.length * 1000));
    known.push([...nodes.values()].filter((node) => node.knows(NEWS.id)).length);
  }
  return { known, messages };
}

/** Runs one round in which each node contacts one peer. Returns the number of messages that carried the update. */
function playRound(nodes: ReadonlyMap<string, RumourMonger<string>>, now: Instant): number {
  const mail: { readonly from: string; readonly to: string; readonly message: RumourMessage<string> }[] = [];
  const out: RumourEffect<string>[] = [];
  const post = (from: string): void => {
    for (const effect of out.splice(0))
      if (effect.kind === 'send') mail.push({ from, to: effect.to, message: effect.message });
  };
  for (const [name, node] of nodes) {
    node.step({ kind: 'tick' }, now, out);
    post(name);
  }
  let carried = 0;
  for (const { from, to, message } of mail) {
    if (message.kind === 'rumours' && message.rumours.length > 0) carried += 1;
    nodes.get(to)!.step({ kind: 'message', from, message }, now, out);
    post(to);
  }
  return carried;
}

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'One of a hundred nodes has an update for all the others. Nobody tracks which nodes have it already. Instead they gossip: once a second, each node contacts one other at random, and the two exchange their updates.',
  question: {
    text: 'After how many seconds do all hundred have it?',
    answers: ['Less than 10', 'About 50', 'About 100'],
  },
  controls: [
    {
      kind: 'range',
      label: 'Nodes',
      min: 1,
      max: 7,
      step: 1,
      start: 4,
      text: (value) => sizeOf(value).toLocaleString('en'),
    },
  ],
  hint: 'Use ten times as many nodes. How much longer does it take?',
  run(place) {
    const count = sizeOf(place!);
    const { known, messages } = spread(count);
    const rounds = known.length - 1;
    return {
      summary: `All ${count} nodes have the update after ${rounds} seconds. It was sent ${messages} times.`,
      figures: [
        [`${rounds} s`, 'until all have it'],
        [(messages / count).toFixed(1), 'messages per node'],
      ],
      answer: rounds < 10 ? 0 : rounds < 75 ? 1 : 2,
      picture: {
        kind: 'bars',
        bars: known.slice(1).map((amount, i) => ({
          name: `after ${i + 1} s`,
          amount,
          text: amount.toLocaleString('en'),
          look: amount === count ? 'good' : 'plain',
        })),
      },
    };
  },
  why: 'Every node that has the update passes it on, so the number of informed nodes at least doubles in most rounds. The time grows only logarithmically: ten times as many nodes take a few seconds longer. No node does more work than any other.',
  sources: [{ name: 'RumourMonger', path: 'packages/patterns/src/gossip/rumour.ts' }],
};

const SIZES = [10, 20, 50, 100, 200, 500, 1000];

function sizeOf(place: number): number {
  return SIZES[place - 1]!;
}
