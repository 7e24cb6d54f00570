import { expect, test } from 'vitest';
import { repoOf } from '../../check/repo.js';
import { referencePages } from './reference.js';

const repo = repoOf({
  'packages/engines/src/index.ts': "export * from './lock.ts';\nexport type * from './options.ts';",
  'packages/engines/src/memory.ts': `
import type { Lock } from '@quorate/engines';
export function memory(
  /** The lock's name. */
  name: string,
): Lock {}`,
  'packages/engines/src/options.ts': 'export interface Options {}',
  'packages/engines/src/lock.ts': `
interface Wiring {}
interface QueueParts {}
class Queue {
  constructor(parts: QueueParts) {}
}
export class Lock {
  readonly queue: Queue;
  /** @internal */
  constructor(wiring: Wiring) {}
}`,
  'packages/quorate/src/by-name/engines.ts': "export * from '@quorate/engines';",
  'packages/quorate/src/by-name/engines/memory.ts': "export { memory } from '@quorate/engines/memory';",
});
const PACKAGES: Record<string, string> = {
  '@quorate/engines': 'packages/engines/src/index.ts',
  '@quorate/engines/memory': 'packages/engines/src/memory.ts',
};
const pages = referencePages(repo, (specifier) => PACKAGES[specifier]!);
const sectionsOf = (page: string) => pages.get(page)!.match(/(?<=^### ).+/gm);

test('omits types that only an internal member or the constructor of an unexported class mentions', () => {
  expect(sectionsOf('docs/api/engines.md')).toEqual(['Lock', 'Options', 'Queue']);
  expect(pages.get('docs/api/engines.md')).not.toContain('constructor');
});

test('links to a type that another subpath exports instead of repeating it', () => {
  expect(sectionsOf('docs/api/engines/memory.md')).toEqual(['memory']);
  expect(pages.get('docs/api/engines/memory.md')).toContain('See [`Lock`](../engines.md#lock).');
});

test('shows the doc comment of a parameter', () => {
  expect(pages.get('docs/api/engines/memory.md')).toContain("`name`: The lock's name.");
});

test('lists the members of an unexported abstract base class with its subclass', () => {
  const divided = repoOf({
    'packages/quorate/src/base.ts': `
interface Options {}
export abstract class Base<T> {
  constructor(value: T) {}
  /** Closes it. */
  close(options: Options): void {}
}`,
    'packages/quorate/src/index.ts': `
import { Base } from './base.ts';
export class Whole<T> extends Base<T> {}
export class Special extends Base<string> {}`,
  });
  const page = referencePages(divided, (specifier) => specifier).get('docs/api/quorate.md')!;
  const section = (name: string) => page.split('### ').find((each) => each.startsWith(name));
  expect(section('Whole')).toMatch(/constructor\(value: T\).*Closes it\..*See \[`Options`\]\(#options\)\./s);
  // Here `T` would mean nothing, so the base class keeps a section of its own.
  expect(section('Special')).not.toContain('close');
  expect(section('Special')).toContain('See [`Base`](#base).');
});
