/** Runs the process of one node, and restarts it whenever it exits unexpectedly. */
import { type ChildProcess, fork } from 'node:child_process';
import type { Readable } from 'node:stream';
import { Supervisor as Supervision, type SupervisorEffect, type SupervisorInput } from '@quorate/patterns/actors';
import { Instant } from '@quorate/patterns/base';

export interface SupervisedNode {
  readonly name: string;
  readonly arguments: readonly string[];
  /** Replaces the script that the other processes run. */
  readonly script?: string;
  /** Additional environment variables. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Additional flags for Node.js. */
  readonly nodeFlags?: readonly string[];
  /** How often the process may exit before it was ever ready. By default, only `FATAL_STATUS` ends the attempts. */
  readonly startAttemptsMax?: number;
}

export interface ProcessOptions {
  /** The script each process runs. */
  readonly script: string;
  /** Receives each line that a node writes to standard output or standard error. */
  readonly line: (node: string, text: string) => void;
  /** Reports that a node has exited unexpectedly. `lastLines` is the end of its output, if that may explain why. */
  readonly exited: (node: string, text: string, lastLines: readonly string[]) => void;
  /** Reports the new process ID of a node that is ready again. */
  readonly restarted: (node: string, pid: number) => void;
  /** Reports that a node exited before it was ever ready, with a status that a restart cannot fix. */
  readonly failedToStart: (node: string, lastLines: readonly string[]) => void;
}

/** An IPC message from a supervised process to `quorate dev`. */
export interface ServeMessage {
  /** `removed` means that the node was removed from the cluster and is about to exit. */
  readonly kind: 'ready' | 'removed';
  /** A command that an application suggests to the user. */
  readonly example?: string;
}

/** The exit status for errors that a restart cannot fix: bad usage, invalid configuration or a port in use. */
export const FATAL_STATUS = 2;

const BACK_OFF = { baseMs: 200, capMs: 5_000, jitter: { kind: 'none' } } as const;
/** A process that lived this long is restarted without back-off. */
const HEALTHY_AFTER_MS = 10_000;
const STOP_TIMEOUT_MS = 10_000;
/** Enough for an error message with a stack trace. */
const LAST_LINES = 20;

export class SupervisedProcess {
  readonly #node: SupervisedNode;
  readonly #options: ProcessOptions;
  readonly #ready: () => void;
  readonly #supervision: Supervision;
  #child: ChildProcess | undefined;
  #timer: NodeJS.Timeout | undefined;
  #ended: () => void = () => {};
  #isStopping = false;
  #starts = 0;
  wasReady = false;
  example: string | undefined;

  constructor(node: SupervisedNode, options: ProcessOptions, ready: () => void) {
    this.#node = node;
    this.#options = options;
    this.#ready = ready;
    this.#supervision = new Supervision({
      strategy: 'one-for-one',
      children: [{ id: node.name, restart: 'transient', stop: { kind: 'ask', timeoutMs: STOP_TIMEOUT_MS } }],
      // Restart indefinitely. The developer at the terminal decides when to give up.
      intensity: { restartsMax: Number.POSITIVE_INFINITY },
      backoff: BACK_OFF,
      stableMs: HEALTHY_AFTER_MS,
      random: Math.random,
    });
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  start(): void {
    this.#step({ kind: 'start' });
  }

  /** Sends SIGTERM, then SIGKILL after ten seconds. Resolves when the process has exited. */
  stop(): Promise<void> {
    this.#isStopping = true;
    return new Promise((resolve) => {
      this.#ended = resolve;
      this.#step({ kind: 'stop' });
    });
  }

  /** Sends SIGKILL immediately. */
  kill(): void {
    this.#isStopping = true;
    this.#child?.kill('SIGKILL');
  }

  #step(input: SupervisorInput): void {
    const effects: SupervisorEffect[] = [];
    this.#supervision.step(input, now(), effects);
    for (const effect of effects) this.#carryOut(effect);
    clearTimeout(this.#timer);
    const { deadline } = this.#supervision;
    if (deadline !== undefined) this.#timer = setTimeout(() => this.#step({ kind: 'tick' }), deadline - now());
  }

  #carryOut(effect: SupervisorEffect): void {
    if (effect.kind === 'start') this.#spawn(effect.generation);
    else if (effect.kind === 'stop') this.#child?.kill('SIGTERM');
    else if (effect.kind === 'kill') this.#child?.kill('SIGKILL');
    else if (effect.kind === 'down') this.#ended();
  }

  #spawn(generation: number): void {
    const { name, script = this.#options.script, environment, nodeFlags = [], startAttemptsMax } = this.#node;
    const isLastAttempt = ++this.#starts === startAttemptsMax;
    // Use a separate process group, so that Ctrl-C reaches only the supervisor, which then stops the nodes gracefully.
    // If the supervisor dies, the child sees the IPC channel close and stops by itself.
    const child = fork(script, this.#node.arguments, {
      env: { ...process.env, ...environment },
      execArgv: [...process.execArgv, ...nodeFlags],
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      detached: true,
    });
    this.#child = child;
    const lastLines: string[] = [];
    const onLine = (text: string): void => {
      if (lastLines.push(text) > LAST_LINES) lastLines.shift();
      this.#options.line(name, text);
    };
    for (const stream of [child.stdout, child.stderr]) if (stream !== null) forEachLine(stream, onLine);
    let wasRemoved = false;
    child.on('message', (message) => {
      const { kind, example } = Object(message) as Partial<ServeMessage>;
      if (kind === 'removed') wasRemoved = true;
      if (kind !== 'ready') return;
      if (this.wasReady) this.#options.restarted(name, child.pid!);
      this.wasReady = true;
      if (typeof example === 'string') this.example = example;
      this.#ready();
    });
    // Unlike `exit`, `close` is emitted after all output has been read.
    child.once('close', (status, signal) => {
      const isFatal = !this.wasReady && (status === FATAL_STATUS || isLastAttempt);
      const how = wasRemoved || isFatal ? 'normal' : 'error';
      const at = now();
      this.#step({ kind: 'exited', child: name, generation, how });
      if (this.#isStopping) return;
      if (wasRemoved) return this.#options.exited(name, 'was removed from the cluster and will not be restarted', []);
      if (isFatal) return this.#options.failedToStart(name, lastLines);
      const pauseMs = Math.round(this.#supervision.deadline! - at);
      const what = signal === null ? `exited with status ${status}` : `was killed by ${signal}`;
      // SIGKILL comes from outside the process, so the node's output does not explain it.
      this.#options.exited(name, `${what}; restarting in ${pauseMs} ms`, signal === 'SIGKILL' ? [] : lastLines);
    });
    this.#step({ kind: 'started', child: name, generation });
  }
}

function now(): Instant {
  return Instant.of(performance.now());
}

function forEachLine(stream: Readable, take: (line: string) => void): void {
  let rest = '';
  stream.setEncoding('utf8');
  stream.on('data', (chunk: string) => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) take(line);
  });
  stream.on('end', () => {
    if (rest !== '') take(rest);
  });
}
