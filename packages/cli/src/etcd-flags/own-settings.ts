import type { NodeSettings } from 'quorate/internal/config/node-settings';
import { variableName } from '../config/load-settings.ts';

/** Settings for which etcd has no flag. */
const KEYS: readonly (keyof NodeSettings)[] = ['auditLog', 'connectionsMax'];

/** Reads those settings from their `QUORATE_*` variables, for `quorate etcd`. The values are not validated yet. */
export function ownSettings(environment: Readonly<Record<string, string | undefined>>): Partial<NodeSettings> {
  const given = KEYS.map((key) => [key, environment[variableName(key)]] as const);
  return Object.fromEntries(given.filter(([, value]) => value !== undefined)) as Partial<NodeSettings>;
}
