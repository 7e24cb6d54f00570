/** The file with the access token that changes through a node's HTTP port need while authentication is disabled. */
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { newAccessToken } from '@quorate/dashboard/cluster-api';
import type { Log } from '@quorate/env';

const OWNER_ONLY = 0o600;
const OWNER_DIRECTORY = 0o700;

export const tokenFileIn = (dataDir: string): string => resolve(dataDir, 'dashboard.token');

const read = async (file: string): Promise<string> => (await readFile(file, 'utf8').catch(() => '')).trim();

async function write(file: string, token: string): Promise<void> {
  // An existing file would keep its permissions.
  await rm(file, { force: true });
  await writeFile(file, token, { flag: 'wx', mode: OWNER_ONLY });
}

/** Gives the nodes of a local cluster the token of the first, or a new one, and returns it. Call it before they start. */
export async function shareToken(dataDirs: readonly string[]): Promise<string> {
  const files = dataDirs.map(tokenFileIn);
  const token = (await read(files[0]!)) || newAccessToken();
  for (const file of files) {
    if ((await read(file)) === token) continue;
    await mkdir(dirname(file), { recursive: true, mode: OWNER_DIRECTORY });
    await write(file, token);
  }
  return token;
}

/** Reads the token, or creates one. Returns undefined if that fails, so that a node with a full disk still starts. */
export async function openTokenFile(dataDir: string, log: Log): Promise<string | undefined> {
  const file = tokenFileIn(dataDir);
  const stored = await read(file);
  if (stored !== '') return stored;
  const token = newAccessToken();
  try {
    await write(file, token);
    return token;
  } catch (error) {
    log.error('cannot store the access token, so the HTTP port is read-only', { file, error: String(error) });
    return undefined;
  }
}
