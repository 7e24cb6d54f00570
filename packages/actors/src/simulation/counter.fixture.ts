import { type ActorsOptions, defineActor } from '../index.ts';
import { Fleet, type Process } from './fleet.fixture.ts';

/** A counter with a way to provoke each failure. */
export const counter = defineActor('counter', {
  state: () => ({ count: 0, rings: 0, text: '' }),
  calls: {
    add(self, amount: number = 1) {
      self.state.count += amount;
      return self.state.count;
    },
    write(self, text: string) {
      self.state.text = text;
      return text;
    },
    remind: (self, delayMs: number) => self.alarm('ring', { delayMs }),
    remove: (self) => self.remove(),
  },
  reads: { count: (self) => self.state.count, state: (self) => self.state },
  alarms: { ring: (self) => (self.state.rings += 1) },
});

/** A promise that the test resolves. */
export function latch(): { readonly opened: Promise<void>; open(): void } {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  return { opened, open };
}

export const times = <T>(length: number, each: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => each(index));

/** One process that hosts counters. */
export async function one(options?: ActorsOptions) {
  const fleet = new Fleet();
  return { fleet, a: await fleet.start('a', { counter }, options) };
}

/** Two processes, and the id of a counter that `a` owns. */
export async function two(options?: ActorsOptions) {
  const { fleet, a } = await one(options);
  const b = await fleet.start('b', { counter }, options);
  return { fleet, a, b, id: await fleet.idOn(a, 'counter') };
}

/** Applies a fate to the next request of one kind. */
export function next(
  process: Pick<Process<never>, 'fate'>,
  method: string,
  fate: ReturnType<Process<never>['fate']>,
): void {
  process.fate = (request) => {
    if (request.method !== method) return undefined;
    process.fate = () => undefined;
    return fate;
  };
}

export const NOT_APPLIED = { outcome: 'not-applied' };
