/** Who a program is, for a cluster with users: by flags, by variables. */
import { readFileSync } from 'node:fs';
import { SettingsError } from '../config/settings-error.ts';

export interface LoginFlags {
  readonly user?: string | undefined;
  readonly passwordFile?: string | undefined;
}

export interface Login {
  readonly user: string;
  readonly password: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Undefined for who says no name. */
export function loginOf({ user, passwordFile }: LoginFlags, environment: Environment): Login | undefined {
  if (user === undefined || user === '') return undefined;
  if (user.includes(':')) {
    const name = user.split(':', 1)[0];
    throw new SettingsError(
      `--user takes a name alone: all users of this machine can read what stands on a command line. Say --user ${name}, and the password by the variable QUORATE_PASSWORD or --password-file`,
    );
  }
  if (passwordFile !== undefined && passwordFile !== '') return { user, password: passwordIn(passwordFile) };
  const password = environment['QUORATE_PASSWORD'];
  if (password !== undefined) return { user, password };
  throw new SettingsError(
    `the password of ${user} is missing: set QUORATE_PASSWORD, or name its file by --password-file`,
  );
}

/** By variables alone. */
export function loginFrom(environment: Environment): Login | undefined {
  const { QUORATE_USER: user, QUORATE_PASSWORD_FILE: passwordFile } = environment;
  return loginOf({ user, passwordFile }, environment);
}

export function passwordIn(file: string): string {
  try {
    // Editors end a file with a line's end.
    return readFileSync(file, 'utf8').replace(/\r?\n$/, '');
  } catch (cause) {
    throw new SettingsError(`the password cannot be read: ${(cause as Error).message}`);
  }
}

/** For what holds a password and came by a flag, when it does not come from its variable. `better`: where it could be instead. */
export function warnOfCommandLine(value: string, variable: string, better: string = variable): void {
  if (value === process.env[variable]) return;
  process.stderr.write(
    `quorate: a password on a command line can be read by all users of this machine: put it into ${better}\n`,
  );
}
