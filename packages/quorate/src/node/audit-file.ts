/** Where an audit goes: a file, to which is only ever added, or standard output. */
import { appendFile } from 'node:fs/promises';
import type { Audit, AuditEntry } from '@quorate/cluster/core';
import type { Log } from '@quorate/env';
import { SettingsError } from '../config/settings-error.ts';

/** What may wait for a slow disk. Entries beyond are lost, and counted. */
const WAITING_MAX_BYTES = 16 * 1024 * 1024;
/** For its owner alone: keys can be telling. */
const MODE = 0o600;

interface AuditFileOptions {
  readonly log: Log;
  /** Milliseconds since 1970. */
  readonly now?: () => number;
}

/**
 * One line of JSON for each entry. All entries of one moment are one write. A file that was moved away or removed is begun anew: it can be rotated at any time.
 *
 * A disk that is full does not stop the node: what is lost is counted, and the next line that can be written says how much it was.
 */
export class AuditFile implements AsyncDisposable {
  readonly #path: string;
  readonly #log: Log;
  readonly #now: () => number;
  #lines: string[] = [];
  #waitingBytes = 0;
  #lost = 0;
  #isFailing = false;
  #writing: Promise<void> | undefined;

  private constructor(path: string, { log, now = Date.now }: AuditFileOptions) {
    this.#path = path;
    this.#log = log;
    this.#now = now;
  }

  /** `-`: standard output. Rejects with `SettingsError` when the file cannot be written. */
  static async open(path: string, options: AuditFileOptions): Promise<AuditFile> {
    const file = new AuditFile(path, options);
    if (path === '-') return file;
    try {
      await appendFile(path, '', { mode: MODE });
    } catch (cause) {
      throw new SettingsError(`auditLog: ${(cause as Error).message}`, { cause });
    }
    return file;
  }

  readonly audit: Audit = (entry: AuditEntry) => {
    if (this.#waitingBytes > WAITING_MAX_BYTES) {
      this.#lost += 1;
      return;
    }
    const line = `${JSON.stringify({ time: new Date(this.#now()).toISOString(), ...entry })}\n`;
    this.#lines.push(line);
    this.#waitingBytes += line.length;
    this.#writing ??= this.#writeAll().finally(() => {
      this.#writing = undefined;
    });
  };

  async #writeAll(): Promise<void> {
    // What comes in this turn goes with it.
    await new Promise((resolve) => setImmediate(resolve));
    while (this.#lines.length > 0) {
      const lines = this.#lines;
      this.#lines = [];
      this.#waitingBytes = 0;
      await this.#write(lines);
    }
  }

  async #write(lines: readonly string[]): Promise<void> {
    const lost = this.#lost;
    const time = new Date(this.#now()).toISOString();
    // What could be written of the last attempt may be half a line.
    const first = lost === 0 ? '' : `${this.#isFailing ? '\n' : ''}${JSON.stringify({ time, lost })}\n`;
    try {
      await this.#append(first + lines.join(''));
      this.#lost -= lost;
      if (this.#isFailing) this.#log.info('the audit log can be written again', { lost });
      this.#isFailing = false;
    } catch (error) {
      this.#lost += lines.length;
      if (!this.#isFailing) this.#log.error('the audit log cannot be written', { error: String(error) });
      this.#isFailing = true;
    }
  }

  /** Opened each time: so it is the file that has the name now. */
  async #append(text: string): Promise<void> {
    if (this.#path !== '-') return appendFile(this.#path, text, { mode: MODE });
    await new Promise<void>((resolve, reject) => {
      process.stdout.write(text, (error) => (error == null ? resolve() : reject(error)));
    });
  }

  /** Resolves when everything has been written, or could not be. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#writing;
  }
}
