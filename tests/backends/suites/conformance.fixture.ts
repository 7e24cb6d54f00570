import type { Coordinator } from '@quorate/engines';
import { type EngineSubject, TcpLink } from '@quorate/engines/conformance';
import type { Env } from '@quorate/env';
import { WallTime } from '@quorate/patterns/base';
import { testCases } from './cases.fixture.ts';

export interface Subject<Tx = never> {
  readonly env: Env;
  readonly ttlMs: number;
  /** Returns the server's address, which is known only once the tests run. */
  server(): { readonly host: string; readonly port: number };
  /** Opens a new client on the given port. `prefix` is unique to the case. */
  open(port: number, prefix: string, env: Env): Opened<Tx> | Promise<Opened<Tx>>;
  /** Uses one prefix for all cases except retries. Set it for engines where a new prefix is expensive. */
  readonly sharesPrefix?: true;
  readonly restart?: EngineSubject['restart'];
  outdate?(prefix: string, name: string): Promise<void>;
}

export interface Opened<Tx = never> {
  readonly shared: Coordinator<Tx>;
  transaction?(work: (tx: Tx) => Promise<void>): Promise<void>;
  close?(): Promise<void>;
}

/** Numbers the prefixes across all suites in this process, because several suites may share a server. */
let count = 0;

/** Defines the tests of the whole conformance suite. */
export function testConformance<Tx = never>(options: Subject<Tx>): void {
  const { env, ttlMs, server, open, sharesPrefix, restart, outdate } = options;
  const subject = (prefix: string): EngineSubject<Tx> => ({
    env,
    ttlMs,
    async open({ wallAheadMs = 0 } = {}) {
      const link = await TcpLink.open(server());
      const wall = (): WallTime => WallTime.of(env.clock.wall() + wallAheadMs);
      const clock = { monotonic: () => env.clock.monotonic(), wall };
      const { shared, transaction, close } = await open(link.port, prefix, { ...env, clock });
      return {
        shared,
        link,
        ...(transaction && { transaction }),
        async close() {
          await close?.();
          await link.close();
        },
      };
    },
    ...(restart && { restart }),
    ...(outdate && { outdate: (name: string) => outdate(prefix, name) }),
  });
  testCases(ttlMs, (_each, run) => subject(sharesPrefix && run === 1 ? 'cases' : `case ${++count}`));
}
