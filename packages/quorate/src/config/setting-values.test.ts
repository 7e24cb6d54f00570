import { expect, test } from 'vitest';
import { parseSetting } from './setting-values.ts';

test('rejects a path in which backslashes were read as escapes, or that ends in a carriage return', () => {
  for (const path of [JSON.parse('"C:\\temp\\new"'), '/data\r'])
    expect(() => parseSetting('path', path, 'dataDir')).toThrow('dataDir: expected a path without control characters');
  expect(parseSetting('path', 'C:\\temp ', 'dataDir')).toBe('C:\\temp ');
});

test('does not turn null or an object into a name', () => {
  for (const value of [null, {}, [null], true])
    expect(() => parseSetting('names', value, 'tlsNames')).toThrow('tlsNames: expected strings');
});
