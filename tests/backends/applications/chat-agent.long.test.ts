/** Runs the example chat agent in processes that are killed, and then replaced one by one with a new version. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { postgres } from '@quorate/engines/postgres';
import { transformSync } from 'esbuild';
import pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { examplesIn } from '../../../tools/docs/readme-examples.js';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const PAGE = new URL('../../../examples/chat-agent/README.md', import.meta.url);
const CHATS = 12;
const TOKENS = 30;
const FAULTS = ['SIGKILL', 'SIGKILL', 'SIGKILL', 'SIGTERM', 'SIGTERM'] as const;
const WAIT = { timeout: 120_000, interval: 20 };

const programs = postgresPrograms();
const [recipe] = examplesIn('README.md', readFileSync(PAGE, 'utf8'))[0]!.code.split('// Trying it out');

/** Each call of the model has its own mark, so an answer shows which attempt has succeeded. */
const program = (address: object, version: number): string => `
  ${transformSync(recipe!, { loader: 'ts' }).code}
  import { setTimeout as sleep } from 'node:timers/promises';
  import pg from 'pg';
  import { gracefulShutdown } from 'quorate/engines';
  import { postgres } from 'quorate/engines/postgres';

  const shared = postgres(new pg.Pool(${JSON.stringify(address)}), { onWarning() {} });
  const declare = shared.workflow.bind(shared);
  const workflow = (name, run) => {
    const chats = declare(name, run, { version: ${version}, before: ${version} === 2 ? { 1: run } : {} });
    const work = chats.work.bind(chats);
    return Object.assign(chats, { work: (options) => work({ ...options, ttlMs: 2000 }) });
  };
  const server = chatServer({ limit: shared.limit.bind(shared), workflow }, async function* (messages, signal) {
    const mark = crypto.randomUUID().slice(0, 8);
    for (let n = 0; n < ${TOKENS}; n++) yield await sleep(10, \`\${messages.at(-1)}:\${mark}:\${n} \`, { signal });
  });
  gracefulShutdown(shared, { server, requestsMs: 2000, afterClose: () => process.exit(0) });
  process.on('disconnect', () => process.exit());
  server.listen(0, '127.0.0.1', () => process.send(server.address().port));`;

class Instances {
  readonly #address: object;
  readonly #slots: { readonly child: ChildProcess; port?: number }[] = [];
  #requests = 0;

  constructor(address: object) {
    this.#address = address;
  }

