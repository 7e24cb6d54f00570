/** Refuses environment variables that nearly match one of Quorate's, and would otherwise be ignored. */
import { editDistance } from '@quorate/patterns/base';
import { SettingsError } from './settings-error.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** The variables that `connect()` reads. */
export const CLIENT_VARIABLES: readonly string[] = [
  'QUORATE_ENDPOINTS',
  'QUORATE_USER',
  'QUORATE_PASSWORD',
  'QUORATE_PASSWORD_FILE',
  'QUORATE_CLIENT_TLS',
  'QUORATE_CLIENT_TLS_CA',
  'QUORATE_CLIENT_TLS_CERT',
  'QUORATE_CLIENT_TLS_KEY',
];

/** The variables that `startNode()` reads for its shared data. */
export const DATA_KEY_VARIABLES: readonly string[] = ['QUORATE_DATA_KEY', 'QUORATE_DATA_KEY_FILE'];

/** Whether a variable might be meant for Quorate. */
const mayBeOurs = (name: string): boolean => /^\W*q/i.test(name);

/** Throws a `SettingsError` if one of these variables had bytes that are not UTF-8, which Node.js has replaced. */
export function refuseGarbledVariables(environment: Environment, names: readonly string[]): void {
  const garbled = names.find((name) => environment[name]?.includes('\ufffd'));
  if (garbled !== undefined)
    throw new SettingsError(`the variable ${garbled} is not valid UTF-8: save the environment file as UTF-8`);
}

/** Throws a `SettingsError` that names every variable that nearly matches one in `known`, or one that is garbled. */
export function refuseMisspeltVariables(environment: Environment, known: readonly string[]): void {
  refuseGarbledVariables(environment, known);
  const objections = Object.keys(environment).flatMap((name) => {
    const value = environment[name];
    if (!mayBeOurs(name) || known.includes(name) || value === undefined || isFromKubernetes(name, value)) return [];
    const meant = known.find((each) => letters(each) === letters(name)) ?? known.find((each) => isNear(name, each));
    // The setting is in effect if both have the same value, as on Windows, where names ignore case.
    if (meant === undefined || environment[meant] === value) return [];
    return name.startsWith('\ufeff')
      ? `the variable ${name.slice(1)} starts with a byte order mark: save the environment file as UTF-8 without one`
      : `unknown variable ${JSON.stringify(name)} (did you mean "${meant}"?)`;
  });
  if (objections.length > 0) throw new SettingsError(objections.join('; '));
}

/** Kubernetes sets these for every service whose name starts with `quorate`. */
const isFromKubernetes = (name: string, value: string): boolean =>
  /_SERVICE_(HOST|PORT)|_PORT_\d+_/.test(name) || (name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(value));

const wordsOf = (name: string): string[] => name.toUpperCase().match(/[A-Z\d]+/g) ?? [];
const letters = (name: string): string => wordsOf(name).join('');
const sorted = (parts: Iterable<string>): string => [...parts].sort().join(' ');
const withoutUnit = (name: string): string => letters(name.replace(/_(MS|SECONDS|BYTES|FILE|PATH)$/i, ''));

/** Two typing errors are a near match only in a long name, because `QUORATE_TEST` is not `QUORATE_HOST`. */
function isNear(name: string, known: string): boolean {
  if (sorted(wordsOf(name)) === sorted(wordsOf(known)) || withoutUnit(name) === withoutUnit(known)) return true;
  const [given, right] = [letters(name), letters(known)];
  const edits = editDistance(given, right);
  return edits === 1 || (edits === 2 && (right.length >= 19 || sorted(given) === sorted(right)));
}
