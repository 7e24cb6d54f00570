import type { RaftKernel } from '@quorate/cluster/raft';
import { Instant } from '@quorate/patterns/base';
import {
  type Configuration,
  type Entry,
  NodeId,
  type RaftEffect,
  type RaftRestart,
} from '@quorate/patterns/consensus/raft';
import { describe, expect, test } from 'vitest';
import { RaftWitness } from './raft-witness.ts';
import { TestHistory } from './test-history.fixture.ts';

const TRIO: Configuration = { voters: [1, 2, 3].map(NodeId.of), outgoing: [], learners: [], learnersNext: [] };
const MARK = { index: 0, term: 0, configuration: TRIO };
const FRESH: RaftRestart = {
  state: { term: 0, vote: undefined },
  mark: MARK,
  entries: [],
  applied: 0,
  damaged: false,
};
const NOW = Instant.of(0);

const entry = (index: number, term: number, data = term): Entry => ({
  kind: 'data',
  index,
  term,
  data: Uint8Array.of(data),
});

/** A fake Raft kernel that emits whatever effects the test requests, valid or not. */
class FakeKernel {
  readonly #kernel: RaftKernel;
  readonly #effects: RaftEffect[] = [];
  readonly #status: { readonly configuration: Configuration; term: number };
  #ticket = 0;

