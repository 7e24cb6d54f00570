import { loadSettings, misspeltVariables, type NodeSettings, type SettingSources } from '../../config/settings.ts';
import { SettingsError } from '../../config/settings-error.ts';
import type { ServeMessage } from '../../dev/supervised-process.ts';
import { pagesFrom, type RunningNode, startNode } from '../../node/start-node.ts';
import { withRemedy } from '../support/remedies.ts';
import { onStopSignal } from '../support/stop-signals.ts';
import { tellSystemd } from './systemd-notify.ts';

const REMOVED = 'removed';
/** For what is still to be printed. */
const LAST_WORDS_MS = 2000;

/** All is closed: nothing that was forgotten may keep the process alive, for which a supervisor waits. */
export function endSoon(): void {
  setTimeout(() => process.exit(), LAST_WORDS_MS).unref();
}

/** As `runNode`, with settings of ours. */
export async function runServe(sources: SettingSources): Promise<number> {
  return runNode(() => {
    for (const name of misspeltVariables(sources.environment)) {
      process.stderr.write(`quorate: no setting is called ${name}: it is not looked at\n`);
    }
    const settings = loadSettings(sources);
    expectPortsApart(settings);
    outliveHangUp(settings);
    return { name: settings.name, start: () => startNode(settings) };
  });
}

/** `SIGHUP` is sent by those who rotate logs. The audit's file is opened for each writing, and the signal would end the process. */
export function outliveHangUp({ auditLog }: Partial<Pick<NodeSettings, 'auditLog'>>): void {
  if (auditLog !== undefined) process.on('SIGHUP', () => {});
}

interface Runnable {
  readonly name: string;
  start(): Promise<RunningNode>;
}

/**
 * Runs one node until it is told to stop, is removed from its cluster, or its disk fails. Resolves with the exit status; rejects with what `prepare` throws.
 */
export async function runNode(prepare: () => Runnable): Promise<number> {
  // A report of a crash would have the environment in it, where a password may be. Node.js from 22.13 on can leave it out.
  Object.assign(process.report ?? {}, { excludeEnv: true });
  try {
    return await serve(prepare());
  } finally {
    // Listening to the channel keeps a process alive, also one that has nothing left to do.
    if (process.connected) process.disconnect();
  }
}

async function serve({ name, start }: Runnable): Promise<number> {
  pagesFrom(() => import('../../node/site-files.ts'));
  const stopped = untilToldToStop();
  let node: RunningNode;
  try {
    const started = await Promise.race([start(), stopped]);
    // Nobody has been told anything yet: whatever is on disk by now, the next start finds it as after a crash.
    if (started === undefined) process.exit(0);
    node = started;
  } catch (error) {
    process.stderr.write(`quorate: cannot start ${name}: ${withRemedy(error as Error)}\n`);
    return 2;
  }
  process.send?.({ kind: 'ready' } satisfies ServeMessage);
  void tellSystemd(process.env, (text) => process.stderr.write(`quorate: ${text}\n`));
  const end = await Promise.race([stopped.then(() => undefined), node.fatal, node.removed.then(() => REMOVED)]);
  if (end === REMOVED) {
    const why = 'it was removed from the cluster for good; to join again it needs an empty data directory';
    process.stderr.write(`quorate: ${name} stops: ${why}\n`);
    process.send?.({ kind: 'removed' } satisfies ServeMessage);
  } else if (end instanceof Error) {
    // What this process believes to be on disk may not be: only a new process, which reads the disk, may go on.
    process.stderr.write(`quorate: ${name} stops, because it can no longer keep its promises: ${withRemedy(end)}\n`);
    process.exit(70);
  }
  await node.stop();
  return 0;
}

function expectPortsApart(settings: NodeSettings): void {
  const named = (['port', 'httpPort', 'etcdPort', 'dataPort', 'redisPort'] as const).filter((key) => settings[key]);
  const twice = named.filter((key) => named.some((other) => other !== key && settings[other] === settings[key]));
  if (twice.length === 0) return;
  const found = twice.map((key) => `${key} (${settings[key]})`);
  throw new SettingsError(
    `${found.slice(0, -1).join(', ')} and ${found.at(-1)} must differ: give each face a port of its own`,
  );
}

function untilToldToStop(): Promise<void> {
  return new Promise((resolve) => {
    let told = 0;
    const stop = (): void => {
      told += 1;
      if (told > 1) process.exit(130);
      resolve();
    };
    onStopSignal(['SIGINT', 'SIGTERM'], stop);
    // Started by `quorate dev`, whose process is gone.
    process.once('disconnect', () => resolve());
  });
}
