import { test } from 'vitest';
import { setAndDeleted } from './deleted-keys.fixture.ts';

test.each(Array.from({ length: 100 }, (_, i) => BigInt(i + 1)))(
  'deleted keys stay deleted and leave no entry (seed %i)',
  setAndDeleted,
);
