/** What commands need that ask processes which share data: their data ports, and the key. */
import { CoreError, findAddress } from '@quorate/cluster/client';
import { type Answers, DataClient, DataHandshakeError, type Question } from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import { createNodeEnv } from '@quorate/env/node';
import { Command, Option } from 'commander';
import { openKeys } from '../../node/data-keys.ts';
import { addresses, seconds } from '../support/arguments.ts';
import { print, withExamples } from '../support/with-client.ts';

/** Those of `quorate dev`, and the first ones of applications. */
const LOCAL_DATA_PORTS = [7414, 7424, 7434, 7600, 7601, 7602, 7603].map((port) => `127.0.0.1:${port}`).join();

export interface DataFlags {
  readonly endpoints: string;
  readonly dataKeyFile?: string;
  readonly timeout: number;
  readonly json: boolean;
}

export function dataCommand(name: string, description: string, examples: readonly string[] = []): Command {
  return withExamples(new Command(name), examples)
    .description(description)
    .addOption(
      new Option('--endpoints <list>', 'data ports of some processes, host:port,…; the first that answers is asked')
        .env('QUORATE_DATA_ENDPOINTS')
        .argParser(addresses)
        .default(LOCAL_DATA_PORTS),
    )
    .option('--data-key-file <file>', 'the key that these processes have in common (env: QUORATE_DATA_KEY_FILE)')
    .option('--timeout <seconds>', 'how long to wait for each', seconds, 2)
    .option('--json', 'machine-readable', false);
}

/** Asks the first that answers, and closes. `connect` reaches others, by their addresses. */
export async function withData<T>(
  flags: DataFlags,
  work: (client: DataClient, connect: (address: string) => Promise<DataClient>) => Promise<T>,
): Promise<T> {
  const { QUORATE_DATA_KEY: keys, QUORATE_DATA_KEY_FILE: named } = process.env;
  const file = flags.dataKeyFile ?? (named || undefined);
  const plain = createNodeEnv({ log: { level: 'warn' } });
  try {
    const given = file === undefined ? keys?.split(',').filter((key) => key.trim() !== '') : undefined;
    const shared = await openKeys({ keys: given, file }, plain.log);
    using _ = shared;
    const env = shared === undefined ? plain : plain.secured(shared);
    using client = await firstOf(env, flags);
    return await work(client, (address) => DataClient.connect(env, findAddress(address)!, flags.timeout * 1000));
  } finally {
    plain[Symbol.dispose]();
  }
}

/** What each process says that the first one to answer takes for alive. Who does not answer says undefined. */
export function fromAll<Q extends Question>(
  flags: DataFlags,
  question: Q,
): Promise<ReadonlyMap<string, Answers[Q['ask']] | undefined>> {
  return withAll(flags, (client) => client.ask(question));
}

/** The same for any work. */
export function withAll<T>(
  flags: DataFlags,
  work: (client: DataClient) => Promise<T>,
): Promise<ReadonlyMap<string, T | undefined>> {
  return withData(flags, async (client, connect) => {
    const members = await client.ask({ ask: 'members' });
    const there = members.filter(({ state }) => state === 'alive' || state === 'suspect');
    const asked = there.map(async ({ address, isSelf }) => {
      if (isSelf) return [address, await work(client)] as const;
      try {
        using other = await connect(address);
        return [address, await work(other)] as const;
      } catch (error) {
        if (!(error instanceof CoreError)) throw error;
        return [address, undefined] as const;
      }
    });
    return new Map(await Promise.all(asked));
  });
}

async function firstOf(env: Env, { endpoints, timeout }: DataFlags): Promise<DataClient> {
  const failures: unknown[] = [];
  for (const endpoint of endpoints.split(',')) {
    try {
      return await DataClient.connect(env, findAddress(endpoint)!, timeout * 1000);
    } catch (error) {
      failures.push(error);
    }
  }
  // Who answers and refuses says more than those who are not there.
  throw failures.find((error) => error instanceof DataHandshakeError) ?? failures[0];
}

/** As JSON where that was asked for, else as `text` has it. */
export function show<T>({ json }: DataFlags, value: T, text: (value: T) => string): void {
  print(json ? JSON.stringify(value, null, 2) : text(value).trimEnd());
}

const UNITS = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1000, 's'],
] as const;

/** `3 min`: in the largest unit of which there is one. */
export function ageOf(sinceMs: number, nowMs: number): string {
  const ageMs = Math.max(0, nowMs - sinceMs);
  const [unitMs, name] = UNITS.find(([unitMs]) => ageMs >= unitMs) ?? UNITS[3];
  return `${Math.floor(ageMs / unitMs)} ${name}`;
}
