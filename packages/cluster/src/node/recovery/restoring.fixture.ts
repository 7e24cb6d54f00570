import { type App, addressOf, type SimCluster } from '../cluster.fixture.ts';
import { recoverDataDirectory, restoreBackup } from '../index.ts';

export const PATIENT = { timeoutMs: 20_000 };

export async function backUp(app: App): Promise<readonly Uint8Array[]> {
  await using client = await app.connect(PATIENT);
  const chunks: Uint8Array[] = [];
  for await (const chunk of client.cluster.backup()) chunks.push(chunk.slice());
  return chunks;
}

export function kill(cluster: SimCluster, names: readonly string[] = cluster.names): void {
  for (const name of names) {
    cluster.world.node(name).kill();
    cluster.running.delete(name);
  }
}

export function start(cluster: SimCluster, names: readonly string[]): void {
  for (const name of names) cluster.start(name, { initialCluster: cluster.founders });
}

/** Replaces the disks of these members with a backup, and starts them. The cluster id is the same every time. */
export async function restore(app: App, backup: readonly Uint8Array[], names = app.cluster.names): Promise<void> {
  const { cluster } = app;
  async function* chunks(): AsyncGenerator<Uint8Array, void> {
    for (const chunk of backup) yield chunk.slice();
  }
  kill(cluster, names);
  for (const name of names) {
    cluster.world.node(name).wipeDisk();
    const config = { name, dataDirectory: '/data', initialCluster: cluster.founders, origin: 'digest' };
    await runCommand(app, name, (env) => restoreBackup(env, config, chunks()));
  }
  start(cluster, names);
}

/** Stops all members, and continues with one. */
export async function recover(app: App, name: string): Promise<void> {
  const initialCluster = { [name]: addressOf(name) };
  kill(app.cluster);
  await runCommand(app, name, (env) => recoverDataDirectory(env, { name, dataDirectory: '/data', initialCluster }));
  app.cluster.start(name, { initialCluster });
}

async function runCommand(app: App, name: string, command: (env: App['env']) => Promise<unknown>): Promise<void> {
  const machine = app.cluster.world.node(name);
  let hasEnded = false;
  machine.start(async (env) => {
    await command(env);
    hasEnded = true;
  });
  await app.until(() => hasEnded);
  machine.kill();
}