  constructor(witness: RaftWitness, id: number, restart: RaftRestart = FRESH) {
    this.#status = { configuration: restart.mark.configuration, term: 1 };
    const puppet = {
      deadline: undefined,
      status: this.#status,
      step: (_input: unknown, _now: unknown, out: RaftEffect[]) => out.push(...this.#effects.splice(0)),
    };
    this.#kernel = witness.watch(`n${id}`, NodeId.of(id), restart, puppet as unknown as RaftKernel);
  }

  does(...effects: readonly RaftEffect[]): void {
    this.#effects.push(...effects);
    this.#kernel.step({ kind: 'tick' }, NOW, []);
  }

  writes(...entries: readonly Entry[]): void {
    this.#ticket += 1;
    this.does({ kind: 'persist', ticket: this.#ticket, state: undefined, entries });
  }

  syncs(): void {
    this.#kernel.step({ kind: 'persisted', ticket: this.#ticket }, NOW, []);
  }

  stores(...entries: readonly Entry[]): void {
    this.writes(...entries);
    this.syncs();
  }

  commits(...entries: readonly Entry[]): void {
    this.does({ kind: 'commit', entries });
  }

  leads(term: number): void {
    this.#status.term = term;
    this.does({ kind: 'role', role: 'leader', term, leader: undefined });
  }

  follows(term: number): void {
    this.#status.term = term;
  }

  installs(index: number, term: number): void {
    this.#ticket += 1;
    const mark = { index, term, configuration: TRIO };
    this.does({ kind: 'restore', ticket: this.#ticket, state: undefined, mark });
  }
}

interface Trio {
  readonly history: TestHistory;
  readonly witness: RaftWitness;
  readonly marks: string[];
  readonly a: FakeKernel;
  readonly b: FakeKernel;
  readonly c: FakeKernel;
}

function trio(): Trio {
  const history = new TestHistory();
  const marks: string[] = [];
  const witness = new RaftWitness(history.violations, { committed: () => {}, mark: (name) => void marks.push(name) });
  const [a, b, c] = [1, 2, 3].map((id) => new FakeKernel(witness, id)) as [FakeKernel, FakeKernel, FakeKernel];
  return { history, witness, marks, a, b, c };
}

describe('election safety', () => {
  test('holds when each term has one leader', () => {
    const { history, a, b } = trio();
    a.leads(1);
    b.leads(2);
    a.leads(3);
    expect(history.found).toEqual([]);
  });

  test('is violated by two leaders in one term', () => {
    const { history, a, b } = trio();
    a.leads(1);
    b.leads(1);
    expect(history.found).toEqual(['election-safety']);
  });
});

describe('log matching', () => {
  test('holds when entries of the same index and term are the same', () => {
    const { history, a, b } = trio();
    for (const node of [a, b]) node.stores(entry(1, 1), entry(2, 1));
    a.stores(entry(3, 1));
    b.stores(entry(3, 2));
    expect(history.found).toEqual([]);
  });

  test('is violated by different data', () => {
    const { history, a, b } = trio();
    a.stores(entry(1, 1, 7));
    b.stores(entry(1, 1, 8));
    expect(history.found).toEqual(['log-matching']);
  });

  test('is violated by data modified in place, even if all copies changed', () => {
    const { history, a, b } = trio();
    const shared = Uint8Array.of(7);
    a.stores({ kind: 'data', index: 1, term: 1, data: shared });
    shared[0] = 8;
    b.stores({ kind: 'data', index: 1, term: 1, data: shared });
    expect(history.found).toEqual(['log-matching']);
  });

  test('is violated by a different preceding entry', () => {
    const { history, a, b } = trio();
    a.stores(entry(1, 1), entry(2, 3));
    b.stores(entry(1, 2), entry(2, 3));
    expect(history.found).toEqual(['log-matching']);
  });
});

describe('leader completeness', () => {
  /** Entry 1 is committed by a and b. */
  function committed(): Trio {
    const nodes = trio();
    for (const node of [nodes.a, nodes.b]) node.stores(entry(1, 1));
    nodes.a.commits(entry(1, 1));
    return nodes;
  }

  test('holds when a later leader has all committed entries', () => {
    const { history, b } = committed();
    b.leads(2);
    expect(history.found).toEqual([]);
  });

  test('holds when the entries are in a snapshot', () => {
    const { history, c } = committed();
    c.installs(1, 1);
    c.syncs();
    c.leads(2);
    expect(history.found).toEqual([]);
  });

  test('does not apply to a leader of a term before the commit', () => {
    const { history, a, b, c } = trio();
    for (const node of [a, b]) node.stores(entry(1, 1));
    a.leads(4);
    a.commits(entry(1, 1));
    c.leads(3);
    expect(history.found).toEqual([]);
    c.leads(5);
    expect(history.found).toEqual(['leader-completeness']);
  });

  test('is violated by a leader that lacks a committed entry', () => {
    const { history, c } = committed();
    c.leads(2);
    expect(history.found).toEqual(['leader-completeness']);
  });

  test.each<[string, (nodes: Trio) => FakeKernel]>([
    [
      'truncated it',
      ({ b }) => {
        b.stores(entry(1, 3));
        return b;
      },
    ],
    ['lost it in a restart', ({ witness }) => new FakeKernel(witness, 2)],
    [
      'was rolled back by a snapshot',
      ({ b }) => {
        b.installs(0, 0);
        return b;
      },
    ],
  ])('is violated by a re-elected leader that had the entry and %s', (_, lose) => {
    const nodes = committed();
    nodes.b.leads(2);
    expect(nodes.history.found).toEqual([]);
    lose(nodes).leads(4);
    expect(nodes.history.found).toContain('leader-completeness');
  });
});

describe('state-machine safety', () => {
  test('holds when all nodes commit the same entries in order', () => {
    const { history, witness, a, b } = trio();
    for (const node of [a, b]) node.stores(entry(1, 1), entry(2, 1));
    a.commits(entry(1, 1), entry(2, 1));
    b.commits(entry(1, 1));
    expect(history.found).toEqual([]);
    expect(witness.commitIndex).toBe(2);
  });

  test('is violated by a different entry at a committed index', () => {
    const { history, a, b, c } = trio();
    for (const node of [a, b]) node.stores(entry(1, 1));
    a.commits(entry(1, 1));
    c.stores(entry(1, 2));
    c.commits(entry(1, 2));
    expect(history.found).toEqual(['state-machine-safety']);
  });

  test('is violated by a gap', () => {
    const { history, a, b } = trio();
    for (const node of [a, b]) node.stores(entry(1, 1), entry(2, 1));
    a.commits(entry(2, 1));
    expect(history.found).toEqual(['state-machine-safety']);
  });
});

describe('a committed entry', () => {
  test('must be durable on a majority', () => {
    const { history, a, b } = trio();
    a.writes(entry(1, 1));
    b.writes(entry(1, 1));
    b.syncs();
    a.commits(entry(1, 1));
    expect(history.found).toEqual(['durable-on-quorum', 'commit-is-safe']);
  });

  test('may be durable on a majority that excludes the leader', () => {
    const { history, a, b, c } = trio();
    a.writes(entry(1, 1));
    b.stores(entry(1, 1));
    c.stores(entry(1, 1));
    a.commits(entry(1, 1));
    expect(history.found).toEqual([]);
  });

  test('must be durable on both majorities during a membership change', () => {
    const { history, a, b } = trio();
    const joint = { voters: [1, 2].map(NodeId.of), outgoing: [1, 3, 4].map(NodeId.of), learners: [], learnersNext: [] };
    for (const node of [a, b]) node.stores(entry(1, 1));
    a.does({ kind: 'configuration', configuration: joint, committed: false });
    a.commits(entry(1, 1));
    expect(history.found).toContain('durable-on-quorum');
  });

  test('must not be truncated', () => {
    const { history, a, b } = trio();
    for (const node of [a, b]) node.stores(entry(1, 1), entry(2, 1));
    a.commits(entry(1, 1), entry(2, 1));
    b.stores(entry(2, 2));
    expect(history.found).toEqual(['committed-stays']);
  });

  test('may be truncated by a follower of an earlier-term leader that delayed votes elected', () => {
    const { history, a, b, c } = trio();
    for (const node of [a, b, c]) node.stores(entry(1, 1), entry(2, 1));
    a.leads(3);
    a.commits(entry(1, 1), entry(2, 1));
    // b still believes that the term is 2. The two entries were committed using the other nodes' copies.
    b.follows(2);
    b.stores(entry(2, 2));
    expect(history.found).toEqual([]);
    c.follows(3);
    c.stores(entry(2, 2));
    expect(history.found).toEqual(['committed-stays']);
  });

  test('may be rewritten unchanged', () => {
    const { history, a, b } = trio();
    for (const node of [a, b]) node.stores(entry(1, 1), entry(2, 1));
    a.commits(entry(1, 1));
    b.stores(entry(1, 1), entry(2, 1));
    expect(history.found).toEqual([]);
  });

  test('must not be replaceable by a candidate that lacks it (section 5.4.2, figure 8)', () => {
    const { history, a, b, c } = trio();
    // c has an entry from term 3. a commits one from term 2 by counting replicas, although c could overwrite it.
    a.stores(entry(1, 1), entry(2, 2));
    b.stores(entry(1, 1), entry(2, 2));
    c.stores(entry(1, 1), entry(2, 3));
    a.commits(entry(1, 1), entry(2, 2));
    expect(history.found).toEqual(['commit-is-safe']);
  });

  test('is safe once an entry of the current term follows it on a majority', () => {
    const { history, a, b, c } = trio();
    a.stores(entry(1, 1), entry(2, 2), entry(3, 4));
    b.stores(entry(1, 1), entry(2, 2), entry(3, 4));
    c.stores(entry(1, 1), entry(2, 3));
    a.commits(entry(1, 1), entry(2, 2), entry(3, 4));
    expect(history.found).toEqual([]);
  });

  test('determines the configuration', () => {
    const { witness, a, b } = trio();
    const configuration = { ...TRIO, learners: [NodeId.of(4)] };
    const change: Entry = { kind: 'configuration', index: 1, term: 1, configuration };
    for (const node of [a, b]) node.stores(change);
    expect(witness.configuration).toBeUndefined();
    a.commits(change);
    expect(witness.configuration).toEqual(configuration);
  });
});

test('a restart loses unsynced entries', () => {
  const { history, witness, a, c } = trio();
  a.stores(entry(1, 1));
  c.writes(entry(1, 1));
  new FakeKernel(witness, 3);
  a.commits(entry(1, 1));
  expect(history.found).toContain('durable-on-quorum');
});

describe('a node that may have lost data', () => {
  const DAMAGED: RaftRestart = { ...FRESH, damaged: true };

  test('counts as healthy once its repair is durable', () => {
    const { witness } = trio();
    const node = new FakeKernel(witness, 3, DAMAGED);
    node.stores(entry(1, 1));
    expect(witness.isRecovered('n3')).toBe(false);
    node.does({ kind: 'repaired' });
    expect(witness.isRecovered('n3')).toBe(false);
    node.writes(entry(2, 1));
    expect(witness.isRecovered('n3')).toBe(false);
    node.syncs();
    expect(witness.isRecovered('n3')).toBe(true);
  });

  test('does not count as healthy if it restarts before its repair is durable', () => {
    const { witness } = trio();
    new FakeKernel(witness, 3, DAMAGED).does({ kind: 'repaired' });
    new FakeKernel(witness, 3, DAMAGED).stores(entry(1, 1));
    expect(witness.isRecovered('n3')).toBe(false);
    expect([1, 2].map((id) => witness.isRecovered(`n${id}`))).toEqual([true, true]);
    expect(witness.startsOf('n3')).toBe(3);
  });
});
