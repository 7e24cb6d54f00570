/** The geometry of the diagram: nodes on a ring, and messages between them. */
import { LOST_MS, type RecordedMessage } from '../record/recording.ts';

export const WIDTH = 640;
export const HEIGHT = 560;
export const NODE_RADIUS = 42;

const RING_RADIUS = 200;
/** Sideways offset of messages, so that those in opposite directions do not overlap. */
const ASIDE = 7;
/** A lost or delayed message stops at this fraction of its path. */
const WAITING_SHARE = 0.5;
/** The animation time for the moving part of a lost or delayed message. */
const WAY_MS = 40;
/** A message that takes longer than this is drawn as delayed. */
const HELD_UP_MS = 3 * WAY_MS;

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** Positions the nodes clockwise on a ring, starting at the top. */
export function positionsOf(names: readonly string[]): ReadonlyMap<string, Point> {
  const centre = { x: WIDTH / 2, y: HEIGHT / 2 };
  if (names.length === 1) return new Map([[names[0]!, centre]]);
  return new Map(
    names.map((name, i) => {
      const angle = (2 * Math.PI * i) / names.length - Math.PI / 2;
      return [name, { x: centre.x + RING_RADIUS * Math.cos(angle), y: centre.y + RING_RADIUS * Math.sin(angle) }];
    }),
  );
}

/** Returns the fraction of its path that a message has covered at `atMs`, from 0 to 1. */
export function progressOf({ sent, endMs, fate }: RecordedMessage, atMs: number): number {
  const goneMs = atMs - sent.atMs;
  const wholeMs = endMs - sent.atMs;
  if (fate === 'received' && wholeMs <= HELD_UP_MS) return goneMs / wholeMs;
  const leftMs = endMs - atMs;
  if (fate === 'received' && leftMs < WAY_MS) return 1 - WAITING_SHARE * (leftMs / WAY_MS);
  return WAITING_SHARE * Math.min(1, goneMs / WAY_MS);
}

/**
 * Returns the opacity of a lost or delayed message, fading from 1 to 0, or undefined for other messages. It does not
 * depend on the message's eventual fate.
 */
export function lostOpacityOf({ sent, endMs, fate }: RecordedMessage, atMs: number): number | undefined {
  const goneMs = atMs - sent.atMs;
  if (goneMs <= HELD_UP_MS || (fate === 'received' && endMs - atMs < WAY_MS)) return undefined;
  return Math.max(0, (LOST_MS - goneMs) / (LOST_MS - HELD_UP_MS));
}

/** Returns the point at `share` of the path between the edges of two nodes, offset to the right. */
export function pointOnPath(from: Point, to: Point, share: number): Point {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const length = Math.hypot(dx, dy) || 1;
  const along = NODE_RADIUS + share * (length - 2 * NODE_RADIUS);
  return {
    x: from.x + (dx * along - dy * ASIDE) / length,
    y: from.y + (dy * along + dx * ASIDE) / length,
  };
}

/** Returns the SVG path of a clockwise arc around the origin, starting at the top. `share` is from 0 to 1. */
export function arc(radius: number, share: number): string {
  const angle = 2 * Math.PI * Math.min(0.9999, Math.max(0, share));
  const [x, y] = [radius * Math.sin(angle), -radius * Math.cos(angle)];
  return `M 0 ${-radius} A ${radius} ${radius} 0 ${share > 0.5 ? 1 : 0} 1 ${x.toFixed(2)} ${y.toFixed(2)}`;
}
