/** Runs the instances of the application that `quorate dev --app` names, and their dashboard. */
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { SettingsError } from 'quorate/internal/config/settings-error';
import type { DevNode, DevOptions } from './layout.ts';
import type { SupervisedNode } from './supervised-process.ts';

export interface ApplicationProcess extends SupervisedNode {
  readonly url: string;
  readonly logFile: string;
}

export interface Application {
  /** A separate process, so that the page stays available while an instance or a node is down. */
  readonly dashboard: ApplicationProcess;
  readonly instances: readonly ApplicationProcess[];
}

const INSTANCES = [1, 2];
/** The first connection may have to wait for an election, so one failure to start is not final. */
const START_ATTEMPTS_MAX = 3;

/**
 * Preloaded, so that a program that knows nothing of its supervisor still stops when the supervisor is killed. The IPC
 * channel must not keep the program alive after its own shutdown.
 */
const STOP_WITH_PARENT = `process.once('disconnect', () => process.kill(process.pid, 'SIGTERM'));
process.channel?.unref();`;

/** Throws `SettingsError` unless the file exists. */
export function expectApplicationFile(file: string): void {
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true)
    throw new SettingsError(`--app: ${file} is not a file; pass the JavaScript file that starts your application`);
}

/** Describes the processes. They use the base port and the next two, which no node uses. */
export function planApplication(
  file: string,
  nodes: readonly DevNode[],
  options: DevOptions,
  token: string,
): Application {
  const { basePort, directory, tls } = options;
  const environment = {
    QUORATE_ENGINE: `quorate://${nodes.map(({ host, port }) => `${host}:${port}`).join(',')}`,
    ...(tls === true && { QUORATE_CLIENT_TLS: resolve(directory, 'tls/client') }),
  };
  const processOn = (port: number, name: string) => ({
    name,
    url: `http://${nodes[0]!.host}:${port}`,
    logFile: resolve(directory, `${name}.log`),
    environment: { ...environment, PORT: String(port) },
    nodeFlags: ['--import', `data:text/javascript,${encodeURIComponent(STOP_WITH_PARENT)}`],
    startAttemptsMax: START_ATTEMPTS_MAX,
  });
  const dashboard = processOn(basePort, 'dashboard');
  return {
    dashboard: {
      ...dashboard,
      url: `${dashboard.url}/?token=${token}`,
      environment: { ...dashboard.environment, QUORATE_DASHBOARD_TOKEN: token },
      arguments: ['dashboard', '--port', String(basePort)],
    },
    instances: INSTANCES.map((i) => ({ ...processOn(basePort + i, `app${i}`), script: resolve(file), arguments: [] })),
  };
}
