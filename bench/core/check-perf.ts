/** The result of `etcdctl check perf`: 1,000 clients write for one minute, limited to 15,000 writes per second. */
import { spawn } from 'node:child_process';
import type { Address } from '@quorate/env';
import { killOnExit } from '../cleanup.ts';
import { findProgram } from './processes.ts';

export interface CheckPerf {
  readonly writesPerSecond: number;
  readonly slowestMs: number;
}

/** Runs `etcdctl check perf`. Returns undefined if etcdctl is not installed. Rejects if its output cannot be parsed. */
export async function checkPerf(endpoints: readonly Address[]): Promise<CheckPerf | undefined> {
  const program = findProgram('etcdctl');
  if (program === undefined) return undefined;
  const hosts = endpoints.map(({ host, port }) => `${host}:${port}`).join(',');
  const text = await outputOf(program, ['--endpoints', hosts, 'check', 'perf', '--load', 'xl', '--auto-compact']);
  const writesPerSecond = figureIn(text, /Throughput (?:is|too low:) (\d+) writes\/s/);
  return { writesPerSecond, slowestMs: figureIn(text, /Slowest request took (?:too long: )?([\d.]+)s/) * 1000 };
}

/** Returns the end of the program's output. The exit status is ignored: it only reports etcdctl's own thresholds. */
function outputOf(program: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = killOnExit(
      spawn(program, args, {
        stdio: ['ignore', 'pipe', 'pipe'],
        env: { ...process.env, ETCDCTL_API: '3' },
      }),
    );
    let text = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => {
        text = (text + String(chunk)).slice(-TEXT_MAX);
      });
    }
    child.once('error', reject);
    child.once('close', () => resolve(text));
  });
}

/** Characters of output to keep. The results come last, after many redraws of the progress bar. */
const TEXT_MAX = 2000;

function figureIn(text: string, pattern: RegExp): number {
  const found = pattern.exec(text)?.[1];
  if (found === undefined) {
    throw new Error(
      `the output of etcdctl does not match ${pattern}; its last line is: ${text.trimEnd().split('\n').at(-1)}`,
    );
  }
  return Number(found);
}
