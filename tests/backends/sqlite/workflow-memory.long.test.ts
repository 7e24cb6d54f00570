/** Runs that are within their limits, but together larger than the heap of the process that reads them. */
import { describe, expect, test } from 'vitest';
import { nextMessage, openApplication, processForTest } from './database.fixture.ts';

const SMALL_HEAP = ['env', 'NODE_OPTIONS=--max-old-space-size=256'];

/** Resolves with what the program returns. */
async function withSmallHeap(program: string): Promise<unknown> {
  const { path } = await openApplication();
  const whole = `
    const shared = sqlite(connect(), { onWarning() {} });
    const large = (n) => String(n).padEnd(524_000, 'x');
    process.send(await (async () => { ${program} })());`;
  return nextMessage(processForTest(whole, path, SMALL_HEAP));
}

describe('with a heap of 256 MiB', () => {
  test('list() pages through 600 failed runs with inputs of 512 KiB', async () => {
    const listed = await withSmallHeap(`
      const imports = shared.workflow('imports', () => Promise.reject(new Error('no')));
      for (let n = 0; n < 600; n++) await imports.start(String(n), large(n));
      await imports.work().stopWhenEmpty();
      let count = 0;
      let cursor;
      do {
        const { runs, next } = await imports.list('failed', { limit: 1000, cursor });
        count += runs.filter(({ id, input }) => input === large(id)).length;
        cursor = next;
      } while (cursor !== undefined);
      return count;`);
    expect(listed).toBe(600);
  });

  test('replay() checks 20 runs of 15 MB', async () => {
    const report = await withSmallHeap(`
      const imports = shared.workflow('imports', async (wf) => {
        for (let n = 0; n < 29; n++) await wf.step('fetch', () => large(n));
        await wf.receive('approval');
      });
      for (let n = 0; n < 20; n++) await imports.start(String(n));
      await imports.work({ concurrentMax: 2 }).stopWhenEmpty();
      return imports.replay();`);
    expect(report).toEqual({ checked: 20, mismatches: [] });
  });

  test('a run that is sent 600 signals of 512 KiB accepts those that it can receive', async () => {
    const counts = await withSmallHeap(`
      const imports = shared.workflow('imports', async (wf) => {
        let count = 0;
        while (await wf.receive('page', { timeoutMs: 0 })) count++;
        return count;
      });
      await imports.start('1');
      const counts = { stored: 0, 'too-large': 0 };
      for (let n = 0; n < 600; n++) counts[await imports.signal('1', 'page', large(n)).then(() => 'stored', (error) => error.reason)]++;
      imports.work();
      return { ...counts, received: await imports.result('1') };`);
    expect(counts).toEqual({ stored: 32, 'too-large': 568, received: 32 });
  });
});
