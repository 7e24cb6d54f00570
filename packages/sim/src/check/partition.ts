import type { Part } from './model.ts';
import type { Operation } from './operation.ts';

/** Creates one part per key, in order of first appearance. For models whose operations each touch a single key. */
export function partitionByKey<Input>(
  operations: readonly Operation<Input, unknown>[],
  keyOf: (input: Input) => string,
): readonly Part[] {
  const parts = new Map<string, number[]>();
  for (const [index, { input }] of operations.entries()) {
    const key = keyOf(input);
    parts.getOrInsertComputed(key, () => []).push(index);
  }
  return [...parts].map(([name, indices]) => ({ name, operations: indices }));
}

/**
 * Partitions operations that can touch several keys. Keys touched by the same operation share a part, and an operation
 * without keys gets its own.
 */
export function partitionByTouchedKeys<Input>(
  operations: readonly Operation<Input, unknown>[],
  keysOf: (input: Input) => readonly string[],
): readonly Part[] {
  const parents = new Map<string, string>();
  const rootOf = (key: string): string => {
    let root = key;
    for (let parent = parents.get(root) ?? root; parent !== root; parent = parents.get(root) ?? root) root = parent;
    parents.set(key, root);
    return root;
  };
  for (const { input } of operations) {
    const [first, ...others] = keysOf(input);
    for (const other of others) parents.set(rootOf(other), rootOf(first as string));
  }
  const names = new Map<string, Set<string>>();
  const parts = new Map<string, number[]>();
  for (const [index, { input }] of operations.entries()) {
    const keys = keysOf(input);
    const root = keys.length === 0 ? `\0${index}` : rootOf(keys[0] as string);
    parts.getOrInsertComputed(root, () => []).push(index);
    const name = names.getOrInsertComputed(root, () => new Set());
    for (const key of keys) name.add(key);
  }
  return [...parts].map(([root, indices]) => ({ name: [...(names.get(root) ?? [])].join(', '), operations: indices }));
}
