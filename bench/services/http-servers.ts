import { fileURLToPath } from 'node:url';
import { Process, pause } from '../core/processes.ts';

const SCRIPT = fileURLToPath(new URL('./http-process.ts', import.meta.url));

export function nodeServer(kind: 'backend' | 'quorate' | 'fastify', ...ports: number[]): Process {
  return new Process(process.execPath, [SCRIPT, kind, ...ports.map(String)]);
}

/** Starts a server, and resolves when it answers on `port`. */
export async function started(server: Process, port: number): Promise<Process> {
  server.start();
  for (let tries = 0; tries < 300; tries++) {
    const response = await fetch(`http://127.0.0.1:${port}/`).catch(() => undefined);
    await response?.arrayBuffer();
    if (response?.ok === true) return server;
    await pause(100);
  }
  throw new Error(`the server on port ${port} did not start`);
}
