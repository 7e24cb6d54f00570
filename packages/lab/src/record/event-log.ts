/** Turns a run's observations into an event log that a beginner can follow. */
import type { CoreObservation, SeenNode } from '@quorate/scenarios/core';

export interface LogLine {
  readonly atMs: number;
  readonly text: string;
  /** The event's category, which determines its colour. */
  readonly about: 'leader' | 'election' | 'trouble' | 'repair' | 'clients' | 'verdict';
  readonly node: string | undefined;
  /** For an event about the quorum: whether the remaining nodes form one. */
  readonly isMajority?: boolean;
  /** For an election: how long the cluster had been without an effective leader. */
  readonly leaderlessMs?: number | undefined;
}

/** Consumes observations in order, and collects the notable events. */
export class EventLog {
  readonly lines: LogLine[] = [];
  readonly #last = new Map<string, SeenNode>();
  readonly #closed = new Map<string, Set<string>>();
  readonly #cutOff = new Set<string>();
  /** Nodes that are down or paused. */
  readonly #away = new Set<string>();
  readonly #paused = new Set<string>();
  /**
   * Nodes whose process died while the machine stayed up. The operating system closes their connections, which peers
   * notice immediately.
   */
  readonly #closedConnections = new Set<string>();
  #areTooFew = false;
  readonly #asked = new Map<number, number>();
  readonly #nodes: readonly string[];
  #leader: string | undefined;
  /** Since when the cluster has had no effective leader. */
  #leaderlessMs: number | undefined = 0;
  #waitsForAnswer = false;
  /** The time of the last successful response or, before there is one, of the first request. */
  #answeredMs: number | undefined;

  constructor(nodes: readonly string[]) {
    this.#nodes = nodes;
  }

