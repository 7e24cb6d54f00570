/**
 * Runs the production leaderless store in simulated time, with one cart and one colour. The options determine the whole
 * run.
 *
 *     const run = new DataRun({ ...options, acts: [{ atMs: 2000, kind: 'add', node: 'n1', value: 'tea' }] });
 *     const { frames } = await run.advanceTo(3000);
 */
import { DataNode } from '@quorate/cluster/store';
import type { SeedInput } from '@quorate/sim/random';
import { World, type WorldOptions } from '@quorate/sim/world';
import type { Act } from './acts.ts';
import { describeChanges } from './describe-changes.ts';
import { type Frame, KEY, type LogLine, STEP_MS } from './frame.ts';
import { frameOf } from './snapshot.ts';

export interface DataRunOptions {
  readonly seed: SeedInput;
  readonly nodes: number;
  /** The number of replicas of each key, or 0 for all processes. */
  readonly copies: number;
  /** Sorted by time. */
  readonly acts: readonly Act[];
  readonly world?: Pick<WorldOptions, 'drain' | 'guard'>;
}

export interface Advanced {
  readonly frames: readonly Frame[];
  readonly events: readonly LogLine[];
  /** The digest after each step. */
  readonly digests: readonly string[];
}

const PORT = 7600;

export class DataRun {
  readonly #options: DataRunOptions;
  readonly #world: World;
  readonly #running: Map<string, DataNode> = new Map();
  readonly #island: Set<string> = new Set();
  readonly #events: LogLine[] = [];
  #cut: Disposable | undefined;
  #done = 0;
  #last: Frame | undefined;

  constructor(options: DataRunOptions) {
    this.#options = options;
    this.#world = new World({ seed: options.seed, ...options.world });
    for (let i = 1; i <= options.nodes; i++) this.#start(`n${i}`);
  }

  get nowMs(): number {
    return this.#world.nowMs;
  }

  /** A hash of all events so far, as sixteen hex digits. */
  get digest(): string {
    return this.#world.digest;
  }

  /** Runs until `atMs`, and returns the new frames, events and digests. */
  async advanceTo(atMs: number): Promise<Advanced> {
    const frames: Frame[] = [];
    const digests: string[] = [];
    while (this.nowMs < atMs) {
      const { acts } = this.#options;
      for (let act = acts[this.#done]; act !== undefined && act.atMs <= this.nowMs; act = acts[this.#done]) {
        this.#done += 1;
        this.#carryOut(act);
      }
      await this.#world.run({ forMs: STEP_MS });
      const frame = this.#look();
      if (frame !== undefined) frames.push(frame);
      digests.push(this.digest);
    }
    return { frames, events: this.#events.splice(0), digests };
  }

  #look(): Frame | undefined {
    const { nowMs } = this;
    const before = this.#last;
    const frame = frameOf(nowMs, this.#world.nodes, this.#running, this.#island);
    if (before !== undefined && isSame(before, frame)) return undefined;
    this.#last = frame;
    if (before !== undefined)
      this.#events.push(...describeChanges(before, frame, this.#options.acts.slice(0, this.#done)));
    return frame;
  }

  #start(name: string): void {
    const seeds = Array.from({ length: this.#options.nodes }, (_, i) => `n${i + 1}:${PORT}`);
    this.#world.node(name).start(async (env) => {
      const listen = { host: name, port: PORT };
      const node = await DataNode.start(env, { cluster: 'lab', listen, advertise: listen, seeds });
      this.#running.set(name, node);
      this.#stores(node);
      return node;
    });
  }

  #stores(node: DataNode) {
    const { copies } = this.#options;
    const spread = copies === 0 ? {} : { replicas: copies, sloppy: true };
    return {
      cart: node.store('carts', { type: 'set', ...spread }),
      colour: node.store<'register', string>('colours', spread),
    };
  }

  #carryOut(act: Act): void {
    const { kind, node: name } = act;
    const machine = this.#world.node(name);
    switch (kind) {
      case 'kill':
        if (machine.isRunning) machine.kill();
        this.#running.delete(name);
        return;
      case 'start':
        if (!machine.isRunning) this.#start(name);
        return;
      case 'pause':
        if (machine.isRunning && !machine.isPaused) machine.pause();
        return;
      case 'resume':
        if (machine.isPaused) machine.resume();
        return;
      case 'cut':
      case 'mend':
        return this.#divide(name, kind);
      default:
        if (machine.isRunning && this.#running.has(name)) void machine.call(() => this.#ask(act));
    }
  }

  #divide(name: string, kind: 'cut' | 'mend'): void {
    if (kind === 'cut') this.#island.add(name);
    else this.#island.delete(name);
    this.#cut?.[Symbol.dispose]();
    const others = this.#world.nodes.map((each) => each.name).filter((each) => !this.#island.has(each));
    this.#cut = this.#island.size === 0 ? undefined : this.#world.net.partition([...this.#island], others);
  }

  async #ask({ kind, node: name, value = '' }: Act): Promise<void> {
    const { cart, colour } = this.#stores(this.#running.get(name)!);
    const say = (text: string, look: LogLine['look'] = 'plain'): void =>
      void this.#events.push({ atMs: this.nowMs, text: `${name} ${text}`, look });
    try {
      if (kind === 'add') await cart.add(KEY, value);
      else if (kind === 'paint') await colour.set(KEY, value);
      else {
        const [items, colours] = [await cart.get(KEY), await colour.getAll(KEY)];
        return say(`reads: ${[...items, ...colours].join(', ') || 'nothing'}`);
      }
      say(kind === 'add' ? `adds ${value} to the cart` : `sets the colour to ${value}`);
    } catch (error) {
      say(`fails the request: ${(error as Error).message}`, 'bad');
    }
  }
}

/** Compares two frames, ignoring their times. */
function isSame(a: Frame, b: Frame): boolean {
  return JSON.stringify({ ...a, atMs: 0 }) === JSON.stringify({ ...b, atMs: 0 });
}
