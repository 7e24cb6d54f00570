import type { Log, LogFields } from '../log.ts';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'silent';
export type LogFormat = 'pretty' | 'json';

export interface NodeLogOptions {
  /** Default `info`. */
  readonly level?: LogLevel;
  /** Default `pretty` when standard error is a terminal, `json` otherwise. */
  readonly format?: LogFormat;
  /** Added to every line. */
  readonly fields?: LogFields;
  /** Takes whole lines, each with its line end. Default standard error. */
  readonly write?: (line: string) => void;
}

const RANK: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3, silent: 4 };
const COLOUR: Readonly<Record<string, string>> = { debug: '90', info: '36', warn: '33', error: '31' };

/** A line that cannot be written, to a full disk or a reader who has gone, is lost: the error, which is emitted after the callback, would end the process. */
function toStandardError(line: string): void {
  const { stderr } = process;
  stderr.write(line, (error) => {
    // That of a pipe, which each worker thread has, throws when it is the only one.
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
    // Only one that says something counts: https://no-color.org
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
