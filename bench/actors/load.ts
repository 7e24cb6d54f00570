/** The workload: concurrent callers that each add 1 to a counter, and wait until that is stored. */
import { defineActor } from 'quorate/actors';

export const CALLERS = 256;

export const counter = defineActor('counter', {
  state: () => ({ count: 0 }),
  calls: { add: (self) => ++self.state.count },
  reads: { count: (self) => self.state.count },
});

/**
 * Calls the counters `<prefix>0` to `<prefix><actors - 1>` in turn, until the time or the number of calls is reached.
 */
export interface Load {
  readonly prefix: string;
  readonly actors: number;
  readonly forMs: number;
  readonly callsMax: number;
}

export interface Session {
  /** Returns the number of calls, all of which have succeeded. */
  run(load: Load): Promise<number>;
  /** Returns the sum of the stored counters that a load has used. */
  total(load: Load): Promise<number>;
  close(): Promise<void>;
}

export interface Contender {
  readonly name: string;
  open(): Promise<Session>;
}

/** Has no dependencies, because its source also runs inside workerd. */
export async function drive(load: Load, callers: number, add: (id: string) => Promise<unknown>): Promise<number> {
  const end = Date.now() + load.forMs;
  let calls = 0;
  const caller = async (): Promise<void> => {
    while (calls < load.callsMax && Date.now() < end) await add(`${load.prefix}${calls++ % load.actors}`);
  };
  await Promise.all(Array.from({ length: callers }, caller));
  return calls;
}
