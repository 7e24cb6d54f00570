/** Opens the lab in Chromium, served by `quorate lab`. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { type Browser, chromium, type Page } from 'playwright-core';
import { COMMAND } from '../../tools/test/command.ts';
import { program } from '../servers/own-server.fixture.ts';

export const path: string | undefined = program('chromium');
if (path === undefined) console.warn('skipped: chromium is not installed');

/** Starts `quorate lab`, and returns the process and its first line of output. */
export async function startCommand(
  ...words: string[]
): Promise<{ readonly command: ChildProcess; readonly line: string }> {
  const command = spawn(process.execPath, [COMMAND, 'lab', ...words], { stdio: ['ignore', 'pipe', 'inherit'] });
  const [line] = (await once(createInterface(command.stdout!), 'line')) as [string];
  return { command, line };
}

export async function interrupt(command: ChildProcess): Promise<number | null> {
  const ended = once(command, 'exit');
  command.kill('SIGINT');
  const [status] = (await ended) as [number | null];
  return status;
}

export class OpenLab implements AsyncDisposable {
  readonly url: string;
  /** Uncaught errors and console errors of all opened pages. */
  readonly complaints: string[] = [];
  readonly #command: ChildProcess;
  readonly #browser: Browser;

  private constructor(command: ChildProcess, url: string, browser: Browser) {
    this.url = url;
    this.#command = command;
    this.#browser = browser;
  }

  static async start(): Promise<OpenLab> {
    const { command, line } = await startCommand();
    // Chromium's sandbox does not work as root. The browser opens only our own pages.
    const browser = await chromium.launch({ executablePath: path!, args: ['--no-sandbox'] });
    return new OpenLab(command, line, browser);
  }

  async open(
    hash = '',
    options: Parameters<Browser['newPage']>[0] = {},
    prepare: (page: Page) => Promise<unknown> = async () => {},
  ): Promise<Page> {
    const page = await this.#browser.newPage(options);
    // Generous, because it only guards against hangs and the machine may be busy.
    page.setDefaultTimeout(100_000);
    page.on('pageerror', (error) => this.complaints.push(String(error)));
    page.on('console', (message) => {
      if (message.type() === 'error') this.complaints.push(message.text());
    });
    await prepare(page);
    await page.goto(`${this.url}${hash}`);
    return page;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
    await interrupt(this.#command);
  }
}
