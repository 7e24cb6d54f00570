import { hostname } from 'node:os';
import { Client } from '@quorate/cluster/client';
import { Credentials, createNodeEnv } from '@quorate/env/node';
import { Command, Option } from 'commander';
import { LOCAL_ENDPOINTS } from 'quorate/internal/client/local-endpoints';
import { type LoginFlags, loginOf } from 'quorate/internal/client/login';
import type { ClientTlsFlags } from 'quorate/internal/config/tls-settings';
import { addresses, seconds } from './arguments.ts';
import { withLoginOptions } from './login-flags.ts';
import { writeOutput } from './output.ts';
import { tlsOf, withTlsOptions } from './tls-flags.ts';

/** The flags of every command that connects to a cluster. */
export interface ClientFlags extends ClientTlsFlags, LoginFlags {
  readonly endpoints: string;
  readonly timeout: number;
  /** Do not wait for a leader, because any node can serve the command. */
  readonly serializable?: boolean;
  /** The credentials of a URL, which replace those of the flags and the environment. */
  readonly login?: { readonly user: string; readonly password: string } | undefined;
}

export const endpointsOption: () => Option = () =>
  new Option('--endpoints <list>', 'native protocol addresses of cluster nodes: host:port,…')
    .env('QUORATE_ENDPOINTS')
    .argParser(addresses)
    .default(LOCAL_ENDPOINTS);

export const timeoutOption: () => Option = () =>
  new Option('--timeout <seconds>', 'timeout for each request').argParser(seconds).default(5);

/** Creates a command with the connection, login and TLS flags. `examples` are shown below its help. */
export function clientCommand(name: string, description: string, examples: readonly string[] = []): Command {
  const command = withExamples(new Command(name), examples)
    .description(description)
    .addOption(endpointsOption())
    .addOption(timeoutOption());
  return withTlsOptions(withLoginOptions(command));
}

export function withExamples(command: Command, examples: readonly string[]): Command {
  if (examples.length === 0) return command;
  return command.addHelpText('after', `\nExamples:\n${examples.map((line) => `  ${line}`).join('\n')}`);
}

export function print(text: string): void {
  writeOutput(`${text}\n`);
}

/**
 * Connects, runs `work`, and always closes the client. The signal aborts on SIGINT or SIGTERM. Resolves with the exit
 * status.
 */
export function withClient(
  flags: ClientFlags,
  work: (client: Client, signal: AbortSignal) => Promise<number | undefined>,
): Promise<number> {
  return withClients(flags, 1, ([client], signal) => work(client!, signal));
}

/** Like `withClient`, but with `count` clients that each have their own connection. */
export async function withClients(
  flags: ClientFlags,
  count: number,
  work: (clients: readonly Client[], signal: AbortSignal) => Promise<number | undefined>,
): Promise<number> {
  const login = flags.login ?? loginOf(flags, process.env);
  const tls = tlsOf(flags);
  const credentials = tls && (await Credentials.open(tls));
  const plainEnv = createNodeEnv({ log: { level: 'warn' } });
  const env = credentials === undefined ? plainEnv : plainEnv.secured(credentials);
  const interrupted = new AbortController();
  const interrupt = (): void => interrupted.abort();
  process.once('SIGINT', interrupt);
  // Not `once`: a signal to the process group arrives twice when npm also forwards it.
  process.on('SIGTERM', interrupt);
  const clients: Client[] = [];
  try {
    for (let i = 0; i < count; i++) {
      const endpoints = flags.endpoints.split(',').filter((endpoint) => endpoint !== '');
      // The client name appears in lock and election keys, where it identifies the holder.
      const name = `${hostname()}-${process.pid}`;
      const client = new Client({ env, endpoints, timeoutMs: flags.timeout * 1000, name, ...login });
      clients.push(client);
      if (flags.serializable !== true) await Promise.race([client.ready(), rejectsOn(interrupted.signal)]);
    }
    return (await work(clients, interrupted.signal)) ?? 0;
  } catch (error) {
    if (interrupted.signal.aborted) return 130;
    throw error;
  } finally {
    await Promise.all(clients.map((client) => client.close()));
    process.off('SIGINT', interrupt);
    process.off('SIGTERM', interrupt);
  }
}

function rejectsOn(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
  });
}
