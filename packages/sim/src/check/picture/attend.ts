/** A `Document` or `ShadowRoot`, typed so that programs without DOM types compile. */
export interface PictureRoot {
  getElementById(id: string): unknown;
}

/**
 * Makes a rendered history interactive, and returns a function that scrolls to the first error. `renderHistory` inlines
 * this function's source in its page, so it must not refer to anything outside itself.
 */
export function attendHistory(place: PictureRoot): () => void {
  const root = place as Document;
  const details = root.getElementById('details');
  const hint = details?.textContent ?? '';
  let pinned: Element | undefined;
  const at = (event: Event, selector: string): Element | undefined =>
    (event.target as Partial<Element>).closest?.(selector) ?? undefined;
  const boxOf = (event: Event): Element | undefined => at(event, '.box');
  const show = (box: Element | undefined): void => {
    if (details !== null) details.textContent = box?.getAttribute('aria-label') ?? hint;
  };
  const jump = (): void => {
    const error = root.getElementById('first-error') as (Element & { focus(options: object): void }) | null;
    error?.scrollIntoView({ block: 'center', inline: 'center' });
    error?.focus({ preventScroll: true });
  };
  // Remove the native tooltips, which would cover the box under the pointer.
  for (const title of root.querySelectorAll('.box > title')) title.remove();
  root.addEventListener('mouseover', (event) => show(boxOf(event) ?? pinned));
  root.addEventListener('focusin', (event) => show(boxOf(event) ?? pinned));
  root.addEventListener('click', (event) => {
    if (at(event, '.jump') !== undefined) {
      event.preventDefault();
      jump();
      return;
    }
    const box = boxOf(event);
    if (box === undefined) return;
    pinned?.classList.remove('pinned');
    pinned = box === pinned ? undefined : box;
    pinned?.classList.add('pinned');
    show(pinned);
  });
  root.addEventListener('keydown', (event) => {
    if ((event as KeyboardEvent).key === 'e') jump();
  });
  return jump;
}
