import { type NodeSettings, variableName } from '../config/settings.ts';

/** What etcd has no flag for. */
const KEYS: readonly (keyof NodeSettings)[] = ['auditLog', 'connectionsMax'];

/** Settings for a node that is started as an etcd, by their own variables; still to be checked. */
export function ownSettings(environment: Readonly<Record<string, string | undefined>>): Partial<NodeSettings> {
  const given = KEYS.map((key) => [key, environment[variableName(key)]] as const);
  return Object.fromEntries(given.filter(([, value]) => value !== undefined)) as Partial<NodeSettings>;
}