  handle(observation: CoreObservation): void {
    switch (observation.kind) {
      case 'node':
        this.#node(observation);
        return;
      case 'process':
        this.#process(observation);
        this.#checkQuorum(observation.atMs);
        return;
      case 'link':
        this.#link(observation);
        this.#checkQuorum(observation.atMs);
        return;
      case 'call':
        this.#asked.set(observation.id, observation.atMs);
        this.#answeredMs ??= observation.atMs;
        return;
      case 'return':
        this.#answered(observation);
        return;
      case 'healed':
        this.#say(
          observation.atMs,
          'repair',
          'All faults are healed. The cluster must now recover, and every response is checked.',
        );
        return;
      case 'fault':
        if (observation.fault.kind === 'new-disk' && observation.phase === 'begins')
          for (const node of observation.fault.nodes)
            this.#say(observation.atMs, 'trouble', `${node} gets a new, empty disk.`, node);
        return;
      case 'violation':
        this.#say(observation.atMs, 'verdict', `An invariant is violated (${observation.check}): ${observation.what}`);
        return;
      default:
        return;
    }
  }

  #node(seen: SeenNode): void {
    const { node, role, term, atMs } = seen;
    const last = this.#last.get(node);
    this.#last.set(node, seen);
    if (last?.role === role && last.term === term) return;
    if (role === 'pre-candidate' && last?.role !== role) {
      const why = last?.leader === undefined ? 'has no leader' : this.#noLongerHears(node, last.leader);
      this.#say(atMs, 'election', `${node} ${why}, and starts a pre-vote.`, node);
    } else if (role === 'candidate') {
      this.#say(atMs, 'election', `${node} becomes a candidate in term ${term}.`, node);
    } else if (role === 'leader' && last?.role !== 'leader') {
      this.#leads(seen);
    } else if (role === 'follower' && last?.role === 'leader') {
      const why = seen.term > last.term ? `it has learned of term ${seen.term}` : 'it has lost contact with the quorum';
      this.#say(atMs, 'trouble', `${node} steps down: ${why}.`, node);
      if (this.#leader === node) this.#nobodyLeads(atMs);
    }
  }

  /** Describes how a follower lost its leader, which explains how long it took to notice. */
  #noLongerHears(node: string, leader: string): string {
    const isCut = this.#cutOff.has(node) || this.#cutOff.has(leader);
    let why = '';
    if (isCut || this.#away.has(leader)) why = ' (its election timeout expired)';
    if (!isCut && this.#closedConnections.has(leader))
      why = ' (the connection closed, which shortens the election timeout)';
    return `gets no heartbeat from ${leader}${why}`;
  }

  #leads({ node, term, atMs }: SeenNode): void {
    const leaderlessMs = this.#leaderlessMs === undefined ? undefined : atMs - this.#leaderlessMs;
    const after = leaderlessMs === undefined ? '' : ` The cluster had no leader for ${seconds(leaderlessMs)}.`;
    const majority = Math.floor(this.#nodes.length / 2) + 1;
    const votes = this.#nodes.length === 1 ? '' : ` At least ${majority} of ${this.#nodes.length} nodes voted for it.`;
    this.#say(atMs, 'leader', `${node} is elected leader in term ${term}.${votes}${after}`, node, { leaderlessMs });
    this.#leader = node;
    this.#leaderlessMs = undefined;
    this.#waitsForAnswer = true;
  }

  #nobodyLeads(atMs: number): void {
    this.#leader = undefined;
    this.#leaderlessMs ??= atMs;
  }

  #process({ node, state, atMs, why, reason }: Extract<CoreObservation, { kind: 'process' }>): void {
    if (!this.#nodes.includes(node)) return;
    const wasPaused = this.#paused.delete(node);
    if (state === 'paused' || state === 'asleep') this.#paused.add(node);
    if (state === 'running') this.#away.delete(node);
    else this.#away.add(node);
    if (state === 'down' && reason !== 'power-loss') this.#closedConnections.add(node);
    else this.#closedConnections.delete(node);
    const wasLeader = this.#leader === node;
    const role = wasLeader ? ', the leader,' : '';
    switch (state) {
      case 'down':
        this.#last.delete(node);
        this.#say(atMs, 'trouble', `${node}${role} ${reason === 'power-loss' ? 'loses power' : why}.`, node);
        if (wasLeader) this.#nobodyLeads(atMs);
        return;
      case 'paused':
      case 'asleep':
        this.#say(atMs, 'trouble', `${node}${role} is paused. The others cannot tell that from a failure.`, node);
        if (wasLeader) this.#nobodyLeads(atMs);
        return;
      case 'running':
        if (wasPaused) {
          this.#say(atMs, 'repair', `${node} resumes, unaware of the pause.`, node);
          if (this.#last.get(node)?.role === 'leader') this.#leader ??= node;
        } else if (atMs > 0) this.#say(atMs, 'repair', `${node} restarts and recovers from its disk.`, node);
        return;
    }
  }

  /** Reports when the quorum is lost or regained, which explains why no leader is elected in between. */
  #checkQuorum(atMs: number): void {
    const left = this.#nodes.filter((node) => !this.#away.has(node) && !this.#cutOff.has(node)).length;
    const areTooFew = left <= this.#nodes.length / 2;
    // At time 0 the nodes are still being started.
    if (areTooFew === this.#areTooFew || atMs === 0) return;
    this.#areTooFew = areTooFew;
    const all = this.#nodes.length;
    const who = `${left === 0 ? 'None' : areTooFew ? `Only ${left}` : left} of ${all} nodes`;
    const those =
      all === 1
        ? `The only node is ${left === 0 ? 'not ' : ''}running`
        : `${who} ${left < 2 ? 'is' : 'are'} running and connected`;
    const text = areTooFew
      ? `${those}. Writes need a quorum of ${Math.floor(all / 2) + 1}.`
      : `${those} again, which is a quorum.`;
    this.#say(atMs, areTooFew ? 'trouble' : 'repair', text, undefined, { isMajority: !areTooFew });
  }

  /** Reports only complete isolation. Partial partitions are visible in the diagram. */
  #link({ from, to, isOpen, atMs }: Extract<CoreObservation, { kind: 'link' }>): void {
    for (const [node, other] of [
      [from, `>${to}`],
      [to, `<${from}`],
    ] as const) {
      if (!this.#nodes.includes(node) || !this.#nodes.includes(other.slice(1))) continue;
      const closed = this.#closed.getOrInsertComputed(node, () => new Set());
      if (isOpen) closed.delete(other);
      else closed.add(other);
      const isCutOff = closed.size === 2 * (this.#nodes.length - 1);
      if (isCutOff && !this.#cutOff.has(node)) {
        this.#cutOff.add(node);
        const role = this.#leader === node ? ', the leader,' : '';
        this.#say(atMs, 'trouble', `${node}${role} is disconnected from all other nodes.`, node);
        if (this.#leader === node) this.#leaderlessMs ??= atMs;
      } else if (closed.size === 0 && this.#cutOff.delete(node)) {
        this.#say(atMs, 'repair', `${node} is reconnected.`, node);
      }
    }
  }

  #answered({ id, atMs, outcome }: Extract<CoreObservation, { kind: 'return' }>): void {
    const tookMs = atMs - (this.#asked.get(id) ?? atMs);
    this.#asked.delete(id);
    if (outcome === 'answered') {
      if (this.#waitsForAnswer && this.#leader !== undefined) {
        const again = this.lines.some(({ about }) => about === 'clients') ? ' again' : '';
        const silentMs = atMs - (this.#answeredMs ?? atMs);
        this.#say(atMs, 'clients', `Clients are served${again}, after ${seconds(silentMs)} without a response.`);
      }
      this.#waitsForAnswer = false;
      this.#answeredMs = atMs;
      // A successful response shows that a briefly paused or disconnected leader is effective again.
      if (this.#leader !== undefined && !this.#cutOff.has(this.#leader)) this.#leaderlessMs = undefined;
      return;
    }
    const known = outcome === 'refused' ? 'It had no effect' : 'Its outcome is unknown';
    this.#say(atMs, 'clients', `A request fails after ${seconds(tookMs)}. ${known}.`);
    this.#waitsForAnswer ||= outcome === 'unknown';
  }

  #say(atMs: number, about: LogLine['about'], text: string, node?: string, more?: Partial<LogLine>): void {
    this.lines.push({ atMs, about, text, node, ...more });
  }
}

function seconds(ms: number): string {
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`;
}
