import { type TextState, text } from '@quorate/patterns/crdt';
import { expect, test } from 'vitest';
import { Authors } from './authors.ts';

function typist(): (state: TextState, index: number, inserted: string, count?: number) => TextState {
  const authors = new Authors('a');
  return (state, index, inserted, count = 0) =>
    text.merge(state, authors.replace('notes', state, { index, count, inserted }));
}

test.each(['buy:', ''])('text typed after Redis has rolled back to "%s" merges with the text that it lost', (kept) => {
  const type = typist();
  const stored = type(text.empty, 0, kept);
  const browser = type(stored, 4, ' milk');
  const server = type(stored, 4, ' tea and rice');
  const merged = text.value(text.merge(server, browser));
  expect([`${kept} milk tea and rice`, `${kept} tea and rice milk`]).toContain(merged);
  expect(text.value(text.merge(browser, server))).toBe(merged);
});

test('one author name is used while nothing is lost', () => {
  const type = typist();
  const state = type(type(type(type(text.empty, 0, 'abc😀'), 1, 'x', 1), 0, '', 9), 0, 'new');
  const names = new Set<string>();
  state.blocks.forEach(({ id }) => void names.add(id.actor));
  expect([text.value(state), names.size]).toEqual(['new', 1]);
});
