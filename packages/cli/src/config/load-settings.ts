/** Reads each setting of a node from a flag, an environment variable, the configuration file or its default. */
import { readFileSync } from 'node:fs';
import { decodeText } from '@quorate/env/node';
import { objectionToNames } from '@quorate/patterns/base';
import type { NodeSettings } from 'quorate/internal/config/node-settings';
import { isRequired, settingKeys, settingTable } from 'quorate/internal/config/setting-table';
import { parseSetting } from 'quorate/internal/config/setting-values';
import { checkTogether } from 'quorate/internal/config/settings';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { type JsonFile, parseJsonFile } from './json-file.ts';

/** `electionTimeoutMs` → `election-timeout-ms`. */
export const flagName = (key: string): string => key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
/** `electionTimeoutMs` → `QUORATE_ELECTION_TIMEOUT_MS`. */
export const variableName = (key: string): string => `QUORATE_${flagName(key).replaceAll('-', '_').toUpperCase()}`;

export interface SettingSources {
  /** Parsed command-line flags, keyed by setting name. */
  readonly flags: Readonly<Record<string, unknown>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly file?: string | undefined;
}

/** Merges and validates all sources. Throws a `SettingsError` that names the invalid setting and its source. */
export function loadSettings(sources: SettingSources): NodeSettings {
  const file = sources.file === undefined ? NO_FILE : readSettingsFile(sources.file);
  const merged: Record<string, unknown> = {};
  for (const key of settingKeys) {
    const found = findSetting(key, sources, file);
    merged[key] =
      found === undefined ? fallbackOf(key) : parseSetting(settingTable[key].kind, found.value, found.origin);
  }
  return checkTogether(merged as unknown as NodeSettings, '--insecure');
}

/** Returns a setting's value from the first source that has it, and that source's name for error messages. */
function findSetting(
  key: keyof NodeSettings,
  sources: SettingSources,
  file: SettingsFile,
): { value: unknown; origin: string } | undefined {
  const candidates = [
    { value: sources.flags[key], origin: `--${flagName(key)}` },
    { value: variableOf(key, sources.environment), origin: variableName(key) },
    { value: file.values[key], origin: `"${key}" in ${sources.file}, ${file.places.get(key)?.value}` },
  ];
  return candidates.find(({ value }) => value !== undefined);
}

/**
 * Reads a setting's environment variable. Ignores the `*_PORT` variables that Kubernetes sets for a service named
 * `quorate` or `quorate-redis`, which hold a URL.
 */
function variableOf(key: keyof NodeSettings, environment: SettingSources['environment']): string | undefined {
  const value = environment[variableName(key)];
  return variableName(key).endsWith('_PORT') && /^(?:tcp|udp):\/\//.test(value ?? '') ? undefined : value;
}

function fallbackOf(key: keyof NodeSettings): unknown {
  if (isRequired(key)) {
    throw new SettingsError(
      `${key} is missing: set --${flagName(key)}, ${variableName(key)}, or "${key}" in the configuration file`,
    );
  }
  return settingTable[key].fallback;
}

interface SettingsFile extends Pick<JsonFile, 'places'> {
  readonly values: Readonly<Record<string, unknown>>;
}

const NO_FILE: SettingsFile = { values: {}, places: new Map() };

function readSettingsFile(path: string): SettingsFile {
  let file: JsonFile;
  try {
    file = parseJsonFile(decodeText(readFileSync(path)));
  } catch (cause) {
    const separator = cause instanceof SyntaxError ? ',' : ':';
    throw new SettingsError(`cannot read the configuration file ${path}${separator} ${(cause as Error).message}`, {
      cause,
    });
  }
  const { value: parsed, places } = file;
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    throw new SettingsError(`the configuration file ${path} must contain one JSON object`);
  }
  const unknown = objectionToNames(Object.keys(parsed), settingKeys, (name) => {
    return ` in ${path}, ${places.get(name)?.key}`;
  });
  if (unknown !== undefined) throw new SettingsError(unknown);
  return { values: parsed as Record<string, unknown>, places };
}
