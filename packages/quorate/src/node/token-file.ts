/** The file with the access token that changes through a node's HTTP port need while authentication is disabled. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { newAccessToken } from '@quorate/dashboard/cluster-api';
import type { Log } from '@quorate/env';

const OWNER_ONLY = 0o600;

export const tokenFileIn = (dataDir: string): string => join(dataDir, 'dashboard.token');

/** Reads the token, or creates one. Returns undefined if that fails, so that a node with a full disk still starts. */
export async function openTokenFile(dataDir: string, log: Log): Promise<string | undefined> {
  const file = tokenFileIn(dataDir);
  const stored = (await readFile(file, 'utf8').catch(() => '')).trim();
  if (stored !== '') return stored;
  const token = newAccessToken();
  try {
    // An existing file would keep its permissions.
    await rm(file, { force: true });
    await writeFile(file, token, { flag: 'wx', mode: OWNER_ONLY });
    return token;
  } catch (error) {
    log.error('cannot store the access token, so the HTTP port is read-only', { file, error: String(error) });
    return undefined;
  }
}
