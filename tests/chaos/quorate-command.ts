import { execFile } from 'node:child_process';
import { COMMAND } from '../../tools/test/command.ts';

export interface Ended {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

/**
 * Runs the CLI in a child process. `more.input` is its standard input, and it receives SIGTERM after `more.timeoutMs`
 * (default: 30 seconds).
 */
export function quorate(
  args: readonly string[],
  more: {
    readonly environment?: Record<string, string>;
    readonly input?: string;
    readonly timeoutMs?: number;
    readonly cwd?: string;
  } = {},
): Promise<Ended> {
  return new Promise((resolve) => {
    const options = { timeout: more.timeoutMs ?? 30_000, cwd: more.cwd, env: { ...process.env, ...more.environment } };
    const child = execFile(process.execPath, [COMMAND, ...args], options, (_error, out, err) => {
      resolve({ status: child.exitCode ?? -1, out, err });
    });
    child.stdin?.end(more.input ?? '');
  });
}
