/** Puts each row of a table on several lines if its columns do not fit, so that none is clipped or out of view. */
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

function arrange(box: HTMLElement): void {
  const headings = Array.from(box.querySelectorAll('thead tr > *'), ({ textContent }) => textContent ?? '');
  for (const row of box.querySelectorAll('tbody tr'))
    for (const [position, cell] of [...row.children].entries())
      cell.setAttribute('data-label', headings[position] ?? '');
  // Measuring changes the height for a moment, which would move a page that is scrolled to its end.
  box.style.minHeight = `${box.offsetHeight}px`;
  box.removeAttribute('data-stacked');
  box.toggleAttribute('data-stacked', box.scrollWidth > box.clientWidth + 1);
  box.style.minHeight = '';
}

/** Returns the `ref` for the element around a table. */
export function useFitting<T extends HTMLElement>(): RefObject<T | null> {
  const box = useRef<T>(null);
  useLayoutEffect(() => arrange(box.current!));
  useLayoutEffect(() => {
    const refit = (): void => arrange(box.current!);
    addEventListener('resize', refit);
    return () => removeEventListener('resize', refit);
  }, []);
  return box;
}
