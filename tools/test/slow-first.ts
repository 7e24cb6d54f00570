import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Whose files take longest, in that order. */
const SLOW = [
  'tests/packages/install',
  'tests/peers/engines',
  'tests/chaos',
  'tests/kernels',
  'tests/system',
  'tests/',
];

/** Begins with the files that take longest: one that is left for the end keeps everybody waiting. */
export default class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => {
      const path = relative(this.ctx.config.root, moduleId);
      const at = SLOW.findIndex((start) => path.startsWith(start));
      return at === -1 ? SLOW.length : at;
    };
    const sorted = await super.sort(files);
    return sorted.sort((a, b) => rank(a) - rank(b));
  }
}
