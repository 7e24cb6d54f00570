/**
 * The registry, its gateways and its health checks under kills, crashes, pauses and network partitions.
 *
 * Safety: no node ever hides a healthy instance, reads include every acknowledged change, and an instance never appears
 * without its check. Liveness, after the faults end: statuses match the truth, one node checks, and a watcher that
 * moves between nodes has seen the last change. `LockContenders` adds the invariants of sessions.
 */
import { entriesOf, idsOf, type Reply, SimulatedCluster } from './cluster.fixture.ts';
import { LockContenders } from './sessions/contenders.fixture.ts';

const FAULTS_MS = 12_000;
const RECOVERY_MS = 14_000;
const STEP_MS = 1000;
const TCP_CHECK = (address: string) => ({ TCP: `${address}:80`, Interval: '2s', Timeout: '1s', Status: 'passing' });

class Run {
  readonly violations: string[] = [];
  reads = 0;
  readonly #cluster: SimulatedCluster;
  readonly #random;
  /** Acknowledged registrations for which no deregistration was sent, and acknowledged deregistrations. */
  readonly #present = new Set<string>();
  readonly #removed = new Set<string>();
  readonly #contenders: LockContenders;
  #watched: Reply | undefined;
  #watch: { readonly node: string } | undefined;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
    this.#random = cluster.world.stream('scenario');
    this.#contenders = new LockContenders(cluster, (what) => this.#expect(false, what));
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    const ttl = { TTL: '5s', Status: 'passing' };
    await cluster.register({ Name: 'steady', ID: 'probed', Address: '10.0.1.1', Check: TCP_CHECK('10.0.1.1') });
    await cluster.register({ Name: 'steady', ID: 'reporting', Address: '10.0.1.2', Check: ttl });
    await cluster.register({ Name: 'fickle', ID: 'flapping', Address: '10.0.2.1', Check: TCP_CHECK('10.0.2.1') });
    await cluster.register({ Name: 'fickle', ID: 'silent', Address: '10.0.2.2', Check: ttl });
    await cluster.run(100);
    for (let atMs = 0; atMs < FAULTS_MS + RECOVERY_MS; atMs += STEP_MS) {
      if (atMs < FAULTS_MS) this.#disturb(atMs);
      this.#observe();
      this.#contenders.step();
      await cluster.run(STEP_MS);
    }
    await this.#checkConvergence();
    await this.#contenders.checkRelease();
  }

  #expect(holds: boolean, what: string): void {
    if (!holds) this.violations.push(`at ${Math.round(this.#cluster.world.nowMs)} ms: ${what}`);
  }

  /** Sends a request to a running node, and passes on a successful response. */
  #send(line: string, body: unknown, then: (reply: Reply) => void, node?: string): void {
    const { running } = this.#cluster;
    if (running.length === 0) return;
    void this.#cluster.send(line, body, { node: node ?? this.#random.pick(running) }).then((reply) => {
      this.#expect(!reply.text.startsWith('internal error'), `${line} failed`);
      if (reply.status === 200) then(reply);
    });
  }

  #disturb(atMs: number): void {
    const [cluster, random] = [this.#cluster, this.#random];
    const id = `job-${atMs}`;
    const job = { Name: 'jobs', ID: id, Address: '10.0.3.1', Port: atMs, Check: { TTL: '1h' } };
    this.#send('PUT agent/service/register', job, () => this.#present.add(id));
    if (this.#present.size > 0 && random.chance(0.4)) {
      const leaving = random.pick([...this.#present]);
      this.#present.delete(leaving);
      this.#send(`PUT agent/service/deregister/${leaving}`, undefined, () => this.#removed.add(leaving));
    }
    if (random.chance(0.3)) cluster.health.set('10.0.2.1', random.pick(['passing', 'critical', 'silent'] as const));
    const { world } = cluster;
    if (random.chance(0.4)) world.at(world.nowMs + random.between(0, 50), 'a fault', () => this.#injectFault(atMs));
  }

  #injectFault(atMs: number): void {
    const [cluster, random] = [this.#cluster, this.#random];
    const { world, names } = cluster;
    const name = (random.chance(0.5) && cluster.checkers[0]) || random.pick(names);
    const node = world.node(name);
    const forMs = random.between(100, Math.min(8000, FAULTS_MS - atMs));
    const fault = random.pick(['kill', 'crash', 'pause', 'partition'] as const);
    if (!node.isRunning || node.isPaused) return;
    if (fault === 'pause') return node.pause(forMs);
    if (fault === 'partition') {
      const others = names.filter((other) => other !== name);
      const partition = world.net.partition([name], others);
      return void world.at(world.nowMs + forMs, 'the partition ends', () => partition[Symbol.dispose]());
    }
    node[fault]();
    if (this.#watch?.node === name) this.#watch = undefined;
    world.at(world.nowMs + forMs, 'a restart', () => cluster.start(name));
  }

  #observe(): void {
    const cluster = this.#cluster;
    for (const node of cluster.running) {
      this.#send('PUT agent/check/pass/service:reporting', undefined, () => {}, node);
      const { rcode, answers } = cluster.dig('steady.service.consul', 'A', { node });
      this.#expect(rcode === 'SERVFAIL' || answers.length === 2, `DNS on ${node}: ${rcode}, ${answers.length} answers`);
    }
    this.#send('GET health/service/steady?passing&stale', undefined, (reply) =>
      this.#expect(idsOf(reply).length === 2, `only these steady instances pass: ${idsOf(reply)}`),
    );
    const [present, removed] = [[...this.#present], [...this.#removed]];
    this.#send('GET health/service/jobs', undefined, (reply) => {
      const ids = idsOf(reply);
      this.reads += 1;
      for (const id of present) this.#expect(ids.includes(id) || !this.#present.has(id), `${id} is missing`);
      for (const id of removed) this.#expect(!ids.includes(id), `${id} has returned`);
      for (const { Checks } of entriesOf(reply)) this.#expect(Checks.length === 2, 'an instance has no check');
    });
    if (this.#watch === undefined) this.#watchJobs();
  }

  #watchJobs(): void {
    const { running } = this.#cluster;
    if (running.length === 0) return;
    const watch = { node: this.#random.pick(running) };
    const index = this.#watched?.index ?? 0;
    const mode = this.#random.pick(['stale', 'consistent']);
    this.#watch = watch;
    void this.#cluster.send(`GET health/service/jobs?${mode}&index=${index}`, undefined, watch).then((reply) => {
      if (this.#watch !== watch) return;
      this.#watch = undefined;
      if (reply.status !== 200) return;
      this.#expect(reply.index > index, `the index went from ${index} to ${reply.index}`);
      this.#watched = reply;
      this.#watchJobs();
    });
  }

  async #checkConvergence(): Promise<void> {
    const cluster = this.#cluster;
    const healthy = (cluster.health.get('10.0.2.1') ?? 'passing') === 'passing' ? 'flapping' : '';
    for (const node of cluster.names) {
      const passing = await cluster.passing('fickle', node);
      this.#expect(passing.join() === healthy, `${node} lists "${passing}" as passing, not "${healthy}"`);
    }
    this.#expect(cluster.checkers.length === 1, `the checkers are "${cluster.checkers}"`);
    const { text } = await cluster.ask('GET health/service/jobs');
    this.#expect(this.#watched?.text === text, 'the watcher missed a change');
  }
}

export async function runWithFaults(seed: bigint): Promise<Pick<Run, 'violations' | 'reads'>> {
  const run = new Run(await SimulatedCluster.start(3, seed));
  await run.run();
  return run;
}
