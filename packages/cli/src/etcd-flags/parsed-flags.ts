import { parseDuration } from '@quorate/env';
import { hintFor } from '@quorate/patterns/base';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { ETCD_FLAGS, ETCD_SWITCHES } from './table.ts';

/** Boolean values, as Go parses them. */
const ON = /^(1|t|true)$/i;
const OFF = /^(0|f|false)$/i;

/**
 * The etcd flags given on the command line or in `ETCD_*` variables. Each value records its origin for error messages.
 */
export class ParsedFlags {
  readonly #values: ReadonlyMap<string, { readonly value: string; readonly origin: string }>;
  /** One notice for each ignored flag, which explains why it is not needed. */
  readonly notes: readonly string[];

  /** Throws `SettingsError` for an unknown flag, a missing value or an unsupported feature. */
  constructor(words: readonly string[], environment: Readonly<Record<string, string | undefined>>) {
    const values = new Map([...variables(environment), ...flags(words)]);
    const notes: string[] = [];
    for (const [name, { value, origin }] of values) {
      // Experimental flags are tuning options that change from one etcd release to the next.
      if (name.startsWith('experimental-') && ETCD_FLAGS[name] === undefined) {
        notes.push(`${origin} is ignored: it is an experimental etcd flag`);
        continue;
      }
      const { kind, why, unless } = ETCD_FLAGS[name]!;
      if (unless.includes(ETCD_SWITCHES.has(name) && OFF.test(value) ? 'false' : value)) continue;
      if (kind === 'rejected') throw new SettingsError(`${origin}=${value} is not supported: ${why}`);
      if (kind === 'ignored') notes.push(`${origin} is ignored: ${why}`);
    }
    this.#values = values;
    this.notes = notes;
  }

  /** Returns a flag's value, or undefined if it is absent or empty. */
  text(name: string): string | undefined {
    return this.#values.get(name)?.value || undefined;
  }

  isOn(name: string): boolean {
    const value = this.text(name) ?? 'false';
    if (ON.test(value)) return true;
    if (OFF.test(value)) return false;
    throw this.invalid(name, 'true or false');
  }

  number(name: string): number | undefined {
    const value = this.text(name);
    if (value === undefined) return undefined;
    if (!/^-?\d{1,15}$/.test(value)) throw this.invalid(name, 'a whole number');
    return Number(value);
  }

  /** Parses a Go duration such as `5s`, `1m30s` or `0`. */
  durationMs(name: string): number | undefined {
    const value = this.text(name);
    if (value === undefined) return undefined;
    const ms = parseDuration(value);
    if (ms === undefined) throw this.invalid(name, 'a duration like 5s or 1m30s');
    return ms;
  }

  invalid(name: string, expected: string): SettingsError {
    const { value, origin } = this.#values.get(name) ?? { value: '', origin: `--${name}` };
    return new SettingsError(`${origin}: expected ${expected}, got ${JSON.stringify(value)}`);
  }
}

type Entry = [name: string, given: { readonly value: string; readonly origin: string }];

/** Parses flags as Go does: `--name x` or `--name=x`, with one dash or two. */
function flags(words: readonly string[]): Entry[] {
  const entries: Entry[] = [];
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!;
    const [, name, , inline] = /^--?([a-z][a-z0-9-]*)(=(.*))?$/s.exec(word) ?? [];
    if (name === undefined) throw new SettingsError(`${JSON.stringify(word)} is not a flag: expected --name value`);
    if (ETCD_FLAGS[name] === undefined && !name.startsWith('experimental-'))
      throw new SettingsError(`etcd has no flag --${name}${hintFor(name, Object.keys(ETCD_FLAGS))}`);
    // We cannot know whether an experimental flag takes a value, so assume not if another flag follows.
    const isBare = ETCD_FLAGS[name] === undefined && /^--?[a-z]/.test(words[at + 1] ?? '--end');
    let value = inline ?? (ETCD_SWITCHES.has(name) || isBare ? 'true' : undefined);
    if (value === undefined) {
      at += 1;
      value = words[at];
    }
    if (value === undefined) throw new SettingsError(`--${name} needs a value`);
    entries.push([name, { value, origin: `--${name}` }]);
  }
  return entries;
}

/** Reads the variable of each flag, such as `ETCD_DATA_DIR` for `--data-dir`. Other `ETCD_*` variables are ignored. */
function variables(environment: Readonly<Record<string, string | undefined>>): Entry[] {
  return Object.keys(ETCD_FLAGS).flatMap((name): Entry[] => {
    const origin = `ETCD_${name.toUpperCase().replaceAll('-', '_')}`;
    const value = environment[origin];
    return value === undefined || value === '' ? [] : [[name, { value, origin }]];
  });
}