  async launch(slot: number, version: number): Promise<void> {
    const child = spawn(process.execPath, ['--input-type=module', '-e', program(this.#address, version)], {
      cwd: fileURLToPath(new URL('.', import.meta.url)),
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
    this.#slots[slot] = { child };
    onTestFinished(() => void child.kill('SIGKILL'));
    this.#slots[slot].port = (await once(child, 'message'))[0];
  }

  /** Returns the exit code, or the signal that has ended the process. */
  async stop(slot: number, signal: NodeJS.Signals): Promise<unknown> {
    const { child } = this.#slots[slot]!;
    this.#slots[slot] = { child };
    child.kill(signal);
    const [code, killedBy] = await once(child, 'exit');
    return killedBy ?? code;
  }

  /** Sends each request to the next instance that is up, as a load balancer would. */
  fetch(chat: string, init: RequestInit): Promise<Response> {
    const ports = this.#slots.flatMap(({ port }) => port ?? []);
    return fetch(`http://127.0.0.1:${ports[this.#requests++ % ports.length]}/${chat}`, init);
  }
}

/** Does what the example's script and `EventSource` do. */
class Browser {
  /** The answers that it has been sent as replies, and those that it has put together from events. */
  readonly replies: string[] = [];
  readonly shown = new Map<string, string>();
  readonly positions: string[] = [];
  connections = 0;
  restarts = 0;
  readonly #instances: Instances;
  readonly #chat: string;

  constructor(instances: Instances, chat: string) {
    this.#instances = instances;
    this.#chat = chat;
  }

  async ask(question: string): Promise<void> {
    const init = { method: 'POST', body: question, headers: { 'idempotency-key': question } };
    for (; ; await sleep(50)) {
      const { status, body } = await this.#instances
        .fetch(this.#chat, init)
        .then(async (response) => ({ status: response.status, body: await response.text() }))
        .catch(() => ({ status: 503, body: '' }));
      if (status === 200) return void this.replies.push(body);
      expect(status).toBe(503);
    }
  }

  /** Resolves after the event `end`. */
  async listen(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && !(await this.#connect(signal).catch(() => false))) await sleep(50);
  }

  async #connect(signal: AbortSignal): Promise<boolean> {
    const last = this.positions.at(-1);
    const { body } = await this.#instances.fetch(this.#chat, {
      signal,
      headers: last ? { 'last-event-id': last } : {},
    });
    this.connections++;
    let rest = '';
    for await (const text of body!.pipeThrough(new TextDecoderStream())) {
      const events = (rest + text).split('\n\n');
      rest = events.pop()!;
      for (const event of events) {
        if (event.startsWith('event: end')) return true;
        const [, id = '', data] = /^id: (.+)\ndata: (.+)$/.exec(event) ?? [];
        this.positions.push(id);
        if (data !== undefined) this.#show(JSON.parse(data));
      }
    }
    return false;
  }

  #show({ key, index, value }: { key: string; index: number; value: string }): void {
    if (index === 0 && this.shown.has(key)) this.restarts++;
    this.shown.set(key, (index === 0 ? '' : this.shown.get(key)) + value);
  }
}

describe.skipIf(programs === undefined)('the example chat agent, on PostgreSQL', () => {
  test('browsers show every answer whole, through kill -9 and a rolling deployment', async () => {
    const server = await PostgresServer.start(programs!);
    onTestFinished(() => server.stop());
    const address = { host: server.host, port: server.port, user: 'postgres' };
    const pool = new pg.Pool(address);
    const shared = postgres(pool);
    onTestFinished(() => shared.close().then(() => pool.end()));
    await shared.prepare();
    const instances = new Instances(address);
    await Promise.all([instances.launch(0, 1), instances.launch(1, 1)]);

    const ids = Array.from({ length: CHATS }, (_, n) => `chat-${n}`);
    for (const [n, id] of ids.entries()) await instances.fetch(id, { method: 'PUT', body: `tenant-${n % 2}` });
    const browsers = ids.map((id) => new Browser(instances, id));
    const over = new AbortController();
    onTestFinished(() => over.abort());
    const listening = browsers.map((browser) => browser.listen(over.signal));
    let isAsking = true;
    const asking = browsers.map(async (browser) => {
      while (isAsking && !over.signal.aborted) await browser.ask(`q${browser.replies.length}`);
      await browser.ask(`q${browser.replies.length}`);
    });
    const sum = (count: (browser: Browser) => number): number => browsers.reduce((all, each) => all + count(each), 0);
    const replies = (): number => sum((browser) => browser.replies.length);

    const exits: unknown[] = [];
    for (const [index, signal] of FAULTS.entries()) {
      await expect.poll(replies, WAIT).toBeGreaterThan(replies() + CHATS);
      exits.push(await instances.stop(index % 2, signal));
      await instances.launch(index % 2, signal === 'SIGTERM' ? 2 : 1);
    }
    isAsking = false;
    await Promise.all(asking);
    const chats = shared.admin.workflow('chats');
    const versions = await Promise.all(ids.map(async (id) => (await chats.get(id))?.version));
    for (const id of ids) await chats.cancel(id);
    await Promise.all(listening);

    expect(exits).toEqual(FAULTS.map((signal) => (signal === 'SIGTERM' ? 0 : signal)));
    expect(versions).toEqual(ids.map(() => 2));
    for (const { shown, replies, positions } of browsers) {
      expect([...shown.values()]).toEqual(replies);
      expect(replies.map((reply) => reply.split(':')[0])).toEqual(replies.map((_, n) => `q${n}`));
      expect(new Set(positions).size, 'the number of distinct chunks').toBe(positions.length);
    }
    expect(
      sum(({ restarts }) => restarts),
      'the answers that a fault has interrupted',
    ).toBeGreaterThan(0);
    expect(
      sum(({ connections }) => connections),
      'the connections',
    ).toBeGreaterThan(2 * CHATS);
  });
});
