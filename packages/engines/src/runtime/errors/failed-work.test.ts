import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isPermanent, isQuorateError } from './classify.ts';

test('each error of any package that says an outcome is known to speak of one call', () => {
  const packages = new URL('../../../../', import.meta.url);
  const names = readdirSync(packages)
    .map((name) => new URL(`${name}/src/`, packages))
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' })
        .filter((path) => /(?<!\.test)\.ts$/.test(path))
        .flatMap((path) => [
          ...readFileSync(new URL(path, folder), 'utf8').matchAll(/name = '(\w+Error)';[^{}]*readonly outcome/g),
        ]),
    )
    .map(([, name]) => name);
  expect(names).toContain('QueueFullError');
  expect(names.filter((name) => !isQuorateError({ name }))).toEqual([]);
});

test.each([
  ['GaveUpError', 'gave-up', false],
  ['CoreError', 'lease-lost', false],
  ['EngineError', 'closed', false],
  ['EngineError', 'invalid-argument', true],
  ['AccountError', 'closed', true],
])('a %s with the code %s that is not retryable ends all attempts: %s', (name, code, expected) => {
  expect(isPermanent({ name, code, retryable: false })).toBe(expected);
});
