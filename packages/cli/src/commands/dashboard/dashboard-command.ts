import { isLoopback } from '@quorate/cluster/client';
import { newAccessToken } from '@quorate/dashboard/cluster-api';
import { DashboardApi } from '@quorate/dashboard/internal';
import { Command } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import type { ServeMessage } from '../../dev/supervised-process.ts';
import { type ConnectionFlags, exitSoon, forDisplay, withEngineOptions } from '../features/engine-flags.ts';
import { engineUrlOf } from '../features/engine-or-cluster.ts';
import { type OpenEngine, openEngine } from '../features/engine-url.ts';
import { wholeNumber } from '../support/arguments.ts';
import { onStopSignal } from '../support/stop-signals.ts';
import { withTlsOptions } from '../support/tls-flags.ts';
import { timeoutOption, withExamples } from '../support/with-client.ts';
import { type ServerSettings, startDashboardServer } from './dashboard-server.ts';

interface DashboardFlags extends ConnectionFlags {
  readonly host: string;
  readonly port: number;
  readonly allowHost?: readonly string[];
  readonly readOnly: boolean;
  readonly insecure: boolean;
  readonly title?: string;
}

export function dashboardCommand(): Command {
  const command = new Command('dashboard').description(
    'serve a web page that shows and controls the queues, workflows, streams and other features of a backend',
  );
  withEngineOptions(command)
    .option('--port <port>', 'port to listen on, or 0 for any free port', wholeNumber(0, 65_535), 7400)
    .option('--host <address>', 'address to listen on', '127.0.0.1')
    .option('--allow-host <name...>', 'host names that browsers may use, besides localhost and IP addresses')
    .option('--insecure', 'allow a --host other than loopback, although the page is served without TLS', false)
    .option('--read-only', 'refuse all actions', false)
    .option('--title <text>', 'heading of the page')
    .addOption(timeoutOption())
    .addHelpText(
      'after',
      '\nThe printed URL contains an access token, which is random unless QUORATE_DASHBOARD_TOKEN is set.\nIf QUORATE_DASHBOARD_PASSWORD is set, browsers ask for that password instead, with any user name.',
    );
  const examples = [
    'quorate dashboard --engine postgres://app@db.example/shop',
    'quorate dashboard --engine redis://cache.example --read-only --title Production',
  ];
  return withTlsOptions(withExamples(command, examples), 'for a quorate:// engine also ').action(serveDashboard);
}

function accessOf(environment: NodeJS.ProcessEnv): ServerSettings['access'] {
  const { QUORATE_DASHBOARD_PASSWORD: password, QUORATE_DASHBOARD_TOKEN: token } = environment;
  if (password === '') throw new SettingsError('QUORATE_DASHBOARD_PASSWORD is empty: set a password, or unset it');
  if (password !== undefined) return { kind: 'password', secret: password };
  return { kind: 'token', secret: token || newAccessToken() };
}

async function serveDashboard(flags: DashboardFlags, command: Command): Promise<void> {
  const { host, port, prefix, allowHost: allowedHosts = [], readOnly: isReadOnly } = flags;
  const access = accessOf(process.env);
  if (!isLoopback(host) && !flags.insecure)
    throw new SettingsError(
      `--host ${host} would expose payloads and actions to the network without TLS: use an SSH tunnel, or pass --insecure if the network is trusted`,
    );
  const url = engineUrlOf(command);
  const redact = (error: unknown): unknown => forDisplay(error, url);
  const timeoutMs = flags.timeout * 1000;
  let engine: OpenEngine | undefined;
  try {
    engine = await openEngine({ url, prefix, timeoutMs, tlsFlags: flags, isLongRunning: true });
    // Most clients connect on first use. A wrong URL should fail here, and not later in the browser.
    await engine.shared.lostLocks({ timeoutMs });
    const api = new DashboardApi(engine.shared, flags.title);
    using server = await startDashboardServer(api, { host, port, allowedHosts, access, isReadOnly, redact });
    const stopped = new Promise<void>((resolve) => onStopSignal(['SIGINT', 'SIGTERM'], resolve));
    process.stdout.write(`${server.url}\nPress Ctrl-C to stop.\n`);
    process.send?.({ kind: 'ready' } satisfies ServeMessage);
    await stopped;
  } catch (error) {
    throw redact(error);
  } finally {
    void Promise.allSettled([engine?.close()]);
    exitSoon();
  }
}
