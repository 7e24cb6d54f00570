/** Loads the secret keys that encrypt traffic between processes that share data. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Log } from '@quorate/env';
import { SharedKeys } from '@quorate/env/node';
import type { NodeSettings } from '../config/node-settings.ts';
import { SettingsError } from '../config/settings-error.ts';

/** The name under which `quorate certs` stores the data key next to the certificates. */
export const DATA_KEY_FILE = 'data.key';

export interface GivenKeys {
  /** One or more keys. The first encrypts, and all are accepted. */
  readonly keys: string | readonly string[] | undefined;
  readonly file: string | undefined;
}

/** Resolves with undefined if no key is configured. Rejects with `SharedKeyError` if a key is malformed. */
export async function openKeys({ keys, file }: GivenKeys, log: Log): Promise<SharedKeys | undefined> {
  const given = typeof keys === 'string' ? [keys] : (keys ?? []);
  if (given.length > 0 && file !== undefined)
    throw new SettingsError('both data keys and a key file are set: remove one of them');
  return given.length === 0 && file === undefined ? undefined : SharedKeys.open({ keys: given, file, log });
}

/** Returns a node's key settings. A node with a `tls` directory defaults to the key file in it. */
export function givenKeys({ dataKey: keys, dataKeyFile, tls }: NodeSettings): GivenKeys {
  const beside = tls === undefined ? undefined : join(tls, DATA_KEY_FILE);
  const isBeside = keys.length === 0 && beside !== undefined && existsSync(beside);
  return { keys, file: dataKeyFile ?? (isBeside ? beside : undefined) };
}
