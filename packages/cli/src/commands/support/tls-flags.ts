import type { TlsOptions } from '@quorate/env/node';
import { type Command, Option } from 'commander';
import { type ClientTlsFlags, clientTlsFrom, clientTlsOf } from 'quorate/internal/config/tls-settings';

/** Adds the TLS flags. `scope` qualifies the help text if the environment variable applies only in some cases. */
export function withTlsOptions(command: Command, scope: string = ''): Command {
  return command
    .option(
      '--tls <directory>',
      `use TLS with ca.crt, tls.crt and tls.key from this directory (${scope}env: QUORATE_CLIENT_TLS)`,
    )
    .addOption(new Option('--tls-ca <file>', 'trusted CA certificates').hideHelp())
    .addOption(new Option('--tls-cert <file>', 'client certificate').hideHelp())
    .addOption(new Option('--tls-key <file>', 'private key of the client certificate').hideHelp())
    .addOption(new Option('--tls-names <list>', 'names to accept in server certificates').hideHelp());
}

/** Returns the client's TLS options. Flags take precedence over environment variables. */
export const tlsOf = (flags: ClientTlsFlags): TlsOptions | undefined =>
  clientTlsOf(flags) ?? clientTlsFrom(process.env);
