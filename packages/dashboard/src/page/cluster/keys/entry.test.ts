import { expect, test } from 'vitest';
import { entryOf, guarded } from './entry.ts';
import { breadcrumbsTo } from './level.ts';

test('a guarded change compares the revision, and reads the key on a conflict', () => {
  const seen = entryOf({ key: 'YQ==', mod_revision: '12', version: '2' });
  expect(seen).toEqual({ key: 'a', value: '', createRevision: 0, modRevision: 12, version: 2, lease: 0 });
  const compare = { key: 'YQ==', target: 'MOD', result: 'EQUAL' };
  const failure = [{ request_range: { key: 'YQ==' } }];
  expect(guarded('a', seen, { x: 1 })).toEqual({
    compare: [{ ...compare, mod_revision: '12' }],
    success: [{ x: 1 }],
    failure,
  });
  // A key that was absent must still be absent.
  expect(guarded('a', undefined, {})).toMatchObject({ compare: [{ ...compare, mod_revision: '0' }] });
});

test('breadcrumbs include every parent folder', () => {
  expect(breadcrumbsTo('')).toEqual(['']);
  expect(breadcrumbsTo('/a/b/')).toEqual(['', '/', '/a/', '/a/b/']);
  expect(breadcrumbsTo('a/b')).toEqual(['', 'a/', 'a/b']);
});
