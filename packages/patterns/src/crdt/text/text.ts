/**
 * A sequence CRDT for collaborative text editing. Every character has a permanent, unique position, so insertions and
 * deletions commute. Text typed concurrently at the same position is not interleaved, whether it is typed forwards or
 * backwards.
 *
 * Weidner and Kleppmann, "The Art of the Fugue: Minimizing Interleaving in Collaborative Text Editing", 2023, section
 * 4. A new character becomes the right child of its left neighbour or, if that already has a right child, the left
 * child of its right neighbour. Differences from the paper:
 * - Only *visible* neighbours are used. Nothing attaches to deleted text, which makes garbage collection safe.
 * - Consecutively typed characters form one block (see `TextBlock`) rather than one tree node each.
 *
 * Immutable. Indexes are UTF-16 code units, as in strings. An edit is O(log blocks + depth of its block). After a
 * remote merge, the order is recomputed on the next read in O(blocks log blocks).
 */
import { assert, InvariantError, shownValue, wellFormedKey } from '../../base/index.ts';
import { type Dot, DotContext } from '../../time/index.ts';
import type { Crdt } from '../crdt.ts';
import { endOf, isGone, ROOT_OFFSET, type TextBlock } from './text-block.ts';
import { TextBlocks } from './text-blocks.ts';
import { readText, writeText } from './text-bytes.ts';
import { isRightOf, spansOf, type TextPlace } from './text-order.ts';
import type { SpanPlace, TextSpans } from './text-spans.ts';

export class TextState {
  readonly blocks: TextBlocks;
  /** The blocks removed by `collect`, recorded so that an old delta cannot restore them. */
  readonly collected: DotContext;
  /**
   * For a local delta: its base state and the resulting order. Merging it into that state then skips recomputing the
   * order.
   */
  readonly hint: { readonly base: TextState; readonly spans: TextSpans } | undefined;
  #spans: TextSpans | undefined;

  constructor(
    blocks: TextBlocks,
    collected: DotContext,
    known: { readonly spans?: TextSpans; readonly hint?: TextState['hint'] } = {},
  ) {
    this.blocks = blocks;
    this.collected = collected;
    this.hint = known.hint;
    this.#spans = known.spans;
  }

  /** The visible characters in order, computed on first use. */
  get spans(): TextSpans {
    this.#spans ??= spansOf(this.blocks);
    return this.#spans;
  }
}

export interface TextType extends Crdt<TextState> {
  /** Returns a delta that inserts `text` at `index`. Throws if the index is out of range or inside a surrogate pair. */
  insert(state: TextState, index: number, text: string, actor: string): TextState;
  /** Returns a delta that deletes `count` visible characters, starting at `index`. */
  delete(state: TextState, index: number, count: number): TextState;
  length(state: TextState): number;
  value(state: TextState): string;
  /**
   * Garbage-collects childless blocks that are fully deleted both in `state` and in `stable`, which must be a causally
   * stable state (see `StabilityTracker`).
   *
   * The visible text does not change, and merging with replicas that have not collected remains safe.
   */
  collect(state: TextState, stable: TextState): TextState;
}

const EMPTY: TextState = new TextState(TextBlocks.empty, DotContext.empty);

export const text: TextType = {
  name: 'text',
  code: 12,
  empty: EMPTY,
  merge,
  equals: (a, b) => a === b || (a.collected.equals(b.collected) && a.blocks.equals(b.blocks)),
  write: ({ blocks, collected }, writer) => writeText(blocks, collected, writer),
  read: (reader) => {
    const { all, collected } = readText(reader);
    return new TextState(TextBlocks.of(all), collected);
  },
  insert,
  delete: remove,
  length: (state) => state.spans.length,
  value,
  collect,
};

function value(state: TextState): string {
  const parts: string[] = [];
  state.spans.forEach((span) => {
    parts.push(span.text);
  });
  return parts.join('');
}

function merge(a: TextState, b: TextState): TextState {
  if (a === EMPTY && b.hint === undefined) return b;
  const collected = a.collected.merge(b.collected);
  const blocks = (collected === a.collected ? a.blocks : without(a.blocks, collected)).merge(b.blocks, collected);
  if (blocks === a.blocks && collected === a.collected) return a;
  return new TextState(blocks, collected, b.hint?.base === a ? { spans: b.hint.spans } : {});
}

function without(blocks: TextBlocks, collected: DotContext): TextBlocks {
  let left = blocks;
  blocks.forEach(({ id }) => {
    if (collected.has(id.actor, id.counter)) left = left.without(id);
  });
  return left;
}

