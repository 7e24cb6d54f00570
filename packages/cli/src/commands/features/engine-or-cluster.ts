/** Selects the backend of a command that uses Quorate's own cluster unless `--engine` names another. */
import type { Command } from 'commander';
import { type LoginFlags, loginOf, warnOfCommandLine } from 'quorate/internal/client/login';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { withLoginOptions } from '../support/login-flags.ts';
import { endpointsOption } from '../support/with-client.ts';
import { parseEngineUrl } from './engine-url.ts';

interface BackendFlags extends LoginFlags {
  readonly engine?: string;
  readonly endpoints: string;
}

/** Adds `--endpoints` and the login flags. */
export function withClusterOptions(command: Command): Command {
  return withLoginOptions(command.addOption(endpointsOption()));
}

/** Returns the URL of the backend. A flag takes precedence over the environment, and `--engine` over the cluster. */
export function engineUrlOf(command: Command): URL {
  const flags = command.opts<BackendFlags>();
  const { engine, endpoints } = flags;
  const isFlag = (name: string): boolean => command.getOptionValueSource(name) === 'cli';
  if (isFlag('engine') && isFlag('endpoints')) throw new SettingsError('pass either --engine or --endpoints, not both');
  if (engine !== undefined && !isFlag('endpoints')) {
    // Validated here rather than by commander, whose errors would quote the URL with its password.
    const url = parseEngineUrl(engine);
    if (url.password !== '') warnOfCommandLine(engine, 'QUORATE_ENGINE');
    return url;
  }
  const login = loginOf(flags, process.env);
  const user = login === undefined ? '' : `${encodeURIComponent(login.user)}:${encodeURIComponent(login.password)}@`;
  return parseEngineUrl(`quorate://${user}${endpoints}`);
}
