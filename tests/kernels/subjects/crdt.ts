import {
  type BoundedCounter,
  boundedCounter,
  type Crdt,
  decodeCrdt,
  encodeCrdt,
  gSet,
  mvRegister,
  orMap,
  orSet,
  text,
  textCodec,
} from '@quorate/patterns/crdt';
import type { Trial } from '../trial.ts';
import { hasLoneSurrogate, type Random, someText } from './odd-keys.ts';

const ACTORS = ['a', 'b', 'c'];

/** Three replicas exchange deltas that may be delayed, lost or duplicated. Finally their full states are merged. */
function boundedCounterTrial(random: Random): string | undefined {
  const states: BoundedCounter[] = ACTORS.map(() => boundedCounter.empty);
  const deltas: BoundedCounter[] = [];
  let right = 0;
  for (let i = 0; i < 40; i++) {
    const at = random(3);
    const [state, actor] = [states[at]!, ACTORS[at]!];
    const by = 1 + random(4);
    const move = random(4);
    if (move === 3) {
      const delta = deltas[random(deltas.length)];
      if (delta !== undefined) states[at] = boundedCounter.merge(state, delta);
    } else {
      const delta =
        move === 0
          ? boundedCounter.increment(state, actor, by)
          : move === 1
            ? boundedCounter.decrement(state, actor, by)
            : boundedCounter.transfer(state, actor, ACTORS[(at + 1) % 3]!, by);
      if (delta === undefined) continue;
      if (move < 2) right += move === 0 ? by : -by;
      states[at] = boundedCounter.merge(state, delta);
      deltas.push(delta);
    }
    const value = boundedCounter.value(states[at]!);
    if (value < 0) return `the value at ${actor} is negative: ${value}`;
  }
  const all = states.reduce(boundedCounter.merge);
  const value = boundedCounter.value(all);
  return value === right ? undefined : `the merged value is ${value}, expected ${right}`;
}

interface Written<S> {
  readonly crdt: Crdt<S>;
  write(state: S, value: string): S;
}

const register = mvRegister(textCodec);
const names = orMap(register);
const carts = orMap(orSet);

const written = <S>(of: Written<S>): Written<unknown> => of as unknown as Written<unknown>;

const WRITTEN: readonly Written<unknown>[] = [
  written({ crdt: register, write: (state, value) => register.set(state, value, 'a') }),
  written({ crdt: gSet, write: (_, value) => gSet.add(value) }),
  written({ crdt: orSet, write: (state, value) => orSet.add(state, value, 'a') }),
  written({ crdt: orSet, write: (state, value) => orSet.add(state, 'milk', value) }),
  // Numeric actor IDs, which sort differently as numbers and as strings.
  written({ crdt: orSet, write: (state, value) => orSet.add(state, 'milk', value.length as unknown as string) }),
  written({ crdt: names, write: (state, value) => names.update(state, 'ann', (of) => register.set(of, value, 'a')) }),
  written({ crdt: carts, write: (state, value) => carts.update(state, value, (cart) => orSet.add(cart, 'milk', 'a')) }),
  written({ crdt: text, write: (state, value) => text.insert(state, text.length(state), value, 'a') }),
];

/**
 * Every accepted value must be encodable. Malformed Unicode must be rejected on write and leave the state unchanged.
 */
function writtenTrial(random: Random): string | undefined {
  const { crdt, write } = WRITTEN[random(WRITTEN.length)]!;
  let state = crdt.empty;
  for (let i = 0; i < 10; i++) {
    const value = someText(random);
    let delta: unknown;
    try {
      delta = write(state, value);
    } catch {
      if (!hasLoneSurrogate(value)) return `${crdt.name} refuses ${JSON.stringify(value)}`;
      continue;
    }
    state = crdt.merge(state, delta);
    try {
      if (!crdt.equals(decodeCrdt(crdt, encodeCrdt(crdt, state)), state))
        return `${crdt.name} changed when it was encoded and decoded`;
    } catch (error) {
      return `${crdt.name} accepted ${JSON.stringify(value)} and can no longer be encoded: ${error}`;
    }
  }
  return undefined;
}

export const crdt: Readonly<Record<string, Trial>> = {
  'bounded counter': boundedCounterTrial,
  'accepted values can be encoded': writtenTrial,
};
