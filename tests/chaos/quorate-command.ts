import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';

export const script: string = fileURLToPath(new URL('../../packages/quorate/bin/quorate.js', import.meta.url));

export interface Ended {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

/** One command line, as somebody types it. `more.input` is what comes from its standard input. It is told to stop after `more.timeoutMs`. */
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
    const child = execFile(process.execPath, [script, ...args], options, (_error, out, err) => {
      resolve({ status: child.exitCode ?? -1, out, err });
    });
    child.stdin?.end(more.input ?? '');
  });
}
