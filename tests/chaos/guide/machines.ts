/**
 * Emulates the machines of the operations manual with local directories and loopback addresses. Commands run exactly as
 * written, with these substitutions:
 *
 * - The address 10.0.0.N becomes 127.R.0.N, where R is specific to this test run, so that all ports are free.
 * - Each machine's /etc and /var are inside its directory. /proc is the real one.
 * - Programs that need root, systemd or the network are replaced by the scripts in `stand-ins/`.
 * - A long number in a page's output, such as a lease ID, is replaced by the actual one in later commands.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { COMMAND } from '../../../tools/test/command.ts';
import type { Block } from './pages.ts';

const standIns = fileURLToPath(new URL('stand-ins', import.meta.url));
const NAMES = ['a', 'b', 'c', 'd'];
const TIMEOUT_MS = 40_000;
/**
 * Matches read-only commands. They are retried until their output matches the page, because a state may take time to
 * appear.
 */
const LOOKING = /^(#.*|(quorate (status|health|alarm list|member list|get|lock \S+ --show)|curl|journalctl|ss)\b.*|)$/;
/** Matches only a standalone number, because lock keys contain names that may have as many digits. */
const LONG_NUMBER = /(?<![\w/])\d{9,}(?![\w-])/g;

export class Machines implements AsyncDisposable {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'quorate-'));
  readonly #network = `127.${1 + (process.pid % 250)}.0.`;
  /** Maps numbers in the manual to the actual ones in this run. */
  readonly #numbers: Map<string, string> = new Map();
  readonly #shells: Set<ChildProcess> = new Set();
  /** Environment variables for all nodes started from now on. */
  readonly settings: Record<string, string> = {};

  constructor() {
    for (const name of NAMES) mkdirSync(join(this.directory, name, 'var/backups'), { recursive: true });
  }

  /** Returns a machine's loopback address. That of `a` stands for `10.0.0.1`. */
  address(machine: string): string {
    return `${this.#network}${NAMES.indexOf(machine) + 1}`;
  }

  path(machine: string, path: string): string {
    return join(this.directory, machine, path);
  }

  /** Runs a block on each machine that it names, and checks the output against the page. */
  async carryOut(block: Block): Promise<void> {
    for (const [at, machine] of block.machines.entries()) {
      if (block.file !== undefined) this.write(machine, block.file, `${this.#toHere(block.text, machine)}\n`);
      // The page shows only the output of the first machine.
      else await this.#run(block, machine, at === 0 ? block.output : undefined);
    }
  }

  write(machine: string, path: string, text: string): void {
    mkdirSync(dirname(this.path(machine, path)), { recursive: true });
    writeFileSync(this.path(machine, path), text);
  }

  async #run({ text, place }: Block, machine: string, output: string | undefined): Promise<void> {
    const isLooking = text.split('\n').every((line) => LOOKING.test(line));
    const until = performance.now() + TIMEOUT_MS;
    for (;;) {
      const { status, said } = await this.shell(machine, this.#toHere(text, machine));
      const about = `${place} on ${machine} exited with status ${status}; node logs:\n${this.#journals()}`;
      if (output === undefined) {
        if (status === 0) return;
        if (!isLooking || performance.now() > until) throw new Error(`${about}:\n${said}`);
        continue;
      }
      const shown = alike(output, this.#toGuide(said, machine));
      if (isLooking && shown.said !== shown.expected && performance.now() < until) continue;
      expect(shown.said, about).toBe(shown.expected);
      this.#learn(output, said);
      return;
    }
  }

  /** Runs commands in a new login shell on a machine. */
  shell(machine: string, commands: string): Promise<{ readonly status: number | null; readonly said: string }> {
    const here = join(this.directory, machine);
    const profile = join(here, 'etc/profile.d/quorate.sh');
    const login = existsSync(profile) ? readFileSync(profile, 'utf8') : '';
    const path = [standIns, dirname(process.execPath), process.env['PATH']].join(delimiter);
    const env = { HOME: here, PATH: path, MACHINE: here, SCRIPT: COMMAND, ...this.settings };
    // Redirect standard error for the whole shell, because pages show errors from any program in a pipeline.
    const child = spawn('bash', ['-c', `exec 2>&1\n${login}\n${commands}`], { cwd: here, env });
    let said = '';
    child.stdout.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
    this.#shells.add(child);
    return new Promise((resolve) =>
      child.once('close', (status) => {
        this.#shells.delete(child);
        resolve({ status, said });
      }),
    );
  }

  /** Returns the last part of each machine's log. */
  #journals(): string {
    const there = NAMES.filter((name) => existsSync(this.path(name, 'journal')));
    return there.map((name) => `${name}: ${readFileSync(this.path(name, 'journal'), 'utf8').slice(-1000)}`).join('\n');
  }

  #toHere(text: string, machine: string): string {
    const here = join(this.directory, machine);
    return text
      .replace(/10\.0\.0\.(\d):\//g, (_, at: string) => `${join(this.directory, NAMES[Number(at) - 1]!)}/`)
      .replaceAll('10.0.0.', this.#network)
      .replace(/(?<![\w.])\/(?=(etc|var)\/)/g, `${here}/`)
      .replace(LONG_NUMBER, (number) => this.#numbers.get(number) ?? number);
  }

  #toGuide(text: string, machine: string): string {
    return text
      .replace(new RegExp(`${this.directory}/[a-d]/`, 'g'), '/')
      .replaceAll(this.#network, '10.0.0.')
      .replaceAll(` on ${hostname()}\n`, ` on ${machine}\n`);
  }

  #learn(shown: string, said: string): void {
    const here = said.match(LONG_NUMBER) ?? [];
    for (const [at, number] of (shown.match(LONG_NUMBER) ?? []).entries()) this.#numbers.set(number, here[at]!);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#shells) child.kill();
    for (const name of NAMES) if (existsSync(this.path(name, 'pid'))) await this.shell(name, 'systemctl stop quorate');
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/**
 * Normalises both texts by removing what varies between runs: numbers, sizes, column widths, and whatever the page
 * elides with `…`.
 */
function alike(shown: string, said: string): { readonly expected: string; readonly said: string } {
  const expected = plain(shown);
  const lines = plain(said).map((line, at) => {
    const parts = expected[at]?.split('…') ?? [];
    const fits = parts.length > 1 && line.startsWith(parts[0]!) && line.endsWith(parts.at(-1)!);
    return fits ? expected[at]! : line;
  });
  // On a line of its own, `…` matches any number of remaining lines.
  const isCut = expected.at(-1) === '…';
  return { expected: expected.join('\n'), said: (isCut ? lines.slice(0, expected.length) : lines).join('\n') };
}

const VARYING = /(10\.0\.0\.\d(?::\d+)?)|\d[\d.]*(?:[KMGT]i)?B\b|\d[\d.]*/g;

/** Matches the role, term and leader in a row of `quorate status`. */
const WHO_LEADS = /\b(leader|follower) NUMBER [a-d]\b/;

function plain(text: string): string[] {
  const one = (match: string, address: string | undefined): string =>
    address ?? (match.endsWith('B') ? 'SIZE' : 'NUMBER');
  return (
    text
      .trim()
      .split('\n')
      // Commands suggested for loopback addresses omit `--insecure`.
      .map((line) =>
        line
          .replace(' --insecure', '')
          .replace(VARYING, one)
          .replace(/\s+/g, ' ')
          .replace(WHO_LEADS, 'ROLE TERM LEADER')
          .trimEnd(),
      )
  );
}
