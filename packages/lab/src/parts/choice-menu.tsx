import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { HEIGHT, type Point, WIDTH } from '../page/geometry.ts';

export interface Choice<K extends string> {
  readonly kind: K;
  readonly text: string;
  readonly means: string;
}

/** A pop-up menu of actions on a node in the diagram. Escape closes it. */
export function ChoiceMenu<K extends string>({
  name,
  choices,
  place,
  act,
  close,
}: {
  readonly name: string;
  readonly choices: readonly Choice<K>[];
  readonly place: Point;
  act(kind: K): void;
  close(): void;
}): JSX.Element {
  const menu = useRef<HTMLDivElement>(null);
  useEffect(() => menu.current?.querySelector('button')?.focus(), [name]);
  const move = (by: number): void => {
    const items = [...(menu.current?.querySelectorAll('button') ?? [])];
    const at = items.indexOf(document.activeElement as HTMLButtonElement);
    items[(at + by + items.length) % items.length]?.focus();
  };
  return (
    <div
      ref={menu}
      class="menu"
      role="menu"
      aria-label={`Actions for ${name}`}
      style={{ '--left': `${(100 * place.x) / WIDTH}%`, top: `${(100 * place.y) / HEIGHT}%` }}
      onKeyDown={(event) => {
        if (event.key === 'Escape') close();
        else if (event.key === 'ArrowDown') move(1);
        else if (event.key === 'ArrowUp') move(-1);
        else return;
        event.preventDefault();
      }}
    >
      {choices.map(({ kind, text, means }) => (
        <button key={kind} type="button" role="menuitem" data-kind={kind} onClick={() => act(kind)}>
          <strong>{text}</strong>
          <span>{means}</span>
        </button>
      ))}
    </div>
  );
}
