/** Writes the audit log to an append-only file or to standard output. */
import { appendFile } from 'node:fs/promises';
import type { Audit, AuditEntry } from '@quorate/cluster/core';
import type { Log } from '@quorate/env';
import { SettingsError } from '../config/settings-error.ts';

/** Buffer limit for a slow disk. Further entries are dropped and counted. */
const WAITING_MAX_BYTES = 16 * 1024 * 1024;
/** Readable only by the owner, because key names can be sensitive. */
const MODE = 0o600;

interface AuditFileOptions {
  readonly log: Log;
  /** Returns the time in milliseconds since the Unix epoch. */
  readonly now?: () => number;
}

/**
 * An audit log with one line of JSON per entry. Entries from the same event loop iteration are written together. The
 * file is recreated if it is moved or deleted, so it can be rotated at any time.
 *
 * A full disk does not stop the node. Dropped entries are counted, and the next successful write records their number.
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

  /** Opens the log. The path `-` means standard output. Rejects with `SettingsError` if the file is not writable. */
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
    // Wait for the other entries of this event loop iteration, to write them together.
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
    // A failed write may have left a partial line, so start a new one.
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

  /** Reopens the file for every write, so that rotation takes effect immediately. */
  async #append(text: string): Promise<void> {
    if (this.#path !== '-') return appendFile(this.#path, text, { mode: MODE });
    await new Promise<void>((resolve, reject) => {
      process.stdout.write(text, (error) => (error == null ? resolve() : reject(error)));
    });
  }

  /** Resolves when all pending entries have been written or dropped. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#writing;
  }
}
