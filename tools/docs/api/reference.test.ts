import { expect, test } from 'vitest';
import type { Repo } from '../../check/types.ts';
import { referencePages } from './reference.js';

const DECLARATIONS: Record<string, string> = {
  'packages/engines/dist/index.d.ts': "export { Lock } from './lock.ts';",
  'packages/engines/dist/backends/memory/index.d.ts': `
import type { Lock } from '../../lock.ts';
export declare function memory(
    /** The lock's name. */
    name: string): Lock;`,
  'packages/engines/dist/lock.d.ts': `
interface Wiring {}
interface QueueParts {}
declare class Queue {
    constructor(parts: QueueParts);
}
export declare class Lock {
    readonly queue: Queue;
    /** @internal */
    constructor(wiring: Wiring);
}`,
};
const SOURCES: Record<string, string> = {
  'packages/engines/src/index.ts': '',
  'packages/engines/src/backends/memory/index.ts': '',
  'packages/quorate/src/by-name/engines.ts': "export * from '@quorate/engines';",
  'packages/quorate/src/by-name/engines/memory.ts': "export * from '@quorate/engines/memory';",
};
const repo = { paths: Object.keys(SOURCES), text: (path: string) => SOURCES[path] } as unknown as Repo;
const pages = referencePages(repo, (path) => DECLARATIONS[path]!);
const sectionsOf = (page: string) => pages.get(page)!.match(/(?<=^### ).+/gm);

test('omits types that only an internal member or the constructor of an unexported class mentions', () => {
  expect(sectionsOf('docs/api/engines.md')).toEqual(['Lock', 'Queue']);
  expect(pages.get('docs/api/engines.md')).not.toContain('constructor');
});

test('links to a type that another subpath exports instead of repeating it', () => {
  expect(sectionsOf('docs/api/engines/memory.md')).toEqual(['memory']);
  expect(pages.get('docs/api/engines/memory.md')).toContain('See [`Lock`](../engines.md#lock).');
});

test('shows the doc comment of a parameter', () => {
  expect(pages.get('docs/api/engines/memory.md')).toContain("`name`: The lock's name.");
});
