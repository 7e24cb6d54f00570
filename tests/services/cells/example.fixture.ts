/**
 * Runs examples/cells-postgres: two cells with two processes each, a router, and the control plane on its own server.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { postgres } from '@quorate/engines/postgres';
import { type CellControl, cellControl } from '@quorate/services/cells';
import pg from 'pg';
import { expect } from 'vitest';
import { COMMAND } from '../../../tools/test/command.ts';
import { type Ended, quorate } from '../../chaos/quorate-command.ts';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const APP = fileURLToPath(new URL('../../../examples/cells-postgres/app.mjs', import.meta.url));
const CONFIG = fileURLToPath(new URL('faulty.config.mjs', import.meta.url));

export type CellName = 'a' | 'b';
export const otherThan = (cell: string): CellName => (cell === 'a' ? 'b' : 'a');

export class Example {
  controlServer!: PostgresServer;
  cellServer!: PostgresServer;
  /** Reads the control plane, without a process of its own. */
  control!: CellControl;
  readonly apps: Record<CellName, ChildProcess[]> = { a: [], b: [] };
  readonly #children: ChildProcess[] = [];
  readonly #pools = new Map<string, pg.Pool>();
  #directory: string | undefined;
  #router: { readonly child: ChildProcess; readonly url: string } | undefined;

  async start(): Promise<void> {
    this.#directory = await mkdtemp(join(tmpdir(), 'quorate-cells-'));
    this.controlServer = await PostgresServer.start(postgresPrograms()!);
    this.cellServer = await PostgresServer.start(postgresPrograms()!);
    const targets: string[] = [];
    for (const cell of ['a', 'b'] as const) {
      await this.cellServer.createDatabase(cell);
      const addresses: string[] = [];
      for (const _ of [1, 2]) {
        const { child, match } = await this.spawn([APP, this.urlOf(cell), '0'], /port (\d+)/);
        this.apps[cell].push(child);
        addresses.push(`127.0.0.1:${match}`);
      }
      targets.push(`${cell}=${addresses.join()}`);
    }
    expect(await this.cells(['init', ...targets, '--buckets', '4'])).toMatchObject({ status: 0, err: '' });
    this.control = cellControl(postgres(this.poolOf('control'), { onWarning: () => {} }));
    await this.restartRouter();
  }

  async stop(): Promise<void> {
    for (const child of this.#children) child.kill('SIGKILL');
    await Promise.all([...this.#pools.values()].map((pool) => pool.end()));
    await Promise.all([this.controlServer?.stop(), this.cellServer?.stop()]);
    if (this.#directory !== undefined) await rm(this.#directory, { recursive: true, force: true });
  }

  urlOf(database: CellName | 'control'): string {
    const [server, name] = database === 'control' ? [this.controlServer, 'postgres'] : [this.cellServer, database];
    return `postgres://postgres@${server.host}:${server.port}/${name}`;
  }

  poolOf(database: CellName | 'control'): pg.Pool {
    if (!this.#pools.has(database))
      this.#pools.set(
        database,
        new pg.Pool({ connectionString: this.urlOf(database) }).on('error', () => {}),
      );
    return this.#pools.get(database)!;
  }

  #environment(fault: string): Record<string, string> {
    const cells = { CELL_A: this.urlOf('a'), CELL_B: this.urlOf('b') };
    return { ...cells, QUORATE_ENGINE: this.urlOf('control'), QUORATE_CELLS_CONFIG: CONFIG, FAULT: fault };
  }

  cells(args: readonly string[], fault = ''): Promise<Ended> {
    return quorate(['cells', ...args], { environment: this.#environment(fault), timeoutMs: 100_000 });
  }

  /** Starts a process, and waits until its output matches. */
  spawn(args: readonly string[], ready: RegExp, fault = ''): Promise<{ child: ChildProcess; match: string }> {
    const child = spawn(process.execPath, args, { env: { ...process.env, ...this.#environment(fault) } });
    this.#children.push(child);
    let printed = '';
    return new Promise((resolve, reject) => {
      const hear = (chunk: Buffer): void => {
        printed += String(chunk);
        const found = ready.exec(printed);
        if (found !== null) resolve({ child, match: found[1] ?? '' });
      };
      child.stdout.on('data', hear);
      child.stderr.on('data', hear);
      child.once('close', () => reject(new Error(`${args.join(' ')} ended: ${printed}`)));
    });
  }

  async restartRouter(engine: string = this.urlOf('control')): Promise<void> {
    if (this.#router?.child.kill('SIGKILL')) await once(this.#router.child, 'exit');
    const cells = ['--cells', '--tenant-header', 'x-tenant', '--table-file', join(this.#directory!, 'cells.json')];
    const flags = [...cells, '--hold-timeout', '100', '--listen', '127.0.0.1:0', '--engine', engine];
    const { child, match } = await this.spawn([COMMAND, 'proxy', ...flags], /forwarding (\S+) /);
    this.#router = { child, url: match };
  }

  async post(tenant: string, body: string): Promise<number> {
    const response = await fetch(this.#router!.url, { method: 'POST', headers: { 'x-tenant': tenant }, body });
    await response.arrayBuffer();
    return response.status;
  }

  /**
   * Runs `work` while three clients write. Then checks that none failed, and that each write is stored exactly once.
   */
  async underLoad(tenant: string, work: () => Promise<void>): Promise<void> {
    const [written, statuses] = [await this.#notes(tenant), new Set<number>()];
    let isRunning = true;
    const client = async (): Promise<void> => {
      while (isRunning) {
        const note = `note ${written.length}`;
        written.push(note);
        statuses.add(await this.post(tenant, note));
        await setTimeout(30);
      }
    };
    const clients = Promise.all([client(), client(), client()]);
    try {
      await work();
    } finally {
      isRunning = false;
      await clients;
    }
    expect([...statuses]).toEqual([200]);
    expect((await this.#notes(tenant)).sort()).toEqual(written.sort());
  }

  /** Reads a tenant's notes from its cell's database, and checks that the other cell has none. */
  async #notes(tenant: string): Promise<string[]> {
    const notesIn = async (cell: string): Promise<string[]> => {
      const { rows } = await this.poolOf(cell as CellName).query('select text from notes where tenant = $1', [tenant]);
      return rows.map((row) => row.text);
    };
    const home = await this.control.locate(tenant);
    expect(await notesIn(otherThan(home))).toEqual([]);
    return notesIn(home);
  }
}
