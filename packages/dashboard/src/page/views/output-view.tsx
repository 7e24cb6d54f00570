import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Output } from '../../views.ts';
import { useScope } from './scope.ts';
import { ValueView } from './value-view.tsx';

/** Scroll positions are rounded, so the end is never reached exactly. */
const END_PIXELS = 8;

export function OutputView({ output }: { readonly output: Output }): JSX.Element {
  const { shownHash } = useScope();
  const box = useRef<HTMLPreElement>(null);
  /** What was on screen when the user scrolled up. It stays, so that the text does not move while it is read. */
  const held = useSignal<Output | undefined>(undefined);
  const { title, text, follows, links } = held.value ?? output;
  useLayoutEffect(() => {
    held.value = undefined;
    box.current!.scrollTop = output.follows ? box.current!.scrollHeight : 0;
  }, [shownHash]);
  useLayoutEffect(() => {
    if (follows && held.value === undefined) box.current!.scrollTop = box.current!.scrollHeight;
  }, [text, held.value]);
  const onScroll = (): void => {
    const { scrollTop, scrollHeight, clientHeight } = box.current!;
    held.value = follows && scrollTop + clientHeight < scrollHeight - END_PIXELS ? (held.value ?? output) : undefined;
  };
  const follow = (): void => {
    held.value = undefined;
  };
  return (
    <section class="card output" aria-label={title}>
      <div class="toolbar">
        <h3>{title}</h3>
        {held.value !== undefined && held.value.text !== output.text && (
          <button type="button" onClick={follow}>
            Show new output
          </button>
        )}
        {links.map((link) => (
          <ValueView key={link.text} value={link} />
        ))}
      </div>
      <pre class="value" ref={box} tabindex={0} onScroll={onScroll}>
        {text}
      </pre>
    </section>
  );
}
