import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Path prefixes of the slowest test files, slowest first. */
const SLOW = [
  'packages/engines/src/features/workflow/generated',
  'tests/packaging/install',
  'tests/backends',
  'tests/chaos',
  'tests/kernels',
  'tests/simulation',
  'tests/',
];

/** Starts the slowest files first, so that no worker is still running one after the others have finished. */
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
