import { lwwRegister, mvRegister, orSet, textCodec } from '@quorate/patterns/crdt';
import { hybridTimestamp } from '@quorate/patterns/time';
import type { InstantExperiment, List } from '../experiment.ts';

const BEFORE = ['bread', 'eggs'];
/** Both start from the same list. Ann saves one minute before Ben. */
const ANNS = ['bread', 'eggs', 'milk'];
const BENS = ['bread', 'cheese'];
const WANTED = ['bread', 'cheese', 'milk'];

/** The items that are lost if Ben's list wins. */
const LOST = WANTED.filter((item) => !BENS.includes(item)).map((item) => `${item}: lost`);

const asText = (items: readonly string[]): string => items.join(', ');

/** Merges with a last-writer-wins register that holds the whole list. */
function latestWins(): readonly string[] {
  const type = lwwRegister(textCodec);
  const ann = type.set(asText(ANNS), { at: hybridTimestamp(1_000_000, 0), node: 'ann' });
  const ben = type.set(asText(BENS), { at: hybridTimestamp(1_060_000, 0), node: 'ben' });
  return [type.value(type.merge(ann, ben))!];
}

/** Merges with a multi-value register, which keeps both concurrent lists. */
function bothKept(): readonly string[] {
  const type = mvRegister(textCodec);
  const before = type.set(type.empty, asText(BEFORE), 'ann');
  const ann = type.merge(before, type.set(before, asText(ANNS), 'ann'));
  const ben = type.merge(before, type.set(before, asText(BENS), 'ben'));
  // The values are sorted by writer, as `WRITERS` is.
  return type.value(type.merge(ann, ben));
}

/** Merges with an observed-remove set, which tracks each item separately. */
function changesMerged(): readonly string[] {
  const before = BEFORE.reduce((state, item) => orSet.merge(state, orSet.add(state, item, 'ann')), orSet.empty);
  const ann = orSet.merge(before, orSet.add(before, 'milk', 'ann'));
  const withCheese = orSet.merge(before, orSet.add(before, 'cheese', 'ben'));
  const ben = orSet.merge(withCheese, orSet.remove(withCheese, 'eggs'));
  return [asText([...orSet.value(orSet.merge(ann, ben))].sort())];
}

const WRITERS = ['Ann’s', 'Ben’s'];
const WAYS = [latestWins, bothKept, changesMerged];

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'Ann and Ben share a shopping list: bread and eggs. Both are offline. Ann adds milk. A minute later, Ben adds cheese and removes the eggs. Then both come back online.',
  question: {
    text: 'Most apps keep only the list that was saved last. What happens to Ann’s milk?',
    answers: ['It stays on the list', 'It is lost without warning', 'The app asks which list is right'],
  },
  controls: [
    {
      kind: 'choice',
      label: 'The app keeps',
      options: ['the last list (last writer wins)', 'both lists (siblings)', 'each change (CRDT set)'],
      start: 0,
    },
  ],
  hint: 'Try the other two. Which would you want on your phone?',
  run(way) {
    const after = WAYS[way!]!();
    const isAll = after.length === 1 && after[0] === asText(WANTED);
    const kept = isAll ? 3 : after.length > 1 ? 3 : 2;
    const lists: readonly List[] = [
      { name: 'Ann’s phone', items: ANNS, look: 'soft' },
      { name: 'Ben’s phone', items: BENS, look: 'soft' },
      {
        name: after.length > 1 ? 'Afterwards: two lists' : 'Afterwards',
        items:
          after.length > 1
            ? after.map((list, at) => `${WRITERS[at]}: ${list}`)
            : [...after[0]!.split(', '), ...(isAll ? [] : LOST)],
        look: isAll ? 'good' : after.length > 1 ? 'plain' : 'bad',
      },
    ];
    return {
      summary: `Afterwards there ${after.length > 1 ? 'are two lists' : 'is one list'}: ${after.join('; and ')}. Of three changes ${kept} are kept.`,
      figures: [
        [`${kept} of 3`, 'changes are kept'],
        [`${after.length}`, after.length === 1 ? 'list' : 'lists to choose from'],
      ],
      answer: isAll ? 0 : after.length > 1 ? 2 : 1,
      picture: { kind: 'lists', lists },
    };
  },
  why: 'Last writer wins is the most common strategy, and it silently discards the other edit. A conflict-free replicated data type (CRDT) records each change, such as “add milk”, instead of the whole list. Replicas then merge to the same result without losing an edit, and without a server to decide.',
  sources: [
    { name: 'Last-writer-wins register', path: 'packages/patterns/src/crdt/lww-register.ts' },
    { name: 'Multi-value register', path: 'packages/patterns/src/crdt/mv-register.ts' },
    { name: 'OR-Set', path: 'packages/patterns/src/crdt/or-set.ts' },
  ],
};
