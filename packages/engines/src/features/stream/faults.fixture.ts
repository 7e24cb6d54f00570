/** Runs a stream in simulation with late commits, crashes, pauses, lost messages, seeks, trimming and pausing. */
import type { Env } from '@quorate/env';
import { type SimNode, World } from '@quorate/sim/world';
import { expect } from 'vitest';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { LossyLink } from '../../backends/memory/lossy-link.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import type { Backend } from '../../ports/backend.ts';
import { sleep } from '../../runtime/async/time.ts';
import { Accounts } from './accounts.fixture.ts';
import type { StreamEvent } from './events.ts';
import { exchangeOn } from './exchange.fixture.ts';
import { type Bug, LateCommits, Transaction } from './late-commits.fixture.ts';

const FAULTS_UNTIL_MS = 6000;
const TTL_MS = 600;
const KEYS = ['a', 'b', 'c', 'd'];
const STREAM = { partitions: 2, keepMs: 60_000 };
const CONSUME = { ttlMs: TTL_MS, pollMs: 500, sizeMax: 3, concurrentMax: 2, retryDelayMs: () => 50 };

/** What happened in a run. A run in which nothing did would pass trivially. */
export type Coverage = Record<'lateCommits' | 'fenced' | 'seeks' | 'trimmed' | 'conflicts' | 'repeats', number>;

interface Applied {
  readonly event: StreamEvent<number>;
  readonly epoch: string;
}

class Run {
  readonly world: World;
  readonly coverage: Coverage = { lateCommits: 0, fenced: 0, seeks: 0, trimmed: 0, conflicts: 0, repeats: 0 };
  readonly #dice: ReturnType<World['stream']>;
  readonly #server: SimNode;
  readonly #nodes: readonly SimNode[];
  readonly #open = new Map<Transaction, SimNode>();
  #store!: LateCommits;
  #backend!: MemoryBackend;
  #bodies = 0;
  /** The bodies that must be delivered, and those whose append had an unknown outcome. */
  readonly #committed: number[] = [];
  readonly #unknown = new Set<number>();
  /** For each body, those that had committed before its append began. */
  readonly #predecessors = new Map<number, number>();
  readonly #mailed: StreamEvent<number>[] = [];
  readonly #applied: Record<'totals' | 'replay', Applied[]> = { totals: [], replay: [] };
  /** The epochs that a finished seek has ended, and the commits in them since. */
  readonly #formerEpochs = new Set<string>();
  readonly #accounts: Accounts;
  readonly #violations: string[] = [];

  constructor(seed: bigint) {
    this.world = new World({ seed });
    this.#dice = this.world.stream('faults');
    this.#accounts = new Accounts(this.world.stream('accounts'), this.coverage);
    this.#server = this.world.node('server');
    this.#nodes = ['x', 'y'].map((name) => this.world.node(name));
  }

