import type { TlsOptions } from '@quorate/env/node';
import { type Command, Option } from 'commander';
import { type ClientTlsFlags, clientTlsFrom, clientTlsOf } from '../../config/tls-settings.ts';

/** What a command needs to speak to a cluster with certificates. `scope`: for what the variable counts, if not for all. */
export function withTlsOptions(command: Command, scope: string = ''): Command {
  return command
    .option(
      '--tls <directory>',
      `speak TLS, with ca.crt, tls.crt and tls.key of that directory (${scope}env: QUORATE_CLIENT_TLS)`,
    )
    .addOption(new Option('--tls-ca <file>', 'the authorities to trust').hideHelp())
    .addOption(new Option('--tls-cert <file>', 'the certificate to show').hideHelp())
    .addOption(new Option('--tls-key <file>', 'its key').hideHelp())
    .addOption(new Option('--tls-names <list>', 'names that the servers have').hideHelp());
}

/** What is typed wins over the variables. */
export const tlsOf = (flags: ClientTlsFlags): TlsOptions | undefined =>
  clientTlsOf(flags) ?? clientTlsFrom(process.env);
