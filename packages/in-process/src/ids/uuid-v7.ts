import { UuidV7Generator } from '@quorate/patterns/ids';
import { generatorPerRuntime, type IdGenerator, MONOTONIC } from './id-generator.ts';

/**
 * Returns a new version 7 UUID, which starts with a timestamp. Ids increase within the process, even if the clock is
 * set back, so a database appends them at the end of its index.
 *
 * @example
 * const orderId = uuidv7();
 */
export const uuidv7: IdGenerator = /* @__PURE__ */ generatorPerRuntime('uuidv7', ({ clock, random }) => {
  const stream = random.stream('uuidv7');
  const generator = new UuidV7Generator({ ...MONOTONIC, random: (target) => stream.fill(target) });
  return () => generator.next(clock.wall());
});
