import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { killOnExit } from '../cleanup.ts';
import type { Task } from './task.ts';

const CHILD = fileURLToPath(new URL('./child.ts', import.meta.url));

/**
 * Runs a task in `child.ts` and returns its result. Rejects if the child fails. The child's stderr is passed through.
 */
export function runChild(task: Task): Promise<unknown> {
  return new Promise((resolve, reject) => {
    // Parallel GC threads spin while they wait for each other, which would dominate the CPU time on a busy machine.
    const flags = ['--expose-gc', '--single-threaded-gc'];
    const child = killOnExit(
      spawn(process.execPath, [...flags, CHILD, JSON.stringify(task)], { stdio: ['ignore', 'pipe', 'inherit'] }),
    );
    const chunks: Buffer[] = [];
    child.stdout.on('data', (chunk: Buffer) => chunks.push(chunk));
    child.on('error', reject);
    child.on('close', (status) => {
      if (status !== 0)
        return reject(new Error(`bench patterns: the process for group ${task.group} exited with status ${status}`));
      const lines = Buffer.concat(chunks).toString().trimEnd().split('\n');
      resolve(JSON.parse(lines[lines.length - 1]!));
    });
  });
}
