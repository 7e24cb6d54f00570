/** Runs processes under load on an isolated network while they join, leave, crash, pause and are partitioned. */
import { Member } from './member.ts';
import { Network, type Room } from './network.ts';

const TIMEOUT_MS = 60_000;

export class Trial implements AsyncDisposable {
  readonly network: Network = new Network();
  readonly #pauseMs: number;
  readonly #members: Map<string, Member> = new Map();
  /** The members that were neither killed nor asked to leave, oldest first. */
  readonly #staying: Set<string> = new Set();

  /** `pauseMs` is each process's pause between additions. */
  constructor(pauseMs: number) {
    this.#pauseMs = pauseMs;
  }

  get staying(): readonly Member[] {
    return [...this.#staying].map((name) => this.#members.get(name)!);
  }

  /** Starts `count` processes, alternating between the rooms. Resolves when all members see each other. */
  async start(count: number): Promise<void> {
    const seeds = this.staying.map(({ address }) => address);
    for (let i = 0; i < count; i++) {
      const name = `m${this.#members.size + 1}`;
      const room: Room = this.#members.size % 2 === 0 ? 'left' : 'right';
      const member = new Member(this.network, { name, room, pauseMs: this.#pauseMs, seeds });
      this.#members.set(name, member);
      this.#staying.add(name);
      seeds.push(member.address);
    }
    await this.untilSeen();
  }

  /** Resolves when the remaining members see exactly each other. */
  untilSeen(): Promise<void> {
    const names = (members: ReadonlySet<string>): string => [...members].sort().join();
    // Evaluate the set on every poll, because members may be asked to leave meanwhile.
    return until('the remaining members see each other', () =>
      this.staying.every(({ present }) => names(present) === names(this.#staying)),
    );
  }

  /** Resolves when every remaining member has `more` further acknowledged additions. */
  untilAcknowledged(more: number): Promise<void> {
    const goals = this.staying.map((member) => [member, member.acknowledged.length + more] as const);
    return until(`${more} more additions by each`, () =>
      goals.every(([{ acknowledged }, goal]) => acknowledged.length >= goal),
    );
  }

  async kill(member: Member): Promise<void> {
    this.#staying.delete(member.name);
    member.signal('SIGKILL');
    await member.ended;
  }

  /** Makes a member drain and exit. */
  async dismiss(member: Member): Promise<void> {
    this.#staying.delete(member.name);
    member.tell('leave');
    await member.ended;
  }

  /** Returns the acknowledged items that some remaining member still cannot read after a timeout. */
  async missing(): Promise<readonly string[]> {
    const acknowledged = [...this.#members.values()].flatMap((member) => member.acknowledged);
    let missing: readonly string[] = acknowledged;
    const isWhole = async (): Promise<boolean> => {
      const found = await Promise.all(this.staying.map(async (member) => new Set(await member.read())));
      missing = acknowledged.filter((item) => !found.every((items) => items.has(item)));
      return missing.length === 0;
    };
    await until('every member reads every item', isWhole).catch(() => {});
    return missing;
  }

  /**
   * Lists false departures: members that were reported as gone although they remain, or were reported more than once.
   */
  get falseDepartures(): readonly string[] {
    return this.staying.flatMap(({ name, departed }) =>
      departed
        .filter((gone, at) => this.#staying.has(gone) || departed.indexOf(gone) !== at)
        .map((gone) => `${gone}, by ${name}`),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const member of this.#members.values()) member.signal('SIGKILL');
    await Promise.all([...this.#members.values()].map(({ ended }) => ended));
    this.network[Symbol.dispose]();
  }
}

/** Injects faults under load: a join, a graceful leave, a network partition, a paused process and a crash. */
export async function injectFaults(trial: Trial, forMs: number): Promise<void> {
  const [leaving, dying, paused] = trial.staying as [Member, Member, Member];
  const coming = trial.start(1);
  const gone = trial.dismiss(leaving);
  trial.network.cut();
  await pause(forMs);
  trial.network.heal();
  paused.signal('SIGSTOP');
  await pause(forMs);
  paused.signal('SIGCONT');
  await Promise.all([coming, gone]);
  await trial.kill(dying);
  await trial.untilSeen();
}

async function until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
  const begun = performance.now();
  while (!(await isSo())) {
    if (performance.now() - begun > TIMEOUT_MS) throw new Error(`not within ${TIMEOUT_MS} ms: ${what}`);
    await pause(50);
  }
}

export function pause(forMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, forMs));
}
