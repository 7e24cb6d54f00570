import { expect, test, vi } from 'vitest';
import { sandbox } from '../../testing/index.ts';

test.each([
  [{}, 1],
  [{ autoRecover: false }, 0],
])('without recover(), an instance with the options %o resumes %i sagas of a crashed one', async (options, resumed) => {
  await using box = sandbox({ ioMaxMs: 0, repeat: false });
  const crashing = box.instance();
  const ship = vi.fn();
  box.instance({ onWarning() {} }).sagas('orders', [{ name: 'ship', run: ship }], options);
  void crashing.sagas('orders', [{ name: 'ship', run: () => new Promise(() => {}) }]).run('7', {});
  await box.advance(1000);
  await box.crash(crashing);
  await box.advance(60_000);
  expect(ship).toHaveBeenCalledTimes(resumed);
});
