/**
 * A dot uniquely identifies a write as the n-th write of an actor (Almeida, Baquero, Gonçalves, Preguiça, Fonte,
 * "Scalable and Accurate Causality Tracking for Eventually Consistent Stores", DAIS 2014).
 *
 * An actor is a node *and an epoch*. A node that has lost its disk or was restored from a backup may not know its last
 * counter. If it continued as the same actor, it would reuse a dot, and merges would silently drop the new write as
 * already seen. A new epoch makes it a different actor. `DotSource` defines when a new epoch is required.
 */
import { assert, type Brand } from '../base/index.ts';

/** An actor id of the form `node~epoch`, compared as a string. */
export type ActorId = Brand<string, 'ActorId'>;

const SEPARATOR = '~';

export const ActorId: {
  /** Creates an actor id. `epoch` must be a non-negative safe integer that this node never reuses. */
  of(node: string, epoch: number): ActorId;
  node(actor: ActorId): string;
  epoch(actor: ActorId): number;
} = {
  of: (node, epoch) => {
    assert(Number.isSafeInteger(epoch) && epoch >= 0, 'an epoch must be a safe integer that is not negative');
    return `${node}${SEPARATOR}${epoch}` as ActorId;
  },
  node: (actor) => actor.slice(0, actor.lastIndexOf(SEPARATOR)),
  epoch: (actor) => Number(actor.slice(actor.lastIndexOf(SEPARATOR) + 1)),
};

/** The `counter`-th write of `actor`, counting from 1. */
export interface Dot {
  readonly actor: string;
  readonly counter: number;
}