  async run(bug: Bug | undefined, exchanges: boolean): Promise<void> {
    const [world, dice, server] = [this.world, this.#dice, this.#server];
    server.start(() => {});
    await world.run({ forMs: 1 });
    this.#store = new LateCommits(server.env.clock, bug);
    if (exchanges) Object.assign(this.#store, { exchange: exchangeOn(this.#store) });
    this.#backend = Object.assign(new MemoryBackend(server.env), { streams: this.#store });
    for (const node of this.#nodes) node.start((env) => this.#main(node, env));
    for (let fault = 0; fault < 4; fault++)
      world.at(500 + dice.below(FAULTS_UNTIL_MS - 500), 'fault', () => this.#fault(this.#nodes[dice.below(2)]!));
    // The first events become old enough to be trimmed, and every claim expires.
    world.at(1500 + dice.below(2000), 'clock', () => server.clock.jump(STREAM.keepMs));
    await world.settle(
      server.call((env) => this.#operate(env)),
      120_000,
    );
  }

  #fault(node: SimNode): void {
    if (!node.isRunning || node.isPaused) return;
    if (this.#dice.below(2) === 0) return node.pause(2 * TTL_MS);
    node.crash();
    for (const [tx, owner] of this.#open) if (owner === node) this.#close(tx);
    this.world.at(this.world.nowMs + 100, 'restart', () => node.start((env) => this.#main(node, env)));
  }

  #close(tx: Transaction): void {
    this.#store.end(tx, 'rolled-back');
    this.#open.delete(tx);
  }

  #connect(node: SimNode, env: Env): Coordinator<Transaction> {
    const isLost = (): boolean => this.world.nowMs < FAULTS_UNTIL_MS && this.#dice.below(40) === 0;
    const link = new LossyLink(env, this.#server, isLost, () => 1 + this.#dice.below(15));
    const run = async <T>(work: (tx: Transaction) => Promise<T>): Promise<T> => {
      const tx = new Transaction();
      this.#open.set(tx, node);
      try {
        const result = await work(tx);
        await link.ask(async () => this.#store.end(tx, 'committed'));
        return result;
      } finally {
        this.#close(tx);
      }
    };
    const backend = { ...link.before(this.#backend), transactions: { run } } as unknown as Backend<Transaction>;
    return new Coordinator(backend, env, undefined, { onWarning() {} });
  }

  async #main(node: SimNode, env: Env): Promise<void> {
    const shared = this.#connect(node, env);
    const stream = shared.stream<number>('s', STREAM);
    const work = async (): Promise<void> => {
      await sleep(env, this.#dice.below(60));
      if (this.#dice.below(15) === 0) throw new Error('failed');
    };
    stream.consume('mail', (event) => work().then(() => this.#mailed.push(event)), CONSUME);
    for (const group of ['totals', 'replay'] as const)
      stream.consumeBatches(
        group,
        async (events, batch) => {
          const apply = (tx: Transaction): Promise<void> => {
            tx.onCommit = () => this.#onApplied(group, events, JSON.parse(tx.write!.write.value!).epoch);
            return work();
          };
          await batch.transaction(apply).catch((error) => {
            this.coverage.fenced += Number(error.code === 'lease-lost');
            throw error;
          });
        },
        CONSUME,
      );
    void this.#accounts.transact(shared, env, () => this.world.nowMs < FAULTS_UNTIL_MS);
    for (; this.world.nowMs < FAULTS_UNTIL_MS; await sleep(env, this.#dice.below(700))) void this.#produce(shared, env);
  }

  #onApplied(group: 'totals' | 'replay', events: readonly StreamEvent<number>[], epoch: string): void {
    if (this.#formerEpochs.has(epoch))
      this.#violations.push(`position ${events[0]!.position} was committed after a seek`);
    this.#applied[group].push(...events.map((event) => ({ event, epoch })));
  }

  async #produce(shared: Coordinator<Transaction>, env: Env): Promise<void> {
    const dice = this.#dice;
    const entries = Array.from({ length: 1 + dice.below(2) }, () => ({
      key: KEYS[dice.below(4)]!,
      body: ++this.#bodies,
    }));
    const [stream, bodies] = [shared.stream<number>('s', STREAM), entries.map(({ body }) => body)];
    const commit = (): void => void this.#committed.push(...bodies);
    for (const body of bodies) this.#predecessors.set(body, this.#committed.length);
    if (dice.below(3) === 0) {
      for (const body of bodies) this.#unknown.add(body);
      return stream.append(entries).then(commit, () => {});
    }
    const append = async (tx: Transaction): Promise<void> => {
      tx.onCommit = commit;
      await stream.append(entries, { tx });
      await sleep(env, dice.below(4) === 0 ? dice.below(2500) : 0);
      if (dice.below(5) === 0) throw new Error('roll back');
    };
    await shared.backend.transactions!.run(append).catch(() => {});
  }

  /** Seeks while the faults last. Then waits until every group has caught up, and checks the invariants. */
  async #operate(env: Env): Promise<void> {
    const shared = new Coordinator<never>(this.#backend, env);
    const stream = shared.stream<number>('s', STREAM);
    for (const group of ['mail', 'totals', 'replay']) await stream.seek(group, 'earliest');
    let from = 1;
    while (this.world.nowMs < FAULTS_UNTIL_MS) {
      await sleep(env, 500 + this.#dice.below(2500));
      await stream.pause('mail');
      await sleep(env, this.#dice.below(500));
      await stream.resume('mail');
      const { position, events } = (await stream.status())!;
      const to = position - this.#dice.below(events + 1) + 1;
      const former = this.#applied.replay.map(({ epoch }) => epoch);
      try {
        await stream.seek('replay', to, { skipUnhandled: true });
      } catch (error) {
        if ((error as { reason?: string }).reason === 'trimmed') continue;
        throw error;
      }
      for (const epoch of former) this.#formerEpochs.add(epoch);
      [from, this.coverage.seeks] = [to, this.coverage.seeks + 1];
    }
    const isBusy = async (): Promise<boolean> => {
      const groups = await stream.groups();
      // Five faults in a row can stop an innocent event.
      for (const { name, stopped } of groups) if (stopped > 0) await stream.redrive(name);
      return (
        this.world.nowMs < FAULTS_UNTIL_MS + 2 * TTL_MS || this.#open.size > 0 || groups.some(({ lag }) => lag > 0)
      );
    };
    while (await isBusy()) await sleep(env, 500);
    await this.#accounts.check(shared);
    const { position, events } = (await stream.status())!;
    Object.assign(this.coverage, { trimmed: position - events, lateCommits: this.#store.overtaken });
    const { records } = await this.#store.load('s', [{ set: 'header' }]);
    this.#check(
      position,
      from,
      JSON.parse(records[0]!.value).groups.find(({ name }: { name: string }) => name === 'replay').epoch,
    );
  }

  #check(head: number, replayFrom: number, replayEpoch: string): void {
    const totals = this.#applied.totals.map(({ event }) => event);
    const log = totals.toSorted((a, b) => a.position - b.position);
    const byKey = (events: readonly StreamEvent<number>[]): string[] =>
      KEYS.map((key) => events.flatMap((event) => (event.key === key ? [event.body] : [])).join());
    const positions = Array.from({ length: head }, (_, index) => index + 1);
    expect(
      log.map(({ position }) => position),
      'the projection has each position once',
    ).toEqual(positions);
    const positionOf = new Map(log.map(({ body, position }) => [body, position]));
    expect(
      this.#committed.filter((body) => !positionOf.has(body)),
      'committed events were skipped',
    ).toEqual([]);
    const expected = new Set([...this.#committed, ...this.#unknown]);
    expect([positionOf.size, log.filter(({ body }) => !expected.has(body))], 'only committed events, once').toEqual([
      head,
      [],
    ]);
    const overtakes = ({ body, position }: StreamEvent<number>): boolean =>
      this.#committed.slice(0, this.#predecessors.get(body)).some((earlier) => positionOf.get(earlier)! > position);
    expect(log.filter(overtakes), 'events overtook one that had committed').toEqual([]);
    expect(byKey(totals), 'the order of the projection').toEqual(byKey(log));
    const firstMails = [...new Map(this.#mailed.map((event) => [event.body, event])).values()];
    expect(byKey(firstMails), 'the order of first deliveries').toEqual(byKey(log));
    const replayed = this.#applied.replay.flatMap(({ event, epoch }) => (epoch === replayEpoch ? [event] : []));
    expect(byKey(replayed), 'the events after the last seek').toEqual(byKey(log.slice(replayFrom - 1)));
    expect(this.#violations, 'the fence of a seek').toEqual([]);
  }
}

/** Rejects with the seed if an invariant is broken. */
export async function runWithFaults(seed: bigint, bug?: Bug): Promise<Coverage> {
  const run = new Run(seed);
  try {
    await run.run(bug, seed % 2n === 0n);
    return run.coverage;
  } catch (cause) {
    throw new Error(`runWithFaults(${seed}n): ${(cause as Error).message}`, { cause });
  }
}
