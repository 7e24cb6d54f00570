/** A process that shares data under constant load, in its own network namespace. */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Network, Room } from './network.ts';

const PORT = 7600;

/**
 * The program of a member. It keeps adding unique items to a fully replicated key and to keys with three replicas, and
 * prints acknowledgements and presence changes.
 *
 * On `read` it prints all items. On `leave` it drains and exits.
 */
const PROGRAM = `
import { createInterface } from 'node:readline';
import { startNode } from ${JSON.stringify(new URL('../../../packages/quorate/src/index.ts', import.meta.url))};
const [name, host, pauseMs, ...seeds] = process.argv.slice(1);
const say = (what) => console.log(JSON.stringify(what));
const node = await startNode({ core: false, cluster: 'quorate', host, port: ${PORT}, seeds, insecure: true, logLevel: 'error' });
const carts = node.store('carts', { type: 'set', copies: 2 });
const orders = node.store('orders', { type: 'set', replicas: 3 });
const keys = Array.from({ length: 8 }, (_, at) => 'order ' + at);
const room = node.presence('all');
await node.ready({ members: 2 });
await room.join(name);
void (async () => {
  for await (const { joined, left } of room) say({ joined: joined.map(({ id }) => id), left: left.map(({ id }) => id) });
})();
let isBusy = true;
const load = (async () => {
  for (let i = 0; isBusy; i++) {
    const item = name + i;
    const done = await Promise.allSettled([carts.add('all', item), orders.add(keys[i % keys.length], item)]);
    say({ acknowledged: done.flatMap(({ status }, at) => (status === 'fulfilled' ? [['carts ', 'orders '][at] + item] : [])) });
    await new Promise((resolve) => setTimeout(resolve, Number(pauseMs)));
  }
})();
const read = async () => [
  ...(await carts.get('all')).map((item) => 'carts ' + item),
  ...(await Promise.all(keys.map((key) => orders.get(key)))).flat().map((item) => 'orders ' + item),
];
for await (const line of createInterface(process.stdin)) {
  if (line === 'quiet') isBusy = false;
  if (line === 'read') say({ found: await read().catch(() => []) });
  if (line === 'leave') {
    isBusy = false;
    await load;
    await node.drain();
    await node.stop();
    process.exit();
  }
}
`;

/** One line of the program's output. */
interface MemberOutput {
  readonly joined?: readonly string[];
  readonly left?: readonly string[];
  readonly acknowledged?: readonly string[];
  readonly found?: readonly string[];
}

export interface MemberOptions {
  readonly name: string;
  readonly room: Room;
  /** Pause between additions. */
  readonly pauseMs: number;
  readonly seeds: readonly string[];
}

export class Member {
  readonly name: string;
  readonly address: string;
  readonly acknowledged: string[] = [];
  /** The members that this process currently sees. */
  readonly present: Set<string> = new Set();
  /** The members that this process has seen leave, in order. */
  readonly departed: string[] = [];
  readonly ended: Promise<unknown>;
  readonly #child: ChildProcess;
  #found: ((items: readonly string[]) => void) | undefined;

  constructor(network: Network, { name, room, pauseMs, seeds }: MemberOptions) {
    this.name = name;
    this.address = network.attach(name, room);
    const [command, ...before] = network.on(name);
    const program = [process.execPath, '--input-type=module', '--eval', PROGRAM];
    const given = [name, this.address, String(pauseMs), ...seeds.map((seed) => `${seed}:${PORT}`)];
    this.#child = spawn(command!, [...before, ...program, ...given], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.ended = new Promise((resolve) => this.#child.once('exit', resolve));
    createInterface(this.#child.stdout!).on('line', (line) => this.#hear(JSON.parse(line) as MemberOutput));
  }

  /** Reads all items of both stores. Resolves with an empty list if any read fails. */
  read(): Promise<readonly string[]> {
    return new Promise((resolve) => {
      this.#found = resolve;
      this.tell('read');
    });
  }

  tell(word: 'quiet' | 'read' | 'leave'): void {
    this.#child.stdin!.write(`${word}\n`);
  }

  signal(signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void {
    this.#child.kill(signal);
  }

  #hear({ joined = [], left = [], acknowledged = [], found }: MemberOutput): void {
    this.acknowledged.push(...acknowledged);
    for (const id of joined) this.present.add(id);
    for (const id of left) this.present.delete(id);
    this.departed.push(...left);
    if (found !== undefined) this.#found?.(found);
  }
}
