/** Reads a user name and password from command-line flags and environment variables. */
import { readFileSync } from 'node:fs';
import { checkDecoded, decodeText } from '@quorate/env/node';
import { SettingsError } from '../config/settings-error.ts';
import { CLIENT_VARIABLES, refuseGarbledVariables } from '../config/variables.ts';

export interface LoginFlags {
  readonly user?: string | undefined;
  readonly passwordFile?: string | undefined;
}

export interface Login {
  readonly user: string;
  readonly password: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Returns undefined if no user is given. Throws `SettingsError` if the password is missing or appended to the name. */
export function loginOf({ user, passwordFile }: LoginFlags, environment: Environment): Login | undefined {
  if (user === undefined || user === '') return undefined;
  if (user.includes(':')) {
    const name = user.split(':', 1)[0];
    throw new SettingsError(
      `--user must not include a password, because all users of this machine can read the command line. Pass --user ${name}, and provide the password with QUORATE_PASSWORD or --password-file`,
    );
  }
  if (passwordFile !== undefined && passwordFile !== '') return { user, password: passwordIn(passwordFile) };
  const password = environment['QUORATE_PASSWORD'];
  if (password !== undefined) return { user, password };
  throw new SettingsError(`no password for user ${user}: set QUORATE_PASSWORD or pass --password-file`);
}

/** Like `loginOf`, but reads only environment variables. */
export function loginFrom(environment: Environment): Login | undefined {
  refuseGarbledVariables(environment, CLIENT_VARIABLES);
  const { QUORATE_USER: user, QUORATE_PASSWORD_FILE: passwordFile } = environment;
  return loginOf({ user, passwordFile }, environment);
}

/** Reads a password from a file or file descriptor. Throws `SettingsError` if it is unreadable or empty. */
export function passwordIn(file: string | number, description: string = 'password'): string {
  let password: string;
  try {
    // Editors append a newline, which is not part of the password.
    password = checkDecoded(decodeText(readFileSync(file))).replace(/\r?\n$/, '');
  } catch (cause) {
    throw new SettingsError(`cannot read the ${description} file: ${(cause as Error).message}`);
  }
  if (password !== '') return password;
  throw new SettingsError(`the ${description} is empty${typeof file === 'string' ? ` in ${file}` : ''}`);
}

/**
 * Warns that a value with a password was passed as a flag, unless it came from `variable`. `better` is the environment
 * variable to recommend.
 */
export function warnOfCommandLine(value: string, variable: string, better: string = variable): void {
  if (value === process.env[variable]) return;
  process.stderr.write(
    `quorate: all users of this machine can read a password on the command line; set ${better} instead\n`,
  );
}
