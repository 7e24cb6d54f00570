import { test } from 'vitest';
import { expectToOpen, isolatedNode, unpack } from './samples.fixture.ts';

test.each([
  { program: '9578969/main', part: 'cluster', sample: '9578969/cluster' },
  { program: '9578969/main', part: 'snapshot', sample: '9578969/snapshot' },
  { program: '16e9a716/cluster', part: 'cluster', sample: '16e9a716/cluster' },
  { program: '16e9a716/cluster', part: 'snapshot', sample: '16e9a716/cluster' },
  { program: '16e9a716/cluster', part: 'embedded', sample: '16e9a716/embedded' },
  { program: '1d324d70/main', part: 'cluster', sample: '1d324d70/cluster' },
  { program: '07bd7404/main', part: 'cluster', sample: '07bd7404/cluster' },
  { program: 'e23f4470/main', part: 'cluster', sample: 'e23f4470/cluster' },
  { program: 'd15eb16a/main', part: 'cluster', sample: 'd15eb16a/cluster' },
])('the $part data in the sample $sample opens whole', ({ program, part, sample }) =>
  expectToOpen({ program, part, directory: unpack(sample), node: isolatedNode() }),
);
