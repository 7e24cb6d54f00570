import type { SentMessage } from '@quorate/scenarios/core';
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import type { RecordedMessage } from '../record/recording.ts';
import { HEIGHT, lostOpacityOf, type Point, pointOnPath, progressOf, WIDTH } from './geometry.ts';

interface Scene {
  readonly messages: readonly RecordedMessage[];
  readonly nowMs: number;
  readonly places: ReadonlyMap<string, Point>;
}

/**
 * Draws the messages in flight. Hundreds may move in each frame, and a canvas does that at a fifth of the cost of SVG
 * elements.
 */
export function Messages(scene: Scene): JSX.Element {
  const canvas = useRef<HTMLCanvasElement>(null);
  const shown = useRef(scene);
  const palette = useRef<Palette>(undefined);
  shown.current = scene;
  const draw = (): void => {
    // The resize observer can still fire after the canvas has been unmounted.
    if (canvas.current !== null && palette.current !== undefined)
      drawOn(canvas.current, palette.current, shown.current);
  };
  useLayoutEffect(draw);
  useEffect(() => {
    const element = canvas.current;
    if (element === null) return undefined;
    const look = (): void => {
      palette.current = paletteOf(element);
      // Resizing clears the canvas, so redraw it.
      element.width = Math.round(element.clientWidth * devicePixelRatio);
      element.height = Math.round((element.width * HEIGHT) / WIDTH);
      draw();
    };
    const size = new ResizeObserver(look);
    size.observe(element);
    const scheme = matchMedia('(prefers-color-scheme: dark)');
    scheme.addEventListener('change', look);
    return () => {
      size.disconnect();
      scheme.removeEventListener('change', look);
    };
  }, []);
  return <canvas ref={canvas} class="messages" />;
}

type Look = 'heartbeat' | 'entries' | 'vote' | 'answer' | 'lost';
type Palette = Readonly<Record<Look | 'inside', string>>;

const RADIUS: Readonly<Record<Look, number>> = { heartbeat: 5, entries: 8, vote: 8, answer: 5, lost: 5 };
const OPACITY: Readonly<Record<Look, number>> = { heartbeat: 0.6, entries: 1, vote: 1, answer: 1, lost: 0.7 };

/** Reads the current colour scheme's colours from the style sheet. */
function paletteOf(element: Element): Palette {
  const style = getComputedStyle(element);
  const colour = (name: string): string => style.getPropertyValue(name).trim();
  return {
    heartbeat: colour('--leader'),
    entries: colour('--leader'),
    vote: colour('--vote'),
    answer: colour('--answer'),
    lost: colour('--trouble'),
    inside: colour('--card'),
  };
}

function drawOn(canvas: HTMLCanvasElement, palette: Palette, { messages, nowMs, places }: Scene): void {
  const context = canvas.getContext('2d')!;
  const scale = canvas.width / WIDTH;
  context.setTransform(scale, 0, 0, scale, 0, 0);
  context.clearRect(0, 0, WIDTH, HEIGHT);
  for (const recorded of messages) {
    const { from, to, message } = recorded.sent;
    const [start, end] = [places.get(from), places.get(to)];
    if (start === undefined || end === undefined) continue;
    const { x, y } = pointOnPath(start, end, progressOf(recorded, nowMs));
    const left = lostOpacityOf(recorded, nowMs);
    const sent = lookOf(message);
    const look = left === undefined ? sent : 'lost';
    context.beginPath();
    context.arc(x, y, RADIUS[sent], 0, 2 * Math.PI);
    context.globalAlpha = OPACITY[look] * (left ?? 1);
    context.fillStyle = look === 'answer' ? palette.inside : palette[look];
    context.fill();
    if (look !== 'answer') continue;
    context.strokeStyle = palette.answer;
    context.lineWidth = 2;
    context.stroke();
  }
}

function lookOf({ kind, entries = 0 }: SentMessage['message']): Exclude<Look, 'lost'> {
  switch (kind) {
    case 'append-request':
      return entries > 0 ? 'entries' : 'heartbeat';
    case 'vote-request':
    case 'timeout-now':
      return 'vote';
    case 'heartbeat':
      return 'heartbeat';
    default:
      return 'answer';
  }
}
