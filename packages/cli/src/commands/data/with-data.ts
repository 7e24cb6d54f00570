/** Flags and connection handling for the commands that query processes on their data ports. */
import { CoreError, findAddress } from '@quorate/cluster/client';
import {
  DataClient,
  DataHandshakeError,
  type InspectionRequest,
  type InspectionResponses,
} from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import { createNodeEnv } from '@quorate/env/node';
import { Command, Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { openKeys } from 'quorate/internal/node/data-keys';
import { addresses, seconds } from '../support/arguments.ts';
import { print, withExamples } from '../support/with-client.ts';

/** The data ports of `quorate dev`, followed by the first default ports of `startNode({ core: false })`. */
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
      new Option('--endpoints <list>', 'data addresses to try in order: host:port,…')
        .env('QUORATE_DATA_ENDPOINTS')
        .argParser(addresses)
        .default(LOCAL_DATA_PORTS),
    )
    .option('--data-key-file <file>', 'file with the key shared by the processes (env: QUORATE_DATA_KEY_FILE)')
    .option('--timeout <seconds>', 'timeout for each process', seconds, 2)
    .option('--json', 'print the result as JSON', false);
}

/**
 * Runs `work` with a client of the first endpoint that responds, then closes it. `connect` opens clients of other
 * processes.
 */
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

/**
 * Sends a query to every process that the first reachable endpoint considers alive or suspect. The result is undefined
 * for a process that does not respond.
 */
export function fromAll<Q extends InspectionRequest>(
  flags: DataFlags,
  question: Q,
): Promise<ReadonlyMap<string, InspectionResponses[Q['ask']] | undefined>> {
  return withAll(flags, (client) => client.ask(question));
}

/** Like `fromAll`, but runs an arbitrary function with a client of each process. */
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

/** The default data ports would reach another cluster than the other commands do, or none. */
function expectNoOtherCluster(): void {
  const named = process.env['QUORATE_ENDPOINTS'];
  if (!named || /(127\.0\.0\.1|localhost):74[123]0\b/.test(named)) return;
  throw new SettingsError(
    'QUORATE_ENDPOINTS has client ports, but this command needs the data ports of the processes: set them with --endpoints or QUORATE_DATA_ENDPOINTS',
  );
}

async function firstOf(env: Env, { endpoints, timeout }: DataFlags): Promise<DataClient> {
  if (endpoints === LOCAL_DATA_PORTS) expectNoOtherCluster();
  const failures: unknown[] = [];
  for (const endpoint of endpoints.split(',')) {
    try {
      return await DataClient.connect(env, findAddress(endpoint)!, timeout * 1000);
    } catch (error) {
      failures.push(error);
    }
  }
  // A refused handshake is more informative than an address where nothing listens.
  throw failures.find((error) => error instanceof DataHandshakeError) ?? failures[0];
}

/** Prints a value as JSON if `--json` was given, otherwise as formatted by `text`. */
export function show<T>({ json }: DataFlags, value: T, text: (value: T) => string): void {
  print(json ? JSON.stringify(value, null, 2) : text(value).trimEnd());
}

const UNITS = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1000, 's'],
] as const;

/** Formats an elapsed time in its largest whole unit, such as `3 min`. */
export function ageOf(sinceMs: number, nowMs: number): string {
  const ageMs = Math.max(0, nowMs - sinceMs);
  const [unitMs, name] = UNITS.find(([unitMs]) => ageMs >= unitMs) ?? UNITS[3];
  return `${Math.floor(ageMs / unitMs)} ${name}`;
}
