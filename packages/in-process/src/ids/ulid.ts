import { UlidGenerator } from '@quorate/patterns/ids';
import { generatorPerRuntime, type IdGenerator, MONOTONIC } from './id-generator.ts';

/**
 * Returns a new ULID: a unique 26-character id that starts with a timestamp. Ids increase within the process, even if
 * the clock is set back. Do not use one as a secret: it reveals its creation time, and is guessable from the previous
 * id.
 *
 * @example
 * const orderId = ulid();
 */
export const ulid: IdGenerator = /* @__PURE__ */ generatorPerRuntime('ulid', ({ clock, random }) => {
  const stream = random.stream('ulid');
  const fill = (target: Uint8Array): Uint8Array => stream.fill(target);
  const generator = new UlidGenerator({ ...MONOTONIC, random: fill, onOverflow: 'borrow' });
  return () => generator.next(clock.wall());
});
