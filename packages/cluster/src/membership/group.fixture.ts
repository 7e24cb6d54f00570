/** A group of simulated processes that run the membership protocol. */
import { World, type WorldOptions } from '@quorate/sim/world';
import { Members, type MembersOptions } from './members.ts';

const PORT = 7500;

export class SimGroup {
  readonly world: World;
  readonly names: readonly string[];
  /** One entry per running process. */
  readonly running: Map<string, Members> = new Map();
  /** Events in order, each with the observer, the subject and its state. */
  readonly news: string[] = [];

  constructor(size: number, options: Partial<MembersOptions> = {}, world: Partial<WorldOptions> = {}) {
    this.world = new World({ seed: 1n, trace: { last: 100 }, ...world });
    this.names = Array.from({ length: size }, (_, at) => `n${at}`);
    const seeds = this.names.slice(0, 3).map(addressOf);
    for (const name of this.names)
      this.world.node(name).start(async (env) => {
        const listen = { host: name, port: PORT };
        const members = await Members.start({ env, listen, advertise: listen, clusterId: 1, seeds, ...options });
        this.running.set(name, members);
        members.onChange(({ member, state }) => void this.news.push(`${name} ${member.split(':')[0]} ${state.rank}`));
        return { [Symbol.dispose]: () => members.close() };
      });
  }

  of(name: string): Members {
    return this.running.get(name)!;
  }

  /** Whether every running process sees exactly the running processes. */
  get isWhole(): boolean {
    const there = this.names.filter((name) => this.world.node(name).isRunning);
    const isRight = (name: string): boolean => {
      const others = this.running.get(name)?.others;
      return (
        others?.size === there.length - 1 && there.every((other) => other === name || others.has(addressOf(other)))
      );
    };
    return there.every(isRight);
  }

  /** Throws on timeout. */
  async untilWhole(forMs: number): Promise<void> {
    await this.world.run({ until: () => this.isWhole, forMs });
    if (!this.isWhole) throw new Error(`after ${forMs} ms not all see all others`);
  }
}

export const addressOf = (name: string): string => `${name}:${PORT}`;
