/** Validates a node's settings. */
import { isLoopback } from '@quorate/cluster/client';
import { objectionToNames } from '@quorate/patterns/base';
import { historyLimits } from './auto-compaction.ts';
import type { NodeSettings } from './node-settings.ts';
import { isRequired, settingKeys, settingTable } from './setting-table.ts';
import { parseSetting, shown } from './setting-values.ts';
import { SettingsError } from './settings-error.ts';
import { tlsOptionsOf } from './tls-settings.ts';

/**
 * Validates settings passed as an object, and applies defaults. Throws a `SettingsError` that names the invalid,
 * unknown or missing setting.
 */
export function settingsOf(given: Readonly<Record<string, unknown>>): NodeSettings {
  const present = Object.keys(given).filter((key) => given[key] !== undefined);
  const unknown = objectionToNames(present, settingKeys);
  if (unknown !== undefined) throw new SettingsError(unknown);
  const merged: Record<string, unknown> = {};
  for (const key of settingKeys) {
    const value = given[key];
    if (value === undefined && isRequired(key)) throw new SettingsError(`${key} is missing: ${settingTable[key].help}`);
    merged[key] = value === undefined ? settingTable[key].fallback : parseSetting(settingTable[key].kind, value, key);
  }
  return checkTogether(merged as unknown as NodeSettings, '`insecure: true`');
}

/** Validates combinations of settings. `insecure` is how that setting is spelt in the error message. */
export function checkTogether(given: NodeSettings, insecure: string): NodeSettings {
  // Accept an IPv6 address in brackets, as copied from a URL.
  const settings = { ...given, host: given.host.replace(/^\[(.*:.*)\]$/, '$1') };
  if (!isLoopback(settings.host) && !settings.insecure && tlsOptionsOf(settings) === undefined) {
    throw new SettingsError(
      `host ${settings.host} is reachable from other machines, which could read and write all data without TLS: set tls to a directory created by quorate certs, listen on 127.0.0.1, or set ${insecure} if the network is trusted`,
    );
  }
  if (settings.join.length === 0) {
    const own = settings.initialCluster[settings.name];
    if (own === undefined) {
      throw new SettingsError(
        `initialCluster must name this node, ${settings.name}: it names ${Object.keys(settings.initialCluster).join(', ') || 'no members'} (to join an existing cluster, set join instead)`,
      );
    }
  }
  const { autoCompactionMode: mode, autoCompactionRetention: retention } = settings;
  if (historyLimits(mode, retention) === undefined) {
    const expected = mode === 'periodic' ? 'a duration, like 30m, 1h or 0' : 'a number of revisions';
    throw new SettingsError(`autoCompactionRetention: expected ${expected}, got ${shown(retention)}`);
  }
  if (settings.heartbeatIntervalMs * 2 > settings.electionTimeoutMs) {
    throw new SettingsError(
      `heartbeatIntervalMs (${settings.heartbeatIntervalMs}) must be at most half of electionTimeoutMs (${settings.electionTimeoutMs})`,
    );
  }
  return settings;
}
