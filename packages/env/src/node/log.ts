import type { Log, LogFields } from '../log.ts';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'silent';
export type LogFormat = 'pretty' | 'json';

export interface NodeLogOptions {
  /** The minimum level to log. Default `info`. */
  readonly level?: LogLevel;
  /** Default `pretty` when standard error is a terminal, `json` otherwise. */
  readonly format?: LogFormat;
  /** Fields added to every line. */
  readonly fields?: LogFields;
  /** Receives each complete line, including its newline. Default: writes to standard error. */
  readonly write?: (line: string) => void;
}

const RANK: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3, silent: 4 };
const COLOUR: Readonly<Record<string, string>> = { debug: '90', info: '36', warn: '33', error: '31' };

/**
 * Writes a line to standard error. If that fails (full disk, closed pipe), the line is dropped. The stream emits
 * `error` after the callback, and without a listener that would crash the process.
 */
function toStandardError(line: string): void {
  const { stderr } = process;
  stderr.write(line, (error) => {
    // Look for our own listener: the one that a worker thread's pipe installs rethrows if it is alone.
    if (error && !stderr.listeners('error').includes(lose)) stderr.once('error', lose);
  });
}

function lose(): void {}

export class NodeLog implements Log {
  readonly #rank: number;
  readonly #format: LogFormat;
  readonly #colours: boolean;
  readonly #fields: LogFields;
  readonly #write: (line: string) => void;

  constructor(options: NodeLogOptions = {}) {
    const terminal = options.write === undefined && process.stderr.isTTY === true;
    this.#rank = RANK[options.level ?? 'info'];
    this.#format = options.format ?? (terminal ? 'pretty' : 'json');
    // Only a non-empty NO_COLOR disables colours: https://no-color.org
    this.#colours = terminal && !process.env['NO_COLOR'];
    this.#fields = options.fields ?? {};
    this.#write = options.write ?? toStandardError;
  }

  debug(message: string, fields?: LogFields): void {
    this.#line('debug', message, fields);
  }
  info(message: string, fields?: LogFields): void {
    this.#line('info', message, fields);
  }
  warn(message: string, fields?: LogFields): void {
    this.#line('warn', message, fields);
  }
  error(message: string, fields?: LogFields): void {
    this.#line('error', message, fields);
  }

  #line(level: 'debug' | 'info' | 'warn' | 'error', message: string, fields: LogFields | undefined): void {
    if (RANK[level] < this.#rank) return;
    const time = new Date().toISOString();
    const all = { ...this.#fields, ...fields };
    if (this.#format === 'json') {
      this.#write(`${JSON.stringify({ time, level, message, ...all })}\n`);
      return;
    }
    const shown = Object.entries(all)
      .filter(([, value]) => value !== undefined)
      .map(
        ([name, value]) =>
          ` ${name}=${typeof value === 'string' && /[\s"=]/.test(value) ? JSON.stringify(value) : value}`,
      )
      .join('');
    const label = level.padEnd(5);
    const painted = this.#colours ? `\u001b[${COLOUR[level]}m${label}\u001b[0m` : label;
    this.#write(`${time.slice(11, 23)} ${painted} ${message}${shown}\n`);
  }
}
