import type { NodeSettings } from 'quorate/internal/config/node-settings';
import { portKeys } from 'quorate/internal/config/setting-table';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { pagesFrom, type Server, startServer } from 'quorate/internal/node/start-node';
import { loadSettings, type SettingSources } from '../../config/load-settings.ts';
import type { ServeMessage } from '../../dev/supervised-process.ts';
import { writeError } from '../support/output.ts';
import { withRemedy } from '../support/remedies.ts';
import { onStopSignal } from '../support/stop-signals.ts';
import { notifySystemd } from './systemd-notify.ts';

const REMOVED = 'removed';
/** Time allowed for pending output to be flushed. */
const EXIT_GRACE_MS = 2000;

/** Forces the process to exit shortly after shutdown, so that a leaked handle cannot keep a process manager waiting. */
export function exitSoon(): void {
  setTimeout(() => process.exit(), EXIT_GRACE_MS).unref();
}

/** Runs a node with settings from flags, environment variables and a configuration file. See `runNode`. */
export async function runServe(sources: SettingSources): Promise<number> {
  return runNode(() => {
    const settings = loadSettings(sources);
    expectPortsApart(settings);
    ignoreSighup(settings);
    return { name: settings.name, start: () => startServer(settings) };
  });
}

/**
 * Ignores `SIGHUP` when an audit log is configured. Log rotation tools send it, and it would otherwise terminate the
 * process. The file is reopened for every write anyway.
 */
export function ignoreSighup({ auditLog }: Partial<Pick<NodeSettings, 'auditLog'>>): void {
  if (auditLog !== undefined) process.on('SIGHUP', () => {});
}

interface Runnable {
  readonly name: string;
  start(): Promise<Server>;
}

/**
 * Runs one node until it receives a stop signal, is removed from its cluster, or its disk fails. Resolves with the exit
 * status. Rejects if `prepare` throws.
 */
export async function runNode(prepare: () => Runnable): Promise<number> {
  // A diagnostic report includes the environment, which may contain a password.
  Object.assign(process.report ?? {}, { excludeEnv: true });
  try {
    return await serve(prepare());
  } finally {
    // An open IPC channel would keep the process alive.
    if (process.connected) process.disconnect!();
  }
}

async function serve({ name, start }: Runnable): Promise<number> {
  pagesFrom(() => import('quorate/internal/node/pages'));
  const stopped = untilStopSignal();
  let node: Server;
  try {
    const started = await Promise.race([start(), stopped]);
    // Stopped during start-up. Nothing was acknowledged yet, so the next start can treat the disk as it would after a
    // crash.
    if (started === undefined) process.exit(0);
    node = started;
  } catch (error) {
    writeError(`quorate: cannot start ${name}: ${withRemedy(error as Error)}\n`);
    return 2;
  }
  process.send?.({ kind: 'ready' } satisfies ServeMessage);
  void notifySystemd(process.env, (text) => writeError(`quorate: ${text}\n`));
  const end = await Promise.race([stopped.then(() => undefined), node.fatal, node.removed.then(() => REMOVED)]);
  if (end === REMOVED) {
    const why = 'it was permanently removed from the cluster; it can rejoin only with an empty data directory';
    writeError(`quorate: ${name} is stopping: ${why}\n`);
    process.send?.({ kind: 'removed' } satisfies ServeMessage);
  } else if (end instanceof Error) {
    // After a disk error, the state in memory may differ from the disk. Only a restart, which rereads the disk, is
    // safe.
    writeError(`quorate: ${name} is stopping after a fatal error: ${withRemedy(end)}\n`);
    process.exit(70);
  }
  await node.stop();
  return 0;
}

function expectPortsApart(settings: NodeSettings): void {
  const named = portKeys.filter((key) => settings[key]);
  const twice = named.filter((key) => named.some((other) => other !== key && settings[other] === settings[key]));
  if (twice.length === 0) return;
  const found = twice.map((key) => `${key} (${settings[key]})`);
  throw new SettingsError(
    `${found.slice(0, -1).join(', ')} and ${found.at(-1)} must differ: each protocol needs its own port`,
  );
}

function untilStopSignal(): Promise<void> {
  return new Promise((resolve) => {
    let told = 0;
    const stop = (): void => {
      told += 1;
      if (told > 1) process.exit(130);
      resolve();
    };
    onStopSignal(['SIGINT', 'SIGTERM'], stop);
    // The parent process, `quorate dev`, has exited.
    process.once('disconnect', () => resolve());
  });
}
