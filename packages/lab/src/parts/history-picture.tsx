import { attendHistory, HISTORY_STYLE } from '@quorate/sim/check';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

let sheet: CSSStyleSheet | undefined;

/** Uses a constructed style sheet, because the content security policy forbids inline styles. */
function sheetOfHistories(): CSSStyleSheet {
  if (sheet === undefined) {
    sheet = new CSSStyleSheet();
    sheet.replaceSync(HISTORY_STYLE);
  }
  return sheet;
}

/** Draws a history as `quorate check --html` does. A shadow root isolates its styles from those of the page. */
export function HistoryPicture({
  html,
  first = '#first-error',
  choose,
}: {
  readonly html: string;
  /** A selector for the element to scroll to initially. Default: the first error. */
  readonly first?: string;
  /** Called with the index of a clicked operation. */
  choose?(operation: number): void;
}): JSX.Element {
  const host = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const root = host.current!.attachShadow({ mode: 'open' });
    root.adoptedStyleSheets = [sheetOfHistories()];
    root.innerHTML = html;
    attendHistory(root);
    bringIntoSight(root.querySelector(first));
    root.addEventListener('click', ({ target }) => {
      const box = (target as Element).closest<SVGElement>('.box');
      if (box !== null) choose?.(Number(box.dataset['operation']));
    });
  }, [html]);
  // The key forces a new element for each history, because a shadow root cannot be detached.
  return <div key={html} class="history" ref={host} />;
}

/** Scrolls horizontally only, so that the verdict above the diagram stays visible. */
function bringIntoSight(element: Element | null): void {
  const around = element?.closest('.scroll');
  if (!element || !around) return;
  const [left, { left: edge, width }] = [element.getBoundingClientRect().left, around.getBoundingClientRect()];
  around.scrollLeft += left - edge - width / 2;
}
