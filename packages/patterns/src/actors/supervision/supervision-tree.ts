/**
 * A tree of supervisors, run as one state machine. Failures are handled as close to the leaves as possible. A
 * supervisor that gives up counts as a failed child of its parent, and restarts with fresh counters.
 *
 * Effects concern only leaves, identified by a path such as `root/database/pool`. They start depth first and stop in
 * reverse order. Pure. O(depth · children) per input.
 */
import { assert, Instant } from '../../base/index.ts';
import type {
  ChildEvent,
  ChildSpec,
  DownReason,
  SupervisorEffect,
  SupervisorInput,
  SupervisorOptions,
} from './supervision-types.ts';
import { Supervisor } from './supervisor.ts';

/**
 * A leaf, or a supervisor if `supervises` is set. Stopping a supervisor has no timeout, because its leaves have their
 * own.
 */
export interface TreeSpec extends ChildSpec {
  readonly supervises?: Omit<SupervisorOptions, 'children' | 'random'> & { readonly children: readonly TreeSpec[] };
}

export type TreeInput =
  { readonly kind: 'start' | 'stop' | 'tick' } | (ChildEvent & { readonly path: string; readonly generation: number });

/** Like `SupervisorEffect`, but only for leaves. `up` and `down` refer to the root. */
export type TreeEffect =
  | {
      readonly kind: 'start' | 'stop' | 'kill' | 'resume';
      readonly path: string;
      /** Never used twice for one path. */
      readonly generation: number;
    }
  | { readonly kind: 'ended'; readonly path: string }
  | { readonly kind: 'up' }
  | { readonly kind: 'down'; readonly reason: DownReason };

interface Branch {
  readonly path: string;
  readonly specs: ReadonlyMap<string, TreeSpec>;
  readonly supervisor: Supervisor;
  /** Identifies this run of the supervisor, unique within the tree. */
  readonly run: number;
  /** Its generation as a child of its parent. */
  readonly generation: number;
  readonly parent: Branch | undefined;
}

/** A leaf's generation is encoded as run · GENERATIONS_MAX + its generation within that run of its supervisor. */
const GENERATIONS_MAX = 2 ** 26;

/** A tree of supervisors, run as one state machine. */
export class SupervisionTree {
  readonly #root: TreeSpec;
  readonly #random: () => number;
  /** The supervisors that run, by path. */
  readonly #branches = new Map<string, Branch>();
  /** Inputs not yet delivered. They are queued so that supervisor steps never nest. */
  readonly #pending: [Branch, SupervisorInput][] = [];
  #runs = 0;

  /** `random` is for jitter, if any supervisor has a back-off. */
  constructor(root: TreeSpec, random: () => number = () => 0) {
    assert(root.supervises !== undefined, 'the root of a tree must be a supervisor');
    this.#root = root;
    this.#random = random;
    checkIds(root);
  }

  get deadline(): Instant | undefined {
    let earliest = Number.POSITIVE_INFINITY;
    for (const { supervisor } of this.#branches.values())
      earliest = Math.min(earliest, supervisor.deadline ?? Number.POSITIVE_INFINITY);
    return earliest === Number.POSITIVE_INFINITY ? undefined : Instant.of(earliest);
  }

  step(input: TreeInput, now: Instant, out: TreeEffect[]): void {
    const root = this.#branches.get(this.#root.id);
    switch (input.kind) {
      case 'start':
        assert(this.#runs === 0, 'the tree has already been started');
        this.#grow(this.#root, this.#root.id, 0, undefined);
        break;
      case 'stop':
        if (root !== undefined) this.#pending.push([root, { kind: 'stop' }]);
        break;
      case 'tick':
        for (const branch of this.#branches.values())
          if ((branch.supervisor.deadline ?? Number.POSITIVE_INFINITY) <= now)
            this.#pending.push([branch, { kind: 'tick' }]);
        break;
      default:
        this.#hear(input);
    }
    for (let next = this.#pending.shift(); next !== undefined; next = this.#pending.shift())
      this.#feed(next[0], next[1], now, out);
  }

  #hear(input: ChildEvent & { readonly path: string; readonly generation: number }): void {
    const { path, generation, ...news } = input;
    const cut = path.lastIndexOf('/');
    const branch = this.#branches.get(path.slice(0, cut));
    // Ignore events from a leaf of an earlier run of the supervisor.
    if (branch?.run === Math.floor(generation / GENERATIONS_MAX))
      this.#pending.push([branch, { ...news, child: path.slice(cut + 1), generation: generation % GENERATIONS_MAX }]);
  }

  #grow(spec: TreeSpec, path: string, generation: number, parent: Branch | undefined): void {
    const { children, ...options } = spec.supervises!;
    const supervisor = new Supervisor({
      ...options,
      random: this.#random,
      children: children.map((child): ChildSpec => {
        return child.supervises === undefined ? child : { ...child, stop: { kind: 'wait' } };
      }),
    });
    const specs = new Map(children.map((child) => [child.id, child]));
    this.#runs += 1;
    const branch: Branch = { path, specs, supervisor, run: this.#runs, generation, parent };
    this.#branches.set(path, branch);
    this.#pending.push([branch, { kind: 'start' }]);
  }

  #feed(branch: Branch, input: SupervisorInput, now: Instant, out: TreeEffect[]): void {
    const effects: SupervisorEffect[] = [];
    branch.supervisor.step(input, now, effects);
    for (const effect of effects)
      if (effect.kind === 'up' || effect.kind === 'down') this.#report(branch, effect, out);
      else this.#carry(branch, effect, out);
  }

  #carry(branch: Branch, effect: Exclude<SupervisorEffect, { kind: 'up' | 'down' }>, out: TreeEffect[]): void {
    const path = `${branch.path}/${effect.child}`;
    if (effect.kind === 'ended' || effect.kind === 'not-added') return void out.push({ kind: 'ended', path });
    const spec = branch.specs.get(effect.child)!;
    if (spec.supervises === undefined) {
      assert(effect.generation < GENERATIONS_MAX, 'a supervisor cannot start its children 2^26 times or more');
      const generation = branch.run * GENERATIONS_MAX + effect.generation;
      out.push({ kind: effect.kind, path, generation });
      return;
    }
    if (effect.kind === 'start') return this.#grow(spec, path, effect.generation, branch);
    // A child supervisor that has just terminated by itself has already reported it.
    const child = this.#branches.get(path);
    if (child !== undefined) this.#pending.push([child, { kind: 'stop' }]);
  }

  #report(branch: Branch, effect: SupervisorEffect & { kind: 'up' | 'down' }, out: TreeEffect[]): void {
    const { parent, path, generation } = branch;
    if (effect.kind === 'down') this.#branches.delete(path);
    if (parent === undefined)
      return void out.push(effect.kind === 'up' ? effect : { kind: 'down', reason: effect.reason });
    const child = { child: path.slice(parent.path.length + 1), generation };
    if (effect.kind === 'up') this.#pending.push([parent, { kind: 'started', ...child }]);
    else if (effect.reason === 'start-failed') this.#pending.push([parent, { kind: 'start-failed', ...child }]);
    else
      this.#pending.push([
        parent,
        { kind: 'exited', how: effect.reason === 'stopped' ? 'shutdown' : 'error', ...child },
      ]);
  }
}

function checkIds(spec: TreeSpec): void {
  assert(!spec.id.includes('/'), `an id must not contain a slash: ${spec.id}`);
  for (const child of spec.supervises?.children ?? []) checkIds(child);
}