function insert(state: TextState, index: number, inserted: string, actor: string): TextState {
  if (typeof inserted !== 'string' || inserted === '' || /\p{Surrogate}/u.test(inserted))
    throw new InvariantError(
      `the inserted text must be a non-empty string without lone surrogates, not ${shownValue(inserted)}`,
    );
  const at = boundary(state, index);
  const name = wellFormedKey(actor, 'an actor');
  const block = placeFor(state, placeOf(state.spans.at(index - 1)), placeOf(at), name, inserted);
  const span = { block: block.id, from: block.runs[0]!.from, text: inserted };
  return deltaOf([block], { base: state, spans: state.spans.splice(index, index, span) });
}

function placeOf(at: SpanPlace | undefined): TextPlace | undefined {
  return at && { block: at.span.block, index: at.span.from + at.within };
}

/** Applies Fugue's insertion rule. An insertion right after the end of the actor's own block extends that block. */
function placeFor(
  state: TextState,
  before: TextPlace | undefined,
  after: TextPlace | undefined,
  actor: string,
  inserted: string,
): TextBlock {
  const run = (from: number) => [{ from, length: inserted.length, text: inserted }];
  const id = { actor, counter: Math.max(state.collected.last(actor), state.blocks.last(actor)) + 1 };
  // The root has only right children, so an insertion at the start goes to the left of the first character.
  if (after !== undefined && (before === undefined || isRightOf(state.blocks, after.block, before.block)))
    return { id, parent: after.block, offset: 2 * after.index, runs: run(0) };
  if (before === undefined) return { id, parent: undefined, offset: ROOT_OFFSET, runs: run(0) };
  const block = state.blocks.get(before.block)!;
  if (block.id.actor === actor && endOf(block) === before.index + 1) return { ...block, runs: run(before.index + 1) };
  return { id, parent: block.id, offset: 2 * before.index + 1, runs: run(0) };
}

function remove(state: TextState, index: number, count: number): TextState {
  if (!Number.isSafeInteger(count) || count < 0)
    throw new InvariantError(
      `a number of characters must be a safe integer that is not negative, but is ${shownValue(count)}`,
    );
  const end = index + count;
  boundary(state, index);
  boundary(state, end);
  if (count === 0) return deltaOf([], undefined);
  const gone: TextBlock[] = [];
  state.spans.forEach(
    ({ block, from, text: { length } }) => {
      gone.push({ ...state.blocks.get(block)!, runs: [{ from, length, text: undefined }] });
    },
    index,
    end,
  );
  return deltaOf(gone, { base: state, spans: state.spans.splice(index, end, undefined) });
}

function deltaOf(changed: readonly TextBlock[], hint: TextState['hint']): TextState {
  let blocks: TextBlocks | undefined;
  for (const block of changed) {
    const one = TextBlocks.ofOne(block);
    blocks = blocks?.merge(one, DotContext.empty) ?? one;
  }
  return new TextState(blocks ?? TextBlocks.empty, DotContext.empty, { hint });
}

/** Validates an edit position and locates the visible character there. Returns undefined at the end of the text. */
function boundary(state: TextState, index: number): SpanPlace | undefined {
  const { spans } = state;
  if (!Number.isSafeInteger(index) || index < 0 || index > spans.length)
    throw new InvariantError(
      `index ${shownValue(index)} must be within the text: a whole number from 0 to ${spans.length}`,
    );
  const at = spans.at(index);
  if (at !== undefined && at.within > 0) {
    const before = at.span.text.codePointAt(at.within - 1)!;
    assert(before <= 0xffff, `index ${index} must not be inside a surrogate pair`);
  }
  return at;
}

function collect(state: TextState, stable: TextState): TextState {
  /** The number of children of each block. The key undefined stands for the root. */
  const children = new Map<TextBlock | undefined, number>();
  const parentOf = ({ parent }: TextBlock): TextBlock | undefined => parent && state.blocks.get(parent);
  state.blocks.forEach((block) => {
    const parent = parentOf(block);
    children.set(parent, (children.get(parent) ?? 0) + 1);
  });
  let blocks = state.blocks;
  const dropped: Dot[] = [];
  const dropWithParents = (leaf: TextBlock): void => {
    for (let block: TextBlock | undefined = leaf; block !== undefined;) {
      if (children.has(block) || !isGone(block) || !wasGone(block, stable)) return;
      dropped.push(block.id);
      blocks = blocks.without(block.id);
      block = parentOf(block);
      const left = children.get(block)! - 1;
      if (left > 0) children.set(block, left);
      else children.delete(block);
    }
  };
  state.blocks.forEach((block) => {
    if (blocks.get(block.id) !== undefined) dropWithParents(block);
  });
  return dropped.length === 0 ? state : new TextState(blocks, state.collected.merge(DotContext.of(dropped)));
}

function wasGone(block: TextBlock, stable: TextState): boolean {
  const then = stable.blocks.get(block.id);
  return then !== undefined && isGone(then) && endOf(then) === endOf(block);
}
