/** The keys with which processes that share data encrypt what they tell each other. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Log } from '@quorate/env';
import { SharedKeys } from '@quorate/env/node';
import type { NodeSettings } from '../config/settings.ts';
import { SettingsError } from '../config/settings-error.ts';

/** Beside the certificates, where `quorate certs` puts it. */
export const DATA_KEY_FILE = 'data.key';

export interface GivenKeys {
  /** One, or several, of which the first encrypts and all are accepted. */
  readonly keys: string | readonly string[] | undefined;
  readonly file: string | undefined;
}

/** Undefined where none are given. Rejects with `SharedKeyError` for what is no key. */
export async function openKeys({ keys, file }: GivenKeys, log: Log): Promise<SharedKeys | undefined> {
  const given = typeof keys === 'string' ? [keys] : (keys ?? []);
  if (given.length > 0 && file !== undefined)
    throw new SettingsError('keys are given, and a file of keys too: leave out one of the two');
  return given.length === 0 && file === undefined ? undefined : SharedKeys.open({ keys: given, file, log });
}

/** Of a node. Those with certificates may have their key beside them. */
export function givenKeys({ dataKey: keys, dataKeyFile, tls }: NodeSettings): GivenKeys {
  const beside = tls === undefined ? undefined : join(tls, DATA_KEY_FILE);
  const isBeside = keys.length === 0 && beside !== undefined && existsSync(beside);
  return { keys, file: dataKeyFile ?? (isBeside ? beside : undefined) };
}
