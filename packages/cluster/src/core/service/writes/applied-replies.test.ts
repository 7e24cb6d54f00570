import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { AppliedReplies } from './applied-replies.ts';

/** A node whose applied index and clock are advanced manually. */
class Node {
  appliedIndex = 5;
  now = 0;
  readonly heard: string[] = [];
  readonly replies: AppliedReplies;
  #applied = (): void => {};
  #timers: { readonly at: number; readonly fn: () => void }[] = [];

  constructor() {
    const clock = { monotonic: () => Instant.of(this.now) };
    const at = (when: Instant, fn: () => void): Disposable => {
      const timer = { at: when, fn };
      this.#timers.push(timer);
      return {
        [Symbol.dispose]: () => {
          this.#timers = this.#timers.filter((other) => other !== timer);
        },
      };
    };
    this.replies = new AppliedReplies({ clock, timers: { at } }, this);
  }

  onApplied(listener: () => void): Disposable {
    this.#applied = listener;
    return { [Symbol.dispose]: () => {} };
  }

  reply(index: number): void {
    this.replies.when(index, () => void this.heard.push(`${index}`));
  }

  apply(index: number): void {
    this.appliedIndex = index;
    this.#applied();
  }

  pass(ms: number): void {
    this.now += ms;
    const due = this.#timers.filter(({ at }) => at <= this.now);
    this.#timers = this.#timers.filter(({ at }) => at > this.now);
    for (const { fn } of due) fn();
  }
}

test('holds a reply exactly until its entry is applied locally', () => {
  const node = new Node();
  for (const index of [0, 5, 7, 6, 9]) node.reply(index);
  expect(node.heard).toEqual(['0', '5']);
  node.apply(7);
  expect(node.heard).toEqual(['0', '5', '7', '6']);
});

test('releases a reply after one second if the node is far behind', () => {
  const node = new Node();
  node.reply(6);
  node.pass(600);
  node.reply(7);
  node.pass(400);
  expect(node.heard).toEqual(['6']);
  node.pass(600);
  expect(node.heard).toEqual(['6', '7']);
});

test('releases held replies when the node stops', () => {
  const node = new Node();
  node.reply(6);
  node.replies[Symbol.dispose]();
  node.pass(5000);
  expect(node.heard).toEqual(['6']);
});
