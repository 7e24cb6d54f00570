import { expect, test } from 'vitest';
import { drawOperations } from './draw-operations.ts';

test('draws operations and annotations without a verdict', () => {
  const html = drawOperations({
    operations: [
      { client: 'c1', input: 'put <x>', output: 'done', call: 1, return: 4 },
      { client: 'c2', input: 'get x', output: undefined, call: 2, return: Number.POSITIVE_INFINITY },
    ],
    annotations: [{ lane: 'faults', text: 'n1 is killed', from: 3 }],
    describeTime: (ms) => `${ms} ms`,
  });
  expect(html).toContain('data-operation="0"');
  expect(html).toContain('put &lt;x&gt; → done&#10;client c1, called at 1 ms, returned at 4 ms');
  expect(html).toContain('get x&#10;client c2, called at 2 ms, no response');
  expect(html).toContain('<title>n1 is killed</title>');
});
